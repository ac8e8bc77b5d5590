/**
 * How long an idempotency key lives: while one of its tasks or its proposal is open, and for its window after the last of them has
 * ended. A message's key lives likewise with its recipient.
 * `lasting-keys.ts` says which keys of submits and proposals outlast that window. A task that has a successor counts as open while its latest successor is.
 *
 * A message's key records when the message has ended: when it was read and, if it is a request, answered. Until
 * then, and while its recipient is failed and can be retried, nothing ends the key. After that, a key that a page has generated lives
 * for its window, and a caller's own key lives with its recipient, unless `capacity/key-shortage.ts` drops it.
 *
 * `state.keys` stays in order of expiry: a key moves to the end when its work ends, and when it would expire while its work is open.
 * A key from the archive also goes to the end, so it may be removed up to a window late.
 *
 * After a long stop every key is overdue. One entry visits only some of them, and the leader writes more entries. So
 * decisions ask `liveKey`, whose answer does not depend on the visit. A visit leaves a compressed task compressed.
 */
import { keyBytes } from '../base/bytes.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { idsIn } from '../base/id-runs.ts';
import { chainOf, type ProposalId, type TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Remembered, type Task } from '../base/state.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import { KEYED_MESSAGES_KEPT } from '../base/workflow-bounds.ts';
import { latestIdOf, peekLatestOf } from '../workflows/chains.ts';
import type { MessagePlace, RequestKey } from '../base/request-fields.ts';
import { dropAnswer, requestsTo } from '../answers/answer-tables.ts';
import type { EventOf } from '../base/events.ts';
import { lacksItsName } from '../workflows/names.ts';
import { arrivalTime } from '../restores/hold.ts';
import { present } from '../../lib/assert.ts';
import { deleteKey, firstKey } from '../../lib/map-queue.ts';
import { expireKeyRecipients, keyRecipientOf, phaseOf } from './key-recipients.ts';
import { noteMissed } from '../base/missed-lookups.ts';
import { given } from '../base/fields.ts';
import { lifeEndOf, OF_SUBMITS, workEndOf } from './lasting-keys.ts';
import { isCold } from '../base/cold-tasks.ts';

/** The overdue keys that the start of one entry renews or removes. Replay depends on it, so only a new format can change it. */
export const KEY_VISITS_MAX = 1_000;

type WorkId = TaskId | ProposalId;
type KeyState = Omit<FleetState, 'bytes'>;

/** The key, unless it has expired by `at`. Expired keys are removed only by later entries, and an idle fleet writes none. */
export function liveKey(state: FleetState, key: string, at: number): Remembered | undefined {
  const known = state.keys.get(key);
  if (known === undefined) noteMissed({ key });
  if (known === undefined || state.format < introducedIn.keyLifetimes) return known;
  return lifeEndOf(known) > arrivalTime(state, at) || isOpen(state, known) ? known : undefined;
}

/** Call after the work of the key was added to the state. */
export function addKey(state: FleetState, key: string, remembered: Remembered): void {
  const known = state.keys.get(key);
  if (known !== undefined) removeKey(state, key, known);
  const added = { ...remembered, windowMs: Math.max(1, remembered.expiresAt - state.at) };
  state.keys.set(key, added);
  state.bytes.kept += keyBytes(key, added);
  link(state, key, added);
}

/** Adds a key that was archived. Its recipient may have failed or been retried meanwhile. */
export function restoreKey(state: FleetState, key: string, remembered: Remembered): void {
  state.keys.set(key, remembered);
  state.bytes.kept += keyBytes(key, remembered);
  link(state, key, remembered);
  listEnded(state, key, remembered);
  const message = remembered.ended && messageOf(remembered);
  const task = message && recipientOf(state, message);
  if (task !== undefined) review(state, task, key);
}

/** Call at the start of each entry. */
export function expireKeys(state: FleetState): void {
  const visitsMax = state.format >= introducedIn.boundedKeyExpiry ? KEY_VISITS_MAX : Infinity;
  expireKeyRecipients(state, visitsMax);
  for (let visits = 0; visits < visitsMax; visits += 1) {
    const key = firstOverdueKey(state, state.at);
    if (key === undefined) return;
    const remembered = present(state.keys.get(key), 'an overdue key');
    if (isOpen(state, remembered)) renew(state, key, remembered);
    else if (lifeEndOf(remembered) > arrivalTime(state, state.at)) outlast(state, key, remembered);
    else removeKey(state, key, remembered);
  }
}

