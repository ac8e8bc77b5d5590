/**
 * Parses large bodies in a worker thread. Checking, copying and encoding millions of small values takes seconds, in which the server would
 * answer nobody. Cloning them back would too, so the worker returns the payloads and the message as JSON text. This file is both the client
 * and the worker's entry point.
 */
import { parentPort, workerData } from 'node:worker_threads';
import { isRecord } from '../../domain/base/fields.ts';
import type { Clock } from '../../ports.ts';
import { EncodedValue, type ValueSummary } from '../../wire/encoding/encoded-value.ts';
import { toJsonText } from '../../wire/encoding/json-text.ts';
import { hasReference } from '../access/task-views.ts';
import { PortCalls } from '../threads/port-calls.ts';
import { parseBody } from '../schemas/request-text.ts';
import { OnDemandThread } from '../threads/on-demand-thread.ts';

const ROLE = 'conclave-bodies';
/** The worker ends after this long without a body, which frees its memory. */
const IDLE_MS = 30_000;

/** An `EncodedValue` on its way between the threads. */
interface Encoded extends ValueSummary {
  readonly text: Uint8Array;
}

const parser = {
  parse: (bytes: Uint8Array): Promise<unknown> =>
    Promise.try(() => replacingValues(parseBody(bytes), encoded)),
};

export class BodyThread {
  readonly #thread: OnDemandThread<typeof parser>;

  constructor(clock: Clock) {
    const worker = { url: new URL(import.meta.url), data: { role: ROLE }, job: 'parse the body' };
    this.#thread = new OnDemandThread({ ...worker, local: {}, clock, idleMs: IDLE_MS });
  }

  /** Like `parseBody`, with an `EncodedValue` for each payload and message. */
  async parse(bytes: Uint8Array): Promise<unknown> {
    const body = await this.#thread.ask('parse', [bytes]);
    return replacingValues(body, (value) => new EncodedValue((value as Encoded).text, value as Encoded));
  }

  close(): Promise<void> {
    return this.#thread.close();
  }
}

function encoded(value: unknown): Encoded {
  const type = isRecord(value) && typeof value['type'] === 'string' ? value['type'] : undefined;
  return { text: new TextEncoder().encode(toJsonText(value)), type, hasReference: hasReference(value) };
}

/** Replaces, in place, the users' values in the body of a submit, a message, a call or a schedule. The body has not been validated yet. */
function replacingValues(body: unknown, replace: (value: unknown) => unknown): unknown {
  if (!isRecord(body)) return body;
  const tasks = [body, body['task'], body['or_start'], body['tasks']].flat().filter(isRecord);
  for (const task of tasks) if ('payload' in task) Object.assign(task, { payload: replace(task['payload']) });
  for (const field of ['message', 'argument'])
    if (field in body) Object.assign(body, { [field]: replace(body[field]) });
  return body;
}

if (parentPort !== null && isRecord(workerData) && workerData['role'] === ROLE)
  new PortCalls(parentPort, parser);
