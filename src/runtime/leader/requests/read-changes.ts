/** Validates the changes in a report and the messages in a request, and converts their values to the stored form. */
import { ACTOR_MESSAGE, isXStateType, MARKS_IN_TEXT, ROUTE_EVENT } from '../../../domain/base/actor-tasks.ts';
import { sumOf } from '../../../lib/sum.ts';
import { bytesInEntry } from '../../../domain/base/sizes.ts';
import { NAME_LENGTH_MAX, SAVED_VALUE_BYTES_MAX, SENDS_MAX } from '../../../domain/base/workflow-bounds.ts';
import {
  noChanges,
  savesOnlyPlainSteps,
  type ChildRequest,
  type ReportedMessage,
  type TaskChanges,
} from '../../../domain/reports/changes.ts';
import { eventBounds, type ReportedEvents } from '../../../domain/rooms/rooms-model.ts';
import { loggedValues } from '../../../domain/reports/edits.ts';
import type { OutgoingMessage } from '../../../domain/tasks/decide-send.ts';
import { journalBytes } from '../../../domain/workflows/workflow-state.ts';
import { ConclaveError, errorOf, invalidField, invalidFields, renamed } from '../../../domain/base/errors.ts';
import { given, isRecord } from '../../../domain/base/fields.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { LARGE_VALUE_HINT, valueBytes } from '../../../domain/base/value-bytes.ts';
import type { FleetState, Task } from '../../../domain/base/state.ts';
import {
  isUploaded,
  type JsonText,
  type RequestValue,
  type UploadedValue,
} from '../../../domain/base/stored-value.ts';
import type { Settings } from '../../../domain/settings/settings.ts';
import { CHART_EVENTS_MAX } from '../../../domain/statecharts/decide-statecharts.ts';
import type { TaskRequest } from '../../../domain/tasks/decide-tasks.ts';
import type { ProposalRequest } from '../../../domain/votes/proposal-request.ts';
import type { Incoming } from '../../../ports.ts';
import { encode, formatOf } from '../../../wire/encoding/codec.ts';
import { checkCallerText } from '../../../wire/messages/callers.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import type { TaskMessage } from '../../../wire/messages/submit.ts';
import type { ProposeMessage } from '../../../wire/messages/votes.ts';
import { toJsonText, storedFrom, fromJsonText } from '../../../wire/encoding/json-text.ts';
import { wrongDeciders } from './deciders.ts';
import { bytesOfProposals, bytesOfTasks, bytesOfValue } from './request-bytes.ts';
import { defaulted, proposalRequest, readNestedTask } from './submission.ts';
import { uploadGone } from '../../../domain/values/decide-values.ts';
import { tagsOf, distinctTags } from '../../../domain/tags/tags.ts';
import { requestFrom } from '../../../domain/answers/answers-model.ts';
import {
  carriedBytes,
  carriedFieldsOf,
  carries,
  wrongCarried,
  type CarriedFields,
} from '../../../domain/base/carried.ts';
import { inheritedCarriedBytes } from '../../../domain/reports/carried-changes.ts';
import { fieldBytes, type Attachments } from '../../../domain/base/message-fields.ts';
import { hasOnlyValues } from '../../../domain/workflows/plain-steps.ts';
import { defaultsBytesOf, fixedDefaultsOf } from '../../../domain/tasks/type-defaults.ts';
import { submitterBytes } from '../../../domain/base/submitter.ts';
import { inheritedSubmitterBytes } from '../../../domain/reports/submitted-changes.ts';

/** The request being read. Every function here throws `INVALID` or `TOO_LARGE`, and `NOT_FOUND` for an upload. */
interface Reading {
  readonly message: Incoming;
  readonly settings: Settings;
  readonly state: FleetState;
  /** The sender's finished upload with this id, or null. */
  readonly upload: (id: string) => UploadedValue | null;
}

interface WireValue {
  readonly value: unknown;
  readonly upload: string | undefined;
  readonly typeMarks: string | undefined;
}

type WireSend = NonNullable<Changes['sends']>[number];
type Addressed = Pick<
  WireSend,
  | 'message'
  | 'messageUpload'
  | 'messageType'
  | 'eventMarks'
  | 'typeMarks'
  | 'values'
  | 'orStart'
  | 'minVersion'
  | 'machineVersion'
  | 'isActorMessage'
  | 'delayMs'
  | 'everyMs'