/** Renews a lasting key whose window has passed, and lists it for eviction. */
function outlast(state: FleetState, key: string, remembered: Remembered): void {
  if (remembered.ended === undefined)
    replace(state, key, remembered, {
      ...remembered,
      ended: { type: OF_SUBMITS, at: workEndOf(remembered) },
    });
  restartWindow(state, key);
}

/** Call when a failed task opens again. Its lasting keys then count from its next end. */
export function reopenKeysOf(state: FleetState, id: TaskId): void {
  for (const key of state.keysByWork.get(id) ?? []) {
    const known = state.keys.get(key);
    if (known?.isLasting !== true || known.ended === undefined) continue;
    const { ended: _, ...open } = known;
    replace(state, key, known, open);
  }
}

/** The next key that an entry at ledger time `at` would renew or remove, if there is one. */
export function firstOverdueKey(state: FleetState, at: number): string | undefined {
  const key = firstKey(state.keys);
  if (key === undefined) return undefined;
  return present(state.keys.get(key), 'the first key').expiresAt > arrivalTime(state, at) ? undefined : key;
}

/** Call before a task ends or is retried. Either would revive those of its keys that have expired, and that no entry has visited yet. */
export function removeExpiredKeysOf(state: FleetState, task: Task): void {
  if (state.format < introducedIn.boundedKeyExpiry) return;
  // Only a key from the archive can be overdue behind one that is not.
  if (state.blocksCreated === 0 ? firstOverdueKey(state, state.at) === undefined : state.keys.size === 0)
    return;
  for (const key of [...(state.keysByWork.get(task.spec.id) ?? []), ...sortedKeysOf(state, task)]) {
    const known = state.keys.get(key);
    if (known !== undefined && liveKey(state, key, state.at) === undefined) removeKey(state, key, known);
  }
}

/** A key of an earlier format learns here that its message has ended. The time of that is unknown, so it is taken to be now. */
function renew(state: FleetState, key: string, remembered: Remembered): void {
  const message = state.format >= introducedIn.callKeys ? messageOf(remembered) : undefined;
  const task = message && remembered.ended === undefined ? recipientOf(state, message) : undefined;
  if (task !== undefined) review(state, task, key);
  restartWindow(state, key);
}

/** Call when a task has ended or a proposal was decided. */
export function restartWindowsOf(state: FleetState, id: WorkId): void {
  const keys = state.keysByWork.size === 0 ? undefined : state.keysByWork.get(id);
  if (keys === undefined) return;
  for (const key of keys) restartWindow(state, key);
  if (!canEnd(state, id)) state.keysByWork.delete(id);
}

/** Call when a task that was sent messages has ended without a successor. */
export function restartMessageWindowsOf(state: FleetState, task: Task): void {
  if (state.format < introducedIn.messageKeys) return;
  for (const key of sortedKeysOf(state, task)) {
    if (task.status === 'failed') review(state, task, key);
    restartWindow(state, key);
  }
}

/** Call when a task has had a call dropped, or was retried, which may drop messages or make them unread again. */
export function reviewMessageKeysOf(state: FleetState, task: Task): void {
  for (const key of sortedKeysOf(state, task)) review(state, task, key);
}

/** Call after the rest of the event. */
export function noteEndedMessages(state: FleetState, event: EventOf<'task.saved'>): void {
  if ((event.read ?? event.answers) === undefined) return;
  const { id, read = [], answers = [] } = event;
  const keys = keysOfMessagesTo(state, id);
  const task = keys && state.tasks.get(id);
  if (keys === undefined || task === undefined) return;
  for (const number of [...read, ...answers.map((each) => each.number)]) {
    const key = keys.get(number);
    if (key !== undefined) review(state, task, key);
  }
}

/** Call when an unread message goes to the next task of its name. Its key then lives with that task. */
export function moveMessageKey(state: FleetState, from: MessagePlace, movedTo: MessagePlace): void {
  const key =
    state.format >= introducedIn.callKeys ? keysOfMessagesTo(state, from.id)?.get(from.number) : undefined;
  const known = key === undefined ? undefined : state.keys.get(key);
  if (key === undefined || known === undefined) return;
  const moved = { ...known, movedTo };
  unlinkMessage(state, known);
  replace(state, key, known, moved);
  link(state, key, moved);
}

function keysOfMessagesTo(
  { keysByRecipient }: FleetState,
  id: TaskId,
): ReadonlyMap<number, string> | undefined {
  return keysByRecipient.size === 0 ? undefined : keysByRecipient.get(chainOf(id));
}

