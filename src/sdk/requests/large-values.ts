/** A client's side of large values: it uploads the payloads that a submit cannot carry, and fetches values that a view leaves out. */
import { ConclaveError, errorOf, NOT_DONE, problemOf } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { LARGE_VALUE_HINT } from '../../domain/base/value-bytes.ts';
import { VALUE_BYTES_MAX } from '../../domain/values/references.ts';
import type { Random } from '../../ports.ts';
import {
  download,
  isUploadGone,
  upload,
  type ByteRange,
  type Channel,
  type Transferred,
  settled,
} from '../../runtime/values/transfer.ts';
import { contentTypes, decode, DEPTH_MAX, withValues } from '../../wire/encoding/codec.ts';
import { packedToSend, unpacked } from '../../wire/encoding/packed.ts';
import { plain } from '../../wire/encoding/plain.ts';
import type { TaskView } from '../../wire/views/views.ts';

/** Maximum size of one submit, which is in memory at once: the largest payload, and 1 MiB for the rest. */
const SUBMIT_BYTES_MAX = VALUE_BYTES_MAX + 1_048_576;

export interface LargeSubmit<Answer> {
  readonly channel: Channel;
  readonly random: Pick<Random, 'id'>;
  /** Why the submit cannot be sent as it is. Thrown if no payload is large. */
  readonly refusal: unknown;
  /** Whether the fleet is certain to remember the key of a submit that is first sent now. */
  readonly keyWindow: () => () => boolean;
  readonly send: (body: object, isKnown: () => boolean) => Promise<Answer>;
}

interface Payload {
  readonly task: Record<string, unknown>;
  readonly text: Uint8Array;
  readonly upload: string;
}

/** The request in these bytes, as its sender gave it. The sender may have changed its own objects since. */
export function sentIn(data: Uint8Array): object {
  const body = decode(data, { 'Content-Type': contentTypes.columns }) as Record<string, unknown>;
  const tasks: unknown = body['tasks'];
  return Array.isArray(tasks) ? { ...body, tasks: tasks.map(withValues) } : (withValues(body) as object);
}

/** Uploads the payloads that the leader finds large, and submits the tasks with the ids of those uploads. */
export async function submitLarge<Answer>(given: object, how: LargeSubmit<Answer>): Promise<Answer> {
  const body = plain(given, { depthMax: DEPTH_MAX, bytesMax: SUBMIT_BYTES_MAX }) as Record<string, unknown>;
  const large: Payload[] = [];
  for (const payload of payloadsOf(body, how.random)) {
    const outcome = await settled(upload(how.channel, { upload: payload.upload }, payload.text));
    // The leader takes this payload as it is, and so all smaller ones. One of an earlier release takes no upload.
    if (outcome.kind === 'failed' && outcome.problem.code === 'INVALID') break;
    valueOf(outcome, NOT_DONE);
    delete payload.task['payload'];
    payload.task['payloadUpload'] = payload.upload;
    large.push(payload);
  }
  if (large.length === 0) throw how.refusal;
  for (const isKnown = how.keyWindow(); isKnown();) {
    try {
      return await how.send(body, isKnown);
    } catch (error) {
      if (!isUploadGone(problemOf(error))) throw error;
    }
    // The leader has changed. Its predecessor may have stored the tasks, which the same key then finds.
    for (const { upload: id, text } of large)
      valueOf(await settled(upload(how.channel, { upload: id }, text)), IN_DOUBT);
  }
  throw new ConclaveError('TIMEOUT', `timed out while uploading large payloads again${IN_DOUBT}`);
}

const IN_DOUBT = '; the request may or may not have been applied';

/** Largest first. Voters are shown the payload of a task that needs approval, so that is never uploaded. */
function payloadsOf(body: Record<string, unknown>, random: Pick<Random, 'id'>): Payload[] {
  const tasks: unknown[] = Array.isArray(body['tasks']) ? body['tasks'] : [body];
  return tasks
    .flatMap((task, i) => {
      if (!isRecord(task) || task['approval'] !== undefined) return [];
      const packed = packedToSend(task['payload']);
      const text = typeof packed === 'string' ? Buffer.from(packed) : packed;
      if (text.length <= VALUE_BYTES_MAX) return [{ task, text, upload: random.id() }];
      const what = `the payload of task ${i} has ${text.length} bytes; the limit is ${VALUE_BYTES_MAX}`;
      throw new ConclaveError('TOO_LARGE', `${what}; ${LARGE_VALUE_HINT}`);
    })
    .sort((a, b) => b.text.length - a.text.length);
}

/** A task's payload or result in the value stream. */
export interface ValueAddress {
  readonly task: string;
  readonly field: 'payload' | 'result';
  readonly bytes: number;
  readonly hash: string;
}

export interface ValueReader {
  /** The value's JSON text, or a range of it. Throws `LEDGER_BROKEN` if it is lost or damaged, and otherwise like a request. */
  readValue(address: ValueAddress, range?: ByteRange): Promise<Buffer>;
}

export async function readValue(channel: Channel, address: ValueAddress, range?: ByteRange): Promise<Buffer> {
  const { task, field } = address;
  return valueOf(await settled(download(channel, { task, field }, address, range)), '');
}

type WithPreviews = Pick<TaskView, 'id' | 'payloadPreview' | 'resultPreview'>;

/** Where the value is that this view leaves out, or null if it is not in the value stream. */
export function addressIn(view: WithPreviews, field: ValueAddress['field']): ValueAddress | null {
  const preview = view[`${field}Preview`];
  return preview?.hash === undefined
    ? null
    : { task: view.id, field, bytes: preview.bytes, hash: preview.hash };
}

/** The task with its large values in place of their previews. A value that is lost or damaged keeps its preview. */
export async function withLargeValues(reader: ValueReader, task: TaskView): Promise<TaskView> {
  let whole = task;
  for (const field of ['payload', 'result'] as const) {
    const address = addressIn(task, field);
    if (address === null) continue;
    try {
      const { [`${field}Preview` as const]: _, ...rest } = whole;
      whole = { ...rest, [field]: unpacked((await reader.readValue(address)).toString()) };
    } catch (error) {
      if (problemOf(error).code !== 'LEDGER_BROKEN') throw error;
    }
  }
  return whole;
}

function valueOf<T>(outcome: Transferred<T>, fate: string): T {
  if (outcome.kind === 'done') return outcome.value;
  const { problem } = outcome;
  throw errorOf(problem.code === 'TOO_LARGE' ? problem : { ...problem, message: problem.message + fate });
}
