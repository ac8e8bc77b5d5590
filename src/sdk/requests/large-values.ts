/** A client's side of large values: it uploads the payloads and messages that a request cannot carry, and fetches values that a view leaves out. */
import { ConclaveError, errorOf, inDoubt, notApplied, problem, problemOf } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { LARGE_VALUE_HINT } from '../../domain/base/value-bytes.ts';
import { VALUE_BYTES_MAX } from '../../domain/values/references.ts';
import type { Random } from '../../ports.ts';
import {
  download,
  isUnreadableValue,
  isUploadGone,
  upload,
  uploadedMessage,
  type ByteRange,
  type Channel,
  type Transferred,
  settled,
} from '../../runtime/values/transfer.ts';
import { contentTypes, decode, DEPTH_MAX } from '../../wire/encoding/codec.ts';
import { masked } from '../../wire/encoding/error-credentials.ts';
import { fromJsonText, jsonTextToSend, receivedValue } from '../../wire/encoding/json-text.ts';
import { plain } from '../../wire/encoding/plain.ts';
import type { InstanceRecord } from '../../wire/messages/instances.ts';
import type { WorkflowView } from '../../wire/messages/send.ts';
import { OVERFLOW_BYTES_MIN, type ReadValueMessage, type UploadMessage } from '../../wire/messages/values.ts';
import type { OperationName } from '../../wire/operations.ts';
import type { PreviewView, TaskView } from '../../wire/views/views.ts';
import { sumOf } from '../../lib/sum.ts';
import { marksAfter } from '../../wire/encoding/marked-text.ts';
import { sendable } from '../../values/codec.ts';

/** Maximum size of one request, which is in memory at once: the largest value, and 1 MiB for the rest. */
const SUBMIT_BYTES_MAX = VALUE_BYTES_MAX + 1_048_576;

export interface LargeRequest<Answer> {
  readonly channel: Channel;
  readonly random: Pick<Random, 'id'>;
  /** Why the request cannot be sent as it is. Thrown if no value is large. */
  readonly refusal: unknown;
  /** The sender can split the request instead, so its small payloads are never uploaded. */
  readonly maySplit: boolean;
  /** Whether the fleet is certain to remember the key of a request that is first sent now. */
  readonly keyWindow: () => () => boolean;
  readonly send: (body: object, isKnown: () => boolean) => Promise<Answer>;
}

/** A payload or message in a request. */
interface Slot {
  readonly owner: Record<string, unknown>;
  readonly field: 'payload' | 'message';
  /** For errors. */
  readonly what: string;
}

/** The requests that can name uploads. */
export function takesUploads(operation: OperationName): boolean {
  return operation === 'submit' || operation === 'send' || operation === 'schedule';
}

/** Throws `INVALID` or `TOO_LARGE`. */
export function copyOfRequest(given: object): Record<string, unknown> {
  return plain(given, { depthMax: DEPTH_MAX, bytesMax: SUBMIT_BYTES_MAX }) as Record<string, unknown>;
}

function slotsIn(body: Record<string, unknown>): Slot[] {
  const list: unknown = body['tasks'] ?? body['messages'];
  return (Array.isArray(list) ? (list as unknown[]) : [body]).flatMap((item, i) => {
    if (!isRecord(item)) return [];
    const task = [item['orStart'], item['task'], item].find(isRecord) ?? item;
    const slots: Slot[] = [
      { owner: task, field: 'payload', what: `the payload of task ${i}` },
      { owner: item, field: 'message', what: 'the message' },
    ];
    return slots.filter(({ owner, field }) => owner[field] !== undefined);
  });
}

/** The request in these bytes, as its sender gave it. The sender may have changed its own objects since. */
export function sentIn(data: Uint8Array): object {
  const body = decode(data, { 'Content-Type': contentTypes.columns }) as Record<string, unknown>;
  for (const { owner, field } of slotsIn(body))
    owner[field] = sendable({ json: receivedValue(owner[field]), marks: marksAfter(owner[field]) });
  return body;
}

type Text = Slot & { readonly text: Uint8Array };

interface Upload {
  readonly to: Pick<UploadMessage, 'upload' | 'overflow'>;
  readonly text: Uint8Array;
}

/** The leader parses the payloads of tasks with idempotency keys in one go, so this bounds how many of their bytes a list may upload. */
const KEYED_OVERFLOW_BYTES_MAX = 4_194_304;

