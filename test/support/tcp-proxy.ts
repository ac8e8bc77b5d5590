/**
 * A TCP proxy between one client and a NATS server. A test can cut the link, stall it in one or both directions, or drop and
 * delay single server messages. Bytes pass unchanged, but those for the client are split into NATS protocol frames.
 */
import { once } from 'node:events';
import { createServer, connect, type AddressInfo, type Socket } from 'node:net';

export type Direction = 'toClient' | 'toServer';

/** A frame for the client is either dropped, or delayed so that others overtake it. */
export type FrameFate = 'lost' | { readonly heldMs: number };

export interface TcpProxy {
  readonly url: string;
  /** Ends every connection and refuses new ones until `heal`. */
  cut(): void;
  /** Stops reading in that direction until `heal`, without closing anything, as in a network partition. */
  stall(way?: Direction | 'both'): void;
  /** Ends `cut` and `stall`. Stalled bytes are delivered late. */
  heal(): void;
  /** The next frame for the client that `isIt` accepts is dropped. */
  swallowNext(isIt: (frame: Buffer) => boolean): void;
  /** Sets the function that decides the fate of every frame for the client. Null lets all pass. */
  judge(fateOf: ((frame: Buffer) => FrameFate) | null): void;
  /** Sets the one-way latency. The order of bytes is preserved. */
  delay(ms: number): void;
  /** Bandwidth of each connection from now on, in each direction. `Infinity` removes the limit. */
  throttle(bytesPerSecond: number): void;
  /** Connections accepted so far. */
  readonly dials: number;
  /** Bytes accepted so far, in both directions. */
  readonly bytes: number;
  /** Connections open now. */
  readonly connections: number;
  stop(): Promise<void>;
}

/**
 * `host` is the server's, by default this machine. `delayMs` is as in `delay`, by default 0. `edit` transforms each frame for
 * the client. `isRaw` disables framing, for other protocols such as a leaf connection.
 */
export async function startTcpProxy(
  { host = '127.0.0.1', port }: { readonly host?: string; readonly port: number },
  {
    delayMs: delayAtFirstMs = 0,
    edit = itself,
    isRaw = false,
  }: { readonly delayMs?: number; readonly isRaw?: boolean; readonly edit?: (frame: Buffer) => Buffer } = {},
): Promise<TcpProxy> {
  const pairs = new Set<Readonly<Record<Direction, Socket>>>();
  let mode: 'open' | 'cut' | Direction | 'both' = 'open';
  let swallow: ((frame: Buffer) => boolean) | null = null;
  let judge: ((frame: Buffer) => FrameFate) | null = null;
  let delayMs = delayAtFirstMs;
  const traffic = { bytesPerSecond: Infinity, bytes: 0, dials: 0 };

  const fateOf = (frame: Buffer): FrameFate => {
    if (swallow?.(frame) === true) {
      swallow = null;
      return 'lost';
    }
    return judge?.(frame) ?? { heldMs: 0 };
  };
  // Sockets are keyed by the direction of the bytes that they read, and are paused when that direction stalls.
  const restrain = (sockets: Readonly<Record<Direction, Socket>>): void => {
    if (mode === 'both' || mode === 'toClient') sockets.toServer.pause();
    if (mode === 'both' || mode === 'toServer') sockets.toClient.pause();
  };
  const server = createServer((client) => {
    if (mode === 'cut') {
      client.destroy();
      return;
    }
    const upstream = connect({ host, port });
    const pair = { toClient: client, toServer: upstream };
    pairs.add(pair);
    const end = (): void => {
      client.destroy();
      upstream.destroy();
      pairs.delete(pair);
    };
    traffic.dials += 1;
    const split = isRaw ? (chunk: Buffer) => [chunk] : frameSplitter();
    const toClient = throttled(orderedWriter(client), traffic);
    const toServer = throttled(orderedWriter(upstream), traffic);
    upstream.on('data', (chunk) => {
      for (const frame of split(chunk)) {
        const fate = fateOf(frame);
        if (fate === 'lost') continue;
        if (fate.heldMs === 0) toClient(edit(frame), delayMs);
        else setTimeout(() => toClient(edit(frame), delayMs), fate.heldMs);
      }
    });
    client.on('data', (chunk) => toServer(chunk, delayMs));
    for (const socket of [client, upstream]) {
      socket.setNoDelay(true);
      socket.on('close', end);
      // The close event that follows handles it.
      socket.on('error', () => undefined);
    }
    restrain(pair);
  });
  server.listen(0, '127.0.0.1');
  await once(server, 'listening');

  const endAll = (): void => {
    for (const { toClient, toServer } of pairs) {
      toClient.destroy();
      toServer.destroy();
    }
    pairs.clear();
  };
  return {
    url: `nats://127.0.0.1:${(server.address() as AddressInfo).port}`,
    get connections() {
      return pairs.size;
    },
    get dials() {
      return traffic.dials;
    },
    get bytes() {
      return traffic.bytes;
    },
    throttle(bytesPerSecond) {
      traffic.bytesPerSecond = bytesPerSecond;
    },
    cut() {
      mode = 'cut';
      endAll();
    },
    stall(way = 'both') {
      mode = way;
      for (const pair of pairs) restrain(pair);
    },
    heal() {
      mode = 'open';
      for (const { toClient, toServer } of pairs) {
        toClient.resume();
        toServer.resume();
      }
    },
    swallowNext(isIt) {
      swallow = isIt;
    },
    judge(fate) {
      judge = fate;
    },
    delay(ms) {
      delayMs = ms;
    },
    async stop() {
      const closed = once(server, 'close');
      server.close();
      endAll();
      await closed;
    },
  };
}

