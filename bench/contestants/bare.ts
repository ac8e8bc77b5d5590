/**
 * The upper bound for throughput: sends the bytes that a fleet's tasks need through the same broker, ledger and number of
 * processes, without parsing, deciding or keeping state. Like a leader, one process appends one entry at a time and batches what
 * arrives meanwhile. This file has both the client and the worker process.
 */
import type { ChildProcess } from 'node:child_process';
import { fileURLToPath } from 'node:url';
import { connect, createInbox, headers, type NatsConnection } from 'nats';
import { ask, endProcess, startProcess } from '../processes.ts';
import { PROCESSES, type Contestant } from './contestant.ts';
import type { Traffic } from './traffic.ts';

export interface Bare extends Contestant {
  /** Sets the bytes to send for each task. */
  carry(traffic: Traffic): Promise<void>;
}

export interface BareOptions {
  readonly servers: string | readonly string[];
  readonly replicas?: 1 | 3;
}

/** A number of tasks from one batch. */
type Part = readonly [batch: number, tasks: number];

const ROLE = 'bare-worker';
const STREAM = 'BARE';
const subjects = {
  ledger: 'bare.ledger',
  submit: 'bare.submit',
  report: 'bare.report',
  outcome: 'bare.outcome',
  inbox: (worker: number) => `bare.inbox.${worker}`,
};
/** The message size limit, as in a fleet. */
const BYTES_MAX = 450_000;

export async function startBare({ servers, replicas = 1 }: BareOptions): Promise<Bare> {
  const nc = await connect({ servers: [servers].flat() });
  const { streams } = await nc.jetstreamManager();
  await streams.add({ name: STREAM, subjects: [subjects.ledger], num_replicas: replicas });
  const children: ChildProcess[] = [];
  for (let i = 0; i < PROCESSES; i += 1) {
    children.push(await startBareProcess(servers, i));
  }
  let submitBytes = 0;
  let purgedBytes = 0;
  let latest = 0;
  const waiting = new Map<number, { left: number; readonly resolve: () => void }>();
  nc.subscribe(subjects.outcome, {
    callback: (_, { data }) => {
      for (const [batch, tasks] of partsIn(data)) {
        const waiter = waiting.get(batch);
        if (waiter === undefined || (waiter.left -= tasks) > 0) continue;
        waiting.delete(batch);
        waiter.resolve();
      }
    },
  });
  const submit = together((parts) => {
    for (const data of messagesOf(parts, submitBytes)) nc.publish(subjects.submit, data);
  });
  return {
    name: 'the bare limit',
    carry: async (traffic) => {
      submitBytes = traffic.submit;
      for (const child of children) await ask(child, traffic);
    },
    // Its payloads and results are padding, so the bytes that count are those that the stream has stored.
    tally: async () => {
      const counts = await Promise.all(children.map((child) => ask<number>(child, 'tally')));
      purgedBytes += (await streams.info(STREAM)).state.bytes;
      await streams.purge(STREAM);
      return { jobs: counts.reduce((sum, count) => sum + count, 0), bytes: purgedBytes };
    },
    work: ({ length }) =>
      new Promise((resolve) => {
        latest += 1;
        waiting.set(latest, { left: length, resolve });
        submit([latest, length]);
      }),
    close: async () => {
      for (const child of children) await endProcess(child);
      await nc.close();
    },
  };
}

/** Resolves when it is connected. Index 0 is the leader, and an index beyond the workers stays idle. */
export function startBareProcess(servers: string | readonly string[], index: number): Promise<ChildProcess> {
  return startProcess(fileURLToPath(import.meta.url), [ROLE, [servers].flat().join(), String(index)]);
}

/** Batches the calls of one event loop turn. */
function together(send: (parts: readonly Part[]) => void): (part: Part) => void {
  let parts: Part[] = [];
  return (part) => {
    if (parts.push(part) > 1) return;
    setImmediate(() => {
      send(parts.splice(0));
      parts = [];
    });
  };
}

/** Each message starts with its parts, and is padded to the size of its tasks. */
function* messagesOf(parts: readonly Part[], bytesEach: number): Iterable<Uint8Array> {
  let [open, tasks]: [Part[], number] = [[], 0];
  const close = (): Uint8Array => {
    const data = Buffer.alloc(Math.max(4 + open.length * 8, Math.round(tasks * bytesEach)));
    data.writeUInt32LE(open.length);
    open.flat().forEach((value, i) => data.writeUInt32LE(value, 4 + i * 4));
    [open, tasks] = [[], 0];
    return data;
  };
  for (const part of parts) {
    if (tasks > 0 && (tasks + part[1]) * bytesEach > BYTES_MAX) yield close();
    open.push(part);
    tasks += part[1];
  }
  if (tasks > 0) yield close();
}

function tasksIn(parts: readonly Part[]): number {
  return parts.reduce((sum, [, tasks]) => sum + tasks, 0);
}