/** Sorted, so that a restored state renews them in the same order as a replayed one. */
function sortedKeysOf(state: FleetState, { spec }: Task): string[] {
  return [...(keysOfMessagesTo(state, spec.id)?.values() ?? [])].sort();
}

/** For reading only. Undefined also if it is cold: it has then finished with all its messages. */
export function recipientOf(state: FleetState, { id }: MessagePlace): Task | undefined {
  return isCold(state, id) ? undefined : peekLatestOf(state, id);
}

/** The longest window among the keys of the messages to this task, in memory or archived. Undefined if it has none. */
export function keyWindowOf(state: FleetState, id: TaskId): number | undefined {
  let windowMs = keyRecipientOf(state, id)?.windowMs;
  for (const key of keysOfMessagesTo(state, id)?.values() ?? [])
    windowMs = Math.max(windowMs ?? 0, state.keys.get(key)?.windowMs ?? 0);
  return windowMs;
}

/** Whether the task has not finished with its message of this number, or can be retried and then take it again. */
export function isStillNeeded(state: FleetState, task: Task, number: number): boolean {
  if (isEnded(task)) return task.status === 'failed' && !lacksItsName(state, task);
  return task.durable?.mailbox.has(number) === true || requestsTo(state, task.spec.id)?.has(number) === true;
}

/** Makes the key's `ended` true to its message, whose recipient is `task`. The window counts from each change. */
function review(state: FleetState, task: Task, key: string): void {
  const known = state.format >= introducedIn.callKeys ? state.keys.get(key) : undefined;
  const message = known && messageOf(known);
  if (known === undefined || message === undefined) return;
  const isNeeded = isStillNeeded(state, task, message.number);
  if (isNeeded === (known.ended === undefined)) return;
  const changed: { -readonly [Name in keyof Remembered]: Remembered[Name] } = Object.assign({}, known);
  if (isNeeded) delete changed.ended;
  else changed.ended = { type: task.spec.type, at: state.at };
  replace(state, key, known, changed);
  restartWindow(state, key);
}

function replace(state: FleetState, key: string, known: Remembered, changed: Remembered): void {
  unlistEnded(state, key, known);
  state.keys.set(key, changed);
  state.bytes.kept += keyBytes(key, changed) - keyBytes(key, known);
  listEnded(state, key, changed);
}

/** Call when a task has got a successor. */
export function passKeysOn({ keysByWork }: FleetState, from: TaskId, to: TaskId): void {
  const keys = keysByWork.get(from);
  if (keys === undefined) return;
  keysByWork.delete(from);
  keysByWork.set(to, keys);
}

/** Fills `keysByWork`, `keysByRecipient` and `keysByType`, which a snapshot does not hold. */
export function linkKeys(state: KeyState): void {
  const ended: [string, Remembered][] = [];
  for (const each of state.keys) {
    link(state, ...each);
    if (each[1].ended !== undefined) ended.push(each);
  }
  ended.sort(([, a], [, b]) => (a.ended?.at ?? 0) - (b.ended?.at ?? 0));
  for (const each of ended) listEnded(state, ...each);
}

function listEnded({ keysByType }: KeyState, key: string, remembered: Remembered): void {
  if (remembered.ended === undefined) return;
  const ofType = getOrMake(keysByType, remembered.ended.type, () => ({ keys: new Set<string>(), bytes: 0 }));
  ofType.keys.add(key);
  ofType.bytes += keyBytes(key, remembered);
}

function unlistEnded({ keysByType }: KeyState, key: string, remembered: Remembered): void {
  const { ended } = remembered;
  const ofType = ended && keysByType.get(ended.type);
  if (ended === undefined || ofType === undefined) return;
  ofType.keys.delete(key);
  ofType.bytes -= keyBytes(key, remembered);
  if (ofType.keys.size === 0) keysByType.delete(ended.type);
}

function link(state: KeyState, key: string, remembered: Remembered): void {
  if (remembered.windowMs === undefined) return;
  const message = messageOf(remembered);
  if (message !== undefined)
    getOrMake(state.keysByRecipient, chainOf(message.id), () => new Map<number, string>()).set(
      message.number,
      key,
    );
  for (const id of workOf(state, remembered)) {
    const keys = state.keysByWork.get(id) ?? [];
    // Sorted, so that a restored state renews them in the same order as a replayed one.
    if (canEnd(state, id) && !keys.includes(key)) state.keysByWork.set(id, [...keys, key].sort());
  }
}

