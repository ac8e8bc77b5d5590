/**
 * A TCP proxy that delays all bytes equally in both directions, as a network does. This file has both its control and its process.
 *
 * Node's timers count whole milliseconds, so they would turn 1 ms into anything up to 2. The proxy therefore sleeps by blocking its
 * thread, which is why it needs a process of its own.
 */
import { once } from 'node:events';
import { connect, createServer, type AddressInfo, type Socket } from 'node:net';
import { fileURLToPath } from 'node:url';
import { ask, endProcess, startProcess } from './processes.ts';

export interface DelayingProxy {
  /** Returns a new port of 127.0.0.1 that leads to this one. */
  portTo(port: number): Promise<number>;
  /** Sets the delay each way, for all connections. At first there is none. */
  setDelay(ms: number): Promise<void>;
  close(): Promise<void>;
}

type Command = { readonly port: number } | { readonly delayMs: number };

const ROLE = 'delaying-proxy';
/** The longest sleep. Bytes that arrive during one are read, and so delayed, up to this much late. */
const SLEEP_MS_MAX = 0.1;

export async function startDelayingProxy(): Promise<DelayingProxy> {
  const child = await startProcess(fileURLToPath(import.meta.url), [ROLE]);
  return {
    portTo: (port) => ask(child, { port } satisfies Command),
    setDelay: (delayMs) => ask(child, { delayMs } satisfies Command),
    close: () => endProcess(child),
  };
}

/** Runs functions after a delay, in the order in which they were added. */
class DelayQueue {
  delayMs = 0;
  readonly #waiting: { readonly dueAt: number; readonly run: () => void }[] = [];
  readonly #neverNotified = new Int32Array(new SharedArrayBuffer(4));

  add(run: () => void): void {
    if (this.#waiting.push({ dueAt: performance.now() + this.delayMs, run }) === 1)
      setImmediate(() => this.#runDue());
  }

  #runDue(): void {
    const untilFirstMs = (): number => (this.#waiting[0]?.dueAt ?? Infinity) - performance.now();
    Atomics.wait(this.#neverNotified, 0, 0, Math.min(SLEEP_MS_MAX, untilFirstMs()));
    while (untilFirstMs() <= 0) this.#waiting.shift()?.run();
    if (this.#waiting.length > 0) setImmediate(() => this.#runDue());
  }
}

function relay(from: Socket, to: Socket, queue: DelayQueue): void {
  from.setNoDelay(true);
  from.on('data', (bytes) => queue.add(() => to.write(bytes)));
  from.on('close', () => queue.add(() => to.end()));
  from.on('error', () => to.destroy());
}

async function listenFor(port: number, queue: DelayQueue): Promise<number> {
  const server = createServer((client) => {
    const upstream = connect({ host: '127.0.0.1', port });
    relay(client, upstream, queue);
    relay(upstream, client, queue);
  });
  await once(server.listen(0, '127.0.0.1'), 'listening');
  return (server.address() as AddressInfo).port;
}

if (process.argv[2] === ROLE) {
  const queue = new DelayQueue();
  process.on('message', (command: Command) => {
    if ('port' in command) void listenFor(command.port, queue).then((port) => process.send?.(port));
    else {
      queue.delayMs = command.delayMs;
      process.send?.('set');
    }
  });
  process.on('disconnect', () => process.exit(0));
  process.send?.('ready');
}