type Writer = (bytes: Buffer, delayMs: number) => void;

const PACKET_BYTES = 1_400;

/** Passes on packets at the link's current bandwidth. */
function throttled(write: Writer, traffic: { readonly bytesPerSecond: number; bytes: number }): Writer {
  const queue: { readonly packet: Buffer; readonly delayMs: number }[] = [];
  let sentUntil = 0;
  const pump = (): void => {
    for (let next = queue[0]; next !== undefined; next = queue[0]) {
      const doneAt = sentUntil + (1_000 * next.packet.length) / traffic.bytesPerSecond;
      if (doneAt > performance.now()) {
        setTimeout(pump, doneAt - performance.now()).unref();
        return;
      }
      sentUntil = doneAt;
      queue.shift();
      write(next.packet, next.delayMs);
    }
  };
  return (bytes, delayMs) => {
    traffic.bytes += bytes.length;
    const isIdle = queue.length === 0;
    if (isIdle && traffic.bytesPerSecond === Infinity) {
      write(bytes, delayMs);
      return;
    }
    for (let from = 0; from < bytes.length; from += PACKET_BYTES)
      queue.push({ packet: bytes.subarray(from, from + PACKET_BYTES), delayMs });
    if (!isIdle) return;
    sentUntil = performance.now();
    pump();
  };
}

/** Preserves the order of writes, even if the delay changes between them. */
function orderedWriter(to: Socket): Writer {
  const waiting: { readonly at: number; readonly bytes: Buffer }[] = [];
  const flush = (): void => {
    const now = performance.now();
    for (;;) {
      const first = waiting[0];
      if (first === undefined) return;
      if (first.at > now) break;
      waiting.shift();
      if (to.writable) to.write(first.bytes);
    }
    setTimeout(flush, Math.ceil((waiting[0]?.at ?? now) - now));
  };
  return (bytes, delayMs) => {
    if (delayMs === 0 && waiting.length === 0) {
      if (to.writable) to.write(bytes);
      return;
    }
    const at = Math.max(performance.now() + delayMs, waiting.at(-1)?.at ?? 0);
    if (waiting.push({ at, bytes }) === 1) setTimeout(flush, delayMs);
  };
}

function itself(frame: Buffer): Buffer {
  return frame;
}

/** Splits a byte stream into frames: a protocol line, followed by the payload if it is a message. */
export function frameSplitter(): (chunk: Buffer) => Buffer[] {
  let rest: Buffer = Buffer.alloc(0);
  return (chunk) => {
    rest = rest.length === 0 ? chunk : Buffer.concat([rest, chunk]);
    const frames: Buffer[] = [];
    for (;;) {
      const lineEnd = rest.indexOf('\r\n');
      if (lineEnd < 0) return frames;
      const line = rest.toString('latin1', 0, lineEnd);
      const size = /^H?(MSG|PUB) /.test(line) ? Number(line.slice(line.lastIndexOf(' ') + 1)) + 2 : 0;
      const frameEnd = lineEnd + 2 + size;
      if (rest.length < frameEnd) return frames;
      frames.push(rest.subarray(0, frameEnd));
      rest = rest.subarray(frameEnd);
    }
  };
}