> &
  Omit<Attachments, 'marks' | 'routed' | 'submitter'> & {
    readonly to: object;
    readonly once?: boolean;
    readonly request?: object;
    readonly ticket?: string;
    readonly isFollowed?: true;
  };

export function readChanges(changes: Changes, id: TaskId, source: Reading): TaskChanges {
  if (changes.values?.length === 1 && hasOnlyValues(changes))
    return { ...noChanges, values: changes.values.map((each) => readSaved(each, source)) };
  const {
    values = [],
    read = [],
    cancel = [],
    children = [],
    votes = [],
    sends = [],
    starts = [],
    successor,
    cleanupMs,
    isCancelSeen,
    note,
    states,
  } = changes;
  if (sends.length > SENDS_MAX)
    throw new ConclaveError(
      'TOO_LARGE',
      `one report sends at most ${SENDS_MAX} messages, this one has ${sends.length}`,
    );
  if (sends.some(({ request, to }) => request !== undefined && (states !== undefined || 'child' in to)))
    throw invalidField('changes.sends', 'may have a request only to an id or a name, and not beside states');
  const stored = values.map((each) => readSaved(each, source));
  const proposer = `task:${id}`;
  const tasksOf = (list: typeof children, field: string): ChildRequest[] =>
    list.map(({ task: sent, ...others }, i) => {
      const own = readTask(sent as TaskMessage, `${field}.${i}.task`, proposer, source);
      const task = others.actor === undefined ? defaulted(source.state, own) : own;
      const hasPriority =
        sent.priority !== undefined ||
        (task.own === 'all' && own.own !== 'all' && givesPriority(source.state, task.type));
      return { ...others, task, inheritsPriority: !hasPriority };
    });
  const payload =
    successor &&
    readValue(
      { value: successor.payload, upload: successor.payloadUpload, typeMarks: successor.typeMarks },
      "the successor's payload",
      source,
    );
  return {
    values: stored.length > 1 ? [...new Map(stored.map((each) => [each.name, each])).values()] : stored,
    read,
    cancel,
    children: tasksOf(children, 'children'),
    votes: votes.map(({ proposal, ...others }, i) => ({
      ...others,
      proposal: readProposal({ proposer, ...(proposal as ProposeMessage) }, `votes.${i}.proposal.`, source),
    })),
    sends: sends.map((send, i): ReportedMessage => ({
      to: send.to as ReportedMessage['to'],
      ...readOutgoing(send, `sends.${i}.`, source),
      ...(send.cause !== undefined && { cause: send.cause }),
      ...(send.hold !== undefined && { hold: send.hold }),
      ...(send.carriedOf !== undefined && { carriedOf: send.carriedOf }),
      ...(send.request &&
        given({ request: requestFrom(id, send.request.key), cancellable: send.request.cancellable })),
    })),
    ...(starts.length > 0 && { starts: tasksOf(starts, 'starts') }),
    ...(changes.publishes && { publishes: changes.publishes }),
    ...(payload !== undefined && { successor: { payload } }),
    ...given({
      cleanupMs,
      isCancelSeen,
      note,
      waits: changes.waits,
      unlistedWaits: changes.unlistedWaits,
      states,
      index: changes.index,
      moves: changes.moves,
      chart: changes.chart,
      shown: changes.shown,
      stop: changes.stop,
      source: changes.source,
      awaits: changes.awaits as TaskChanges['awaits'],
      cancelTask: changes.cancelTask as TaskChanges['cancelTask'],
      forcesCancel: changes.forcesCancel,
      sentMany: changes.sentMany,
      cancelReminders: changes.cancelReminders as TaskChanges['cancelReminders'],
      answers: changes.answers?.map(({ number, value, valueUpload: upload, typeMarks, isError }) => ({
        number,
        value: readValue({ value, upload, typeMarks }, `the reply to message ${number}`, source),
        ...(isError && { isError }),
      })),
      accepted: changes.accepted,
      refused: changes.refused,
      call: changes.call,
      endsCall: changes.endsCall,
      calls: changes.calls,
      emitted: changes.emitted?.map(checkedEvents),
      isActor: changes.isActor,
      keepsFailures: changes.keepsFailures,
      freesSlot: changes.freesSlot,
      tags: changes.tags && distinctTags(changes.tags),
    }),
  };
}

function givesPriority(state: FleetState, type: string): boolean {
  return fixedDefaultsOf(state, type)?.priority !== undefined;
}