/**
 * Uploads the values that the leader finds large, and sends the request with the ids of those uploads. A list of tasks may still be too
 * large. Only the leader knows its limit, so each refusal moves half of the remaining bytes into uploads.
 */
export async function askLarge<Answer>(given: object, how: LargeRequest<Answer>): Promise<Answer> {
  const body = copyOfRequest(given);
  const texts = textsOf(body);
  const uploads = await uploadAll(texts, how, false);
  const isList = Array.isArray(body['tasks']) && body['tasks'].length > 1;
  const movable = isList && !how.maySplit ? movableAmong(texts.slice(uploads.length)) : [];
  for (let { refusal } = how; ;) {
    try {
      if (uploads.length > 0) return await sendWith(body, uploads, how);
    } catch (error) {
      if (problemOf(error).code !== 'TOO_LARGE') throw error;
      refusal = error;
    }
    let left = sumOf(movable, ({ text }) => text.length) / 2;
    const half = movable.splice(0, 1 + movable.findIndex(({ text }) => (left -= text.length) <= 0));
    const more = await uploadAll(half, how, true);
    if (more.length === 0) throw refusal;
    uploads.push(...more);
  }
}

/** A task with an approval is left out, since its voters would see only a preview. */
function movableAmong(texts: readonly Text[]): Text[] {
  let keyedBytes = 0;
  return texts.filter(({ owner, text }) => {
    if (text.length < OVERFLOW_BYTES_MIN || 'approval' in owner) return false;
    return !('idempotencyKey' in owner) || (keyedBytes += text.length) <= KEYED_OVERFLOW_BYTES_MAX;
  });
}

/** Puts the id of an upload in the place of each value, up to the first that the leader wants in the request itself. */
async function uploadAll(
  texts: readonly Text[],
  how: LargeRequest<unknown>,
  isOverflow: boolean,
): Promise<Upload[]> {
  const uploads: Upload[] = [];
  for (const { owner, field, text } of texts) {
    const id = how.random.id();
    const overflow = 'idempotencyKey' in owner ? 'keyed' : 'plain';
    const to: Upload['to'] = isOverflow ? { upload: id, overflow } : { upload: id };
    const outcome = await settled(upload(how.channel, to, text));
    const code = outcome.kind === 'failed' ? outcome.problem.code : null;
    // The leader takes this value as it is, and so all smaller ones.
    if (code === 'INVALID' || (isOverflow && code === 'TOO_LARGE')) break;
    valueOf(outcome, notApplied);
    const { message } = owner;
    if (field === 'payload') delete Object.assign(owner, { payloadUpload: id })['payload'];
    else
      Object.assign(
        owner,
        { message: null },
        uploadedMessage(id, isRecord(message) ? message['type'] : undefined),
      );
    uploads.push({ to, text });
  }
  return uploads;
}

async function sendWith<Answer>(
  body: object,
  uploads: readonly Upload[],
  how: LargeRequest<Answer>,
): Promise<Answer> {
  for (const isKnown = how.keyWindow(); isKnown();) {
    try {
      return await how.send(body, isKnown);
    } catch (error) {
      if (!isUploadGone(problemOf(error))) throw error;
    }
    // The leader has changed. Its predecessor may have applied the request, which the same key then finds.
    for (const { to, text } of uploads) valueOf(await settled(upload(how.channel, to, text)), inDoubt);
  }
  throw inDoubt(problem('TIMEOUT', 'timed out while uploading large values again'));
}

/** Largest first. */
function textsOf(body: Record<string, unknown>): Text[] {
  return slotsIn(body)
    .map((slot) => {
      const sent = jsonTextToSend(slot.owner[slot.field]);
      const text = typeof sent === 'string' ? Buffer.from(sent) : sent;
      if (text.length <= VALUE_BYTES_MAX) return { ...slot, text };
      const what = `${slot.what} has ${text.length} bytes; the limit is ${VALUE_BYTES_MAX}`;
      throw new ConclaveError('TOO_LARGE', `${what}; ${LARGE_VALUE_HINT}`);
    })
    .sort((a, b) => b.text.length - a.text.length);
}

/** A value in the value stream. */
export interface ValueAddress extends Pick<ReadValueMessage, 'task' | 'field'> {
  readonly bytes: number;
  readonly hash: string;
}