function partsIn(data: Uint8Array): readonly Part[] {
  const view = Buffer.from(data.buffer, data.byteOffset, data.byteLength);
  return Array.from({ length: view.readUInt32LE() }, (_, i) => [
    view.readUInt32LE(4 + i * 8),
    view.readUInt32LE(8 + i * 8),
  ]);
}

interface Worker {
  readonly nc: NatsConnection;
  readonly index: number;
  traffic: Traffic;
}

async function serve(servers: readonly string[], index: number): Promise<void> {
  const nc = await connect({ servers: [...servers] });
  const nobody = { submit: 0, ledger: 0, assign: 0, report: 0, outcome: 0, fetched: 0, followers: 0 };
  const worker: Worker = { nc, index, traffic: nobody };
  const report = together((parts) => {
    for (const data of messagesOf(parts, worker.traffic.report)) nc.publish(subjects.report, data);
  });
  let jobs = 0;
  nc.subscribe(subjects.inbox(index), {
    callback: (_, { data }) => {
      const parts = partsIn(data);
      jobs += tasksIn(parts);
      parts.forEach(report);
    },
  });
  if (index === 0) lead(worker);
  await nc.flush();
  let isFollower = false;
  process.on('message', (traffic: Traffic | 'tally') => {
    if (traffic === 'tally') {
      process.send?.(jobs);
      return;
    }
    const follows = index > 0 && index <= traffic.followers && !isFollower;
    isFollower ||= follows;
    worker.traffic = traffic;
    void (follows ? follow(nc) : Promise.resolve()).then(() => process.send?.('ready'));
  });
  process.on('disconnect', () => process.exit(0));
  process.send?.('ready');
}

async function follow(nc: NatsConnection): Promise<void> {
  const inbox = createInbox();
  nc.subscribe(inbox, { callback: () => undefined });
  const policies = { ack_policy: 'none', deliver_policy: 'new' };
  const config = { deliver_subject: inbox, mem_storage: true, num_replicas: 1, ...policies };
  await nc.request(`$JS.API.CONSUMER.CREATE.${STREAM}`, JSON.stringify({ stream_name: STREAM, config }));
}

/** Appends incoming messages, then forwards submits to the workers and reports to the client. */
function lead(worker: Worker): void {
  const { nc } = worker;
  let submitted: Part[] = [];
  let done: Part[] = [];
  let isBusy = false;
  let sequence = 0;
  const take =
    (into: () => Part[]) =>
    (_: unknown, { data }: { readonly data: Uint8Array }) => {
      into().push(...partsIn(data));
      if (!isBusy) setImmediate(() => void write());
    };
  const write = async (): Promise<void> => {
    if (isBusy) return;
    isBusy = true;
    while (submitted.length + done.length > 0) {
      const { submit, assign, report, ledger, outcome } = worker.traffic;
      const [toWorkers, toClient] = [submitted, done];
      [submitted, done] = [[], []];
      // A task's submit is appended before it runs, and its report afterwards.
      const before = (submit + assign) / (submit + assign + report);
      await append(ledger * (before * tasksIn(toWorkers) + (1 - before) * tasksIn(toClient)));
      spread(toWorkers).forEach((parts, i) => {
        for (const data of messagesOf(parts, assign)) nc.publish(subjects.inbox(i), data);
      });
      for (const data of messagesOf(toClient, outcome)) nc.publish(subjects.outcome, data);
    }
    isBusy = false;
  };
  const append = async (bytes: number): Promise<void> => {
    for (let left = Math.ceil(bytes); left > 0; left -= BYTES_MAX) {
      const expected = headers();
      expected.set('Nats-Expected-Last-Sequence', String(sequence));
      const options = { timeout: 60_000, headers: expected };
      const answer = await nc.request(subjects.ledger, Buffer.alloc(Math.min(left, BYTES_MAX)), options);
      const { seq, error } = answer.json<{ readonly seq: number; readonly error?: object }>();
      if (error !== undefined) throw new Error(`the stream refused an entry: ${JSON.stringify(error)}`);
      sequence = seq;
    }
  };
  nc.subscribe(subjects.submit, { callback: take(() => submitted) });
  nc.subscribe(subjects.report, { callback: take(() => done) });
}

/** Spreads tasks evenly over the workers. */
function spread(parts: readonly Part[]): readonly (readonly Part[])[] {
  const shares: Part[][] = Array.from({ length: PROCESSES }, () => []);
  let next = 0;
  for (const [batch, tasks] of parts) {
    for (let left = tasks, i = PROCESSES; left > 0; i -= 1) {
      const share = Math.ceil(left / i);
      shares[next % PROCESSES]?.push([batch, share]);
      left -= share;
      next += 1;
    }
  }
  return shares;
}

const [role, servers = '', index = ''] = process.argv.slice(2);
if (role === ROLE) await serve(servers.split(','), Number(index));