function readSaved(
  sent: NonNullable<Changes['values']>[number],
  source: Reading,
): TaskChanges['values'][number] {
  const wire = { value: sent.value, upload: sent.valueUpload, typeMarks: sent.typeMarks };
  const value = readValue(wire, `the value ${sent.name}`, source, SAVED_VALUE_BYTES_MAX);
  if (!('valueUpload' in sent || 'typeMarks' in sent)) return { ...sent, value };
  const { valueUpload: _upload, typeMarks: _marks, ...others } = sent;
  return { ...others, value };
}

/** Every listener would stop at an event that it cannot receive or parse. */
function checkedEvents(call: ReportedEvents, i: number): ReportedEvents {
  for (const text of call.events) {
    checkSize('the event', Buffer.byteLength(text), eventBounds.bytes);
    try {
      JSON.parse(text);
    } catch {
      throw invalidField(`changes.emitted.${i}.events`, 'must be JSON texts');
    }
  }
  return call;
}

/** The value in its stored form, or its upload. */
function readValue(
  { value, upload, typeMarks }: WireValue,
  what: string,
  source: Reading,
  bytesMax = source.settings.payloadBytesMax,
): RequestValue {
  if (upload === undefined) {
    const stored = storedFrom(value, formatOf(source.message.data, source.message.headers), typeMarks);
    checkSize(what, Buffer.byteLength(stored), bytesMax);
    return stored;
  }
  const uploaded = source.upload(upload);
  if (uploaded === null) throw errorOf(uploadGone.problem);
  return uploaded;
}

/** `at` is the prefix for field names in errors. */
export function readOutgoing(sent: Addressed, at: string, source: Reading): OutgoingMessage {
  const {
    to,
    message,
    orStart,
    once,
    minVersion,
    machineVersion,
    everyMs,
    delayMs = everyMs,
    reminder,
  } = sent;
  if (everyMs !== undefined && reminder === undefined)
    throw invalidField(`${at}everyMs`, 'requires reminder, the name by which it is cancelled');
  if (reminder !== undefined && delayMs === undefined)
    throw invalidField(`${at}reminder`, 'requires delayMs');
  if (delayMs !== undefined && (sent.request ?? sent.ticket ?? sent.isFollowed) !== undefined)
    throw invalidField(`${at}delayMs`, 'is only for a message that has no answer');
  if (sent.as !== undefined) checkCallerText(sent.as, `${at}as`);
  const carried = carries(sent) ? readCarried(sent, at) : null;
  const optional = given({
    as: sent.as,
    minVersion,
    machineVersion,
    marks: sent.values === undefined ? sent.eventMarks : MARKS_IN_TEXT,
    delayMs: delayMs && Math.ceil(delayMs),
    reminder,
    everyMs: everyMs && Math.ceil(everyMs),
    carried: carried?.carried,
    propagated: carried?.propagated,
  } satisfies Record<Exclude<keyof Attachments, 'routed' | 'submitter'>, unknown> &
    Partial<Record<keyof OutgoingMessage, unknown>>);
  const data = readValue(
    { value: message, upload: sent.messageUpload, typeMarks: sent.typeMarks },
    'the message',
    source,
  );
  if (!isUploaded(data) && sent.messageType !== undefined)
    throw invalidField(`${at}messageType`, 'requires messageUpload');
  const value = isUploaded(data) ? { type: sent.messageType } : fromJsonText(data satisfies JsonText);
  const type = isRecord(value) && typeof value['type'] === 'string' ? value['type'] : null;
  if (isXStateType(type) && type !== (sent.isActorMessage === true ? ACTOR_MESSAGE : ROUTE_EVENT))
    throw invalidField(
      `${at}message.type`,
      `must not start with xstate., which is reserved for a statechart's own events; only ${ROUTE_EVENT} may be sent`,
    );
  if ((type?.length ?? 0) > NAME_LENGTH_MAX)
    throw invalidField(`${at}message.type`, `must have at most ${NAME_LENGTH_MAX} characters`);
  if (orStart === undefined && once === true) throw invalidField(`${at}once`, 'requires orStart');
  if (orStart === undefined) return { type, data, ...optional, start: null };
  if (!('name' in to))
    throw invalidField(`${at}orStart`, 'requires type and name: only a name can be started');
  const start = readTask({ ...orStart, ...to } as TaskMessage, `${at}orStart`, '', source);
  return { type, data, ...optional, start, ...(once === true && { once }) };
}