function unlinkMessage({ keysByRecipient }: KeyState, remembered: Remembered): void {
  const message = messageOf(remembered);
  if (message === undefined) return;
  const chain = chainOf(message.id);
  const keys = keysByRecipient.get(chain);
  if (keys?.delete(message.number) === true && keys.size === 0) keysByRecipient.delete(chain);
}

export function removeKey(state: FleetState, key: string, remembered: Remembered): void {
  deleteKey(state.keys, key);
  state.bytes.kept -= keyBytes(key, remembered);
  const ticket = remembered.receipts?.[0]?.ticket;
  if (ticket !== undefined) dropAnswer(state, state.keyedAnswers, ticket);
  unlinkMessage(state, remembered);
  unlistEnded(state, key, remembered);
  if (state.keysByWork.size === 0) return;
  for (const id of workOf(state, remembered)) {
    const others = state.keysByWork.get(id)?.filter((each) => each !== key) ?? [];
    if (others.length === 0) state.keysByWork.delete(id);
    else state.keysByWork.set(id, others);
  }
}

function restartWindow({ keys, at }: FleetState, key: string): void {
  const known = keys.get(key);
  if (known?.windowMs === undefined || known.expiresAt === at + known.windowMs) return;
  deleteKey(keys, key);
  keys.set(key, { ...known, expiresAt: at + known.windowMs });
}

/** Whether the key's work keeps it beyond its `expiresAt`. */
export function isOpen(state: FleetState, remembered: Remembered): boolean {
  if (remembered.windowMs === undefined) return false;
  if (remembered.proposal !== null) return state.proposals.get(remembered.proposal)?.status === 'open';
  const message = state.format >= introducedIn.messageKeys ? messageOf(remembered) : undefined;
  if (message !== undefined) return isMessageOpen(state, remembered, message);
  return idsIn(remembered.tasks).some((id) => phaseOf(state, id) === 'open');
}

function isMessageOpen(
  state: FleetState,
  { ended, isGenerated }: Remembered,
  { id, number }: MessagePlace,
): boolean {
  if (ended !== undefined && isGenerated === true) return false;
  // How many messages a cold task has had is in its row, so all its keys last.
  if (isCold(state, id)) return true;
  const task = peekLatestOf(state, id);
  if (task === undefined) return false;
  if (state.format >= introducedIn.callKeys && ended === undefined)
    return !isEnded(task) || isStillNeeded(state, task, number);
  // One busy recipient must not take the capacity of all keys of its type.
  return !isEnded(task) && (task.durable?.numbered ?? 0) - number < KEYED_MESSAGES_KEPT;
}

/** A failed task can be retried, and then ends again. */
function canEnd(state: KeyState, id: WorkId): boolean {
  if (isCold(state, id)) return true;
  const { tasks, proposals } = state;
  const task = tasks.head(id as TaskId);
  if (task === undefined) return proposals.get(id as ProposalId)?.status === 'open';
  return task.endedAt === null || task.status === 'failed';
}

export function workOf(state: KeyState, { tasks, proposal }: Remembered): WorkId[] {
  return proposal === null ? idsIn(tasks).map((id) => latestIdOf(state, id)) : [proposal];
}

/** Where the key's message is, if it has one. A reminder, and a submit that found the holder of its name, have a receipt with the number 0. */
export function messageOf({ receipts, movedTo }: Remembered): MessagePlace | undefined {
  const receipt = receipts?.[0];
  return movedTo ?? (receipt?.number === 0 ? undefined : receipt);
}

/** Records the result of a request under its key. */
export function remember(
  state: FleetState,
  { key, digest, expiresAt, isIdempotency, isGenerated, isLasting }: RequestKey,
  what: Partial<Pick<Remembered, 'tasks' | 'proposal' | 'receipts'>>,
): void {
  const remembered: Remembered = { digest, expiresAt, tasks: [], proposal: null, ...what };
  if (isIdempotency === true && state.format >= introducedIn.keyLifetimes) {
    addKey(
      state,
      key,
      (isGenerated ?? isLasting) === true
        ? { ...remembered, ...given({ isGenerated, isLasting }) }
        : remembered,
    );
    return;
  }
  const store = isIdempotency === true ? state.keys : state.requests;
  const known = store.get(key);
  if (known !== undefined) state.bytes.kept -= keyBytes(key, known);
  state.bytes.kept += keyBytes(key, remembered);
  store.set(key, remembered);
}