export interface ValueReader {
  /** The value's JSON text, or a range of it. Throws `LEDGER_BROKEN` if its loss was accepted, and otherwise like a request. */
  readValue(address: ValueAddress, range?: ByteRange): Promise<Buffer>;
}

export async function readValue(channel: Channel, address: ValueAddress, range?: ByteRange): Promise<Buffer> {
  const { task, field } = address;
  return valueOf(await settled(download(channel, { task, field }, address, range)), errorOf);
}

type WithPreviews = Pick<TaskView, 'id' | 'payloadPreview' | 'resultPreview'>;

/** Where the value is that this view leaves out, or null if it is not in the value stream. */
export function addressIn(view: WithPreviews, field: 'payload' | 'result'): ValueAddress | null {
  return addressOf(view.id, field, view[`${field}Preview`]);
}

/** Like `addressIn`, for any preview. */
export function addressOf(
  task: string,
  field: ValueAddress['field'],
  preview: Pick<PreviewView, 'bytes' | 'hash'> | undefined,
): ValueAddress | null {
  return preview?.hash === undefined ? null : { task, field, bytes: preview.bytes, hash: preview.hash };
}

/** The view with its large saved values and messages in place of their previews. Throws `CONFLICT` if one has been replaced since. */
export async function withLargeItems(reader: ValueReader, view: WorkflowView): Promise<WorkflowView> {
  const whole = async <Item extends { readonly preview?: PreviewView }>(item: Item): Promise<Item> => {
    const { preview, ...others } = item;
    const address = addressOf(view.id, 'workflow', preview);
    if (address === null) return item;
    return {
      ...others,
      value: fromJsonText(masked((await reader.readValue(address)).toString())),
    } as unknown as Item;
  };
  return {
    ...view,
    saved: await Promise.all(view.saved.map(whole)),
    messages: await Promise.all(view.messages.map(whole)),
  };
}

/** How often a value is asked for that is replaced while it is read. */
const READS_MAX = 3;

/** The answer to a query for one saved value or message, with that value whole. */
export async function withOneValue<Answer extends { readonly value: WorkflowView }>(
  reader: ValueReader,
  ask: () => Promise<Answer>,
): Promise<Answer> {
  for (let reads = 1; ; reads += 1) {
    const answer = await ask();
    if (largeBytesIn(answer.value) === 0) return answer;
    try {
      return { ...answer, value: await withLargeItems(reader, answer.value) };
    } catch (error) {
      if (problemOf(error).code !== 'CONFLICT' || reads === READS_MAX) throw error;
    }
  }
}

/** The size of what `withLargeItems` reads. */
export function largeBytesIn({ saved, messages }: WorkflowView): number {
  return sumOf([...saved, ...messages], ({ preview }) => (preview?.hash === undefined ? 0 : preview.bytes));
}

/** The snapshot with the texts of its large values. It may come from the leader or from a replica. Throws like `withLargeItems`. */
export async function withLargeState(reader: ValueReader, snapshot: InstanceRecord): Promise<InstanceRecord> {
  const { largeState, largeResult, ...whole } = snapshot;
  for (const [field, large] of [
    ['state', largeState],
    ['result', largeResult],
  ] as const) {
    const address = addressOf(snapshot.id, 'workflow', large);
    if (address !== null) whole[field] = masked((await reader.readValue(address)).toString());
  }
  return whole;
}

/** The task with its large values in place of their previews. A value that is lost, or stays unreadable, keeps its preview. */
export async function withLargeValues(reader: ValueReader, task: TaskView): Promise<TaskView> {
  let whole = task;
  for (const field of ['payload', 'result'] as const) {
    const address = addressIn(task, field);
    if (address === null) continue;
    try {
      const { [`${field}Preview` as const]: _, ...rest } = whole;
      whole = { ...rest, [field]: fromJsonText((await reader.readValue(address)).toString()) };
    } catch (error) {
      const failure = problemOf(error);
      if (failure.code !== 'LEDGER_BROKEN' && !isUnreadableValue(failure)) throw error;
    }
  }
  return whole;
}

function valueOf<T>(outcome: Transferred<T>, withFate: typeof inDoubt): T {
  if (outcome.kind === 'done') return outcome.value;
  throw (outcome.problem.code === 'TOO_LARGE' ? errorOf : withFate)(outcome.problem);
}