/** The task that a message starts adds its own entries to those of the message. */
function readCarried(sent: Addressed, at: string): CarriedFields | null {
  const own = sent.orStart?.carried;
  const wrong = [
    ...wrongCarried(sent, at),
    ...wrongCarried({ carried: own && { ...sent.carried, ...own } }, `${at}orStart.`),
  ];
  if (wrong.length > 0) throw invalidFields(wrong);
  return carriedFieldsOf(sent);
}

/** What the leader adds to a source's task or message: the source's name, a sequence and a time. */
const ROUTED_BYTES = 150;

/** Upper bound of the size that the changes take in an entry. */
export function bytesOfChanges(changes: TaskChanges, state: FleetState): number {
  const { values, read, cancel, votes, sends, note, states, starts = [], successor } = changes;
  let bytes = bytesInEntry.event + valueBytes(read) + valueBytes(note) + valueBytes(states);
  if (changes.index !== undefined) bytes += bytesInEntry.field + valueBytes(changes.index);
  if (changes.waits !== undefined) bytes += bytesInEntry.field + valueBytes(changes.waits);
  for (const each of loggedValues(values, changes.edits))
    bytes +=
      bytesInEntry.item +
      valueBytes(each.name) +
      2 * journalBytes(each.journal) +
      (each.copies === undefined ? 0 : valueBytes(each.copies) + valueBytes(each.large)) +
      bytesOfValue(each.value);
  if (savesOnlyPlainSteps(changes)) return bytes;
  const children = [...changes.children, ...starts];
  for (const { value } of changes.answers ?? []) bytes += bytesInEntry.item + bytesOfValue(value);
  if (changes.accepted !== undefined) bytes += bytesInEntry.field + valueBytes(changes.accepted);
  if (changes.tags !== undefined) bytes += bytesInEntry.event + valueBytes(changes.tags);
  if (changes.moves !== undefined) bytes += Buffer.byteLength(JSON.stringify(changes.moves));
  bytes += bytesOfCalls(changes);
  if (changes.emitted !== undefined) bytes += bytesOfEvents(changes.emitted);
  if (changes.chart !== undefined) bytes += CHART_EVENTS_MAX * bytesInEntry.event + valueBytes(changes.chart);
  if (successor !== undefined) bytes += bytesOfValue(successor.payload);
  for (const key of changes.stop ?? []) bytes += 2 * bytesInEntry.event + valueBytes(key);
  for (const { reminder } of changes.cancelReminders ?? [])
    bytes += bytesInEntry.event + valueBytes(reminder);
  if (changes.cancelTask !== undefined) bytes += 2 * bytesInEntry.event;
  for (const key of changes.sentMany ?? []) bytes += bytesOfProgress(key);
  if (changes.awaits !== undefined) {
    const { key, read: result } = changes.awaits;
    bytes +=
      bytesInEntry.item + valueBytes(key) + (result && 'value' in result ? bytesOfValue(result.value) : 0);
  }
  for (const key of cancel) bytes += bytesInEntry.event + valueBytes(key);
  for (const { key } of [...children, ...votes])
    bytes += bytesInEntry.event + bytesInEntry.item + valueBytes(key);
  for (const { settled } of changes.children) if (settled === true) bytes += bytesInEntry.refusedChild;
  if (changes.source !== undefined)
    bytes += bytesInEntry.event + valueBytes(changes.source) + (starts.length + sends.length) * ROUTED_BYTES;
  for (const { refusal } of starts)
    if (refusal !== undefined) bytes += bytesInEntry.event + Buffer.byteLength(JSON.stringify(refusal));
  // The event of a delayed message has its address.
  for (const send of sends)
    bytes += bytesOfOutgoing(send, state) + ('name' in send.to ? valueBytes(send.to) : 0);
  const proposals = votes.map(({ proposal }) => proposal);
  return (
    bytes +
    bytesOfTasks(
      children.map(({ task }) => task),
      state,
    ) +
    (votes.length === 0 ? 0 : bytesOfProposals(proposals, state))
  );
}

/** The leader adds the actor's type and name, whose characters take up to three bytes. */
function bytesOfEvents(emitted: readonly ReportedEvents[]): number {
  const texts = emitted.flatMap(({ events }) => events);
  return (
    bytesInEntry.event +
    4 * NAME_LENGTH_MAX +
    sumOf(texts, (text) => bytesInEntry.field + Buffer.byteLength(text))
  );
}

/** The leader adds a cause to each rejection. */
function bytesOfCalls({ calls = [] }: TaskChanges): number {
  return sumOf(calls, ({ error }) =>
    error === undefined ? bytesInEntry.field : bytesInEntry.event + valueBytes(error),
  );
}

/** Upper bound of what new tasks inherit of this one: each its group, version, submitter and `carried`, and a successor everything but the payload. */
export function inheritedBytesOf(state: FleetState, task: Task | undefined, changes: Changes): number {
  if (task === undefined) return 0;
  const { children, starts, votes, successor, tags } = changes;
  if ((children ?? starts ?? changes.sends ?? votes ?? successor) === undefined) return 0;
  const { sends = [] } = changes;
  const { id, type } = task.spec;
  const ofAsker = votes === undefined ? 0 : votes.length * valueBytes({ asker: { id, type } });
  const tagsFrom = tags !== undefined || tagsOf(task).length > 0 ? task.spec.id : undefined;
  const texts = [task.spec.options?.group, tagsFrom].filter((text) => text !== undefined);
  const versionBytes = task.versions === undefined ? 0 : 2 * bytesInEntry.field;
  const each = texts.reduce((sum, text) => sum + bytesInEntry.field + Buffer.byteLength(text), versionBytes);
  const started = sends.filter(({ orStart }) => orStart !== undefined).length;
  const bytes =
    ((children?.length ?? 0) + (starts?.length ?? 0) + started) * each +
    inheritedCarriedBytes(task, changes) +
    inheritedSubmitterBytes(state, task, changes) +
    ofAsker;
  if (successor === undefined) return bytes;
  return (
    bytes + versionBytes + bytesInEntry.event + encode({ ...task.spec, payload: null }, 'msgpack').length
  );
}

/** Upper bound of what the fixed defaults of their types add to the tasks that these changes start. */
export function defaultsBytesIn(state: FleetState, { children, starts, sends }: Changes): number {
  if ((children ?? starts ?? sends) === undefined) return 0;
  const types = [
    ...[...(children ?? []), ...(starts ?? [])].map(({ task }) => task.type),
    ...(sends ?? []).flatMap(({ to, orStart }) => (orStart !== undefined && 'type' in to ? to.type : [])),
  ];
  return sumOf(types, (type) => defaultsBytesOf(state, type));
}

/** Upper bound of the event that stores the progress of the `sendMany` with this key. */
export function bytesOfProgress(key: string): number {
  return bytesInEntry.event + 400 + valueBytes(key);
}

export function bytesOfOutgoing(outgoing: OutgoingMessage, state: FleetState): number {
  const { type, data, start, request, delayMs } = outgoing;
  const startBytes =
    start === null
      ? 0
      : bytesInEntry.event +
        bytesOfTasks([start], state) +
        carriedBytes(outgoing) +
        submitterBytes(outgoing.submitter) +
        defaultsBytesOf(state, start.type);
  const reminderBytes = delayMs === undefined ? 0 : bytesInEntry.item + bytesInEntry.field;
  const requestBytes = request === undefined ? 0 : bytesInEntry.field + valueBytes(request);
  return (
    bytesInEntry.event +
    bytesInEntry.field +
    valueBytes(type) +
    bytesOfValue(data) +
    startBytes +
    fieldBytes('entry', outgoing) +
    reminderBytes +
    requestBytes
  );
}

function readTask(
  task: TaskMessage,
  field: string,
  proposer: string,
  { message, settings, upload }: Reading,
): TaskRequest {
  const read = readNestedTask(task, message, { settings, upload, proposer: () => proposer });
  if (read.kind === 'ok') return read.value;
  if (read.problem === uploadGone.problem) throw errorOf(read.problem);
  throw renamed(errorOf(read.problem), (name) => name.replace(/^task/, field));
}

function readProposal(proposal: ProposeMessage, at: string, { settings }: Reading): ProposalRequest {
  const fields = wrongDeciders(proposal, at);
  if (fields.length > 0) throw invalidFields(fields);
  checkSize("the vote's data", Buffer.byteLength(toJsonText(proposal.data)), settings.payloadBytesMax);
  return proposalRequest(proposal);
}

export function checkSize(what: string, bytes: number, bytesMax: number): void {
  if (bytes > bytesMax)
    throw new ConclaveError(
      'TOO_LARGE',
      `${what} has ${bytes} bytes; the limit is ${bytesMax}; ${LARGE_VALUE_HINT}`,
    );
}
