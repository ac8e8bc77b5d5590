/**
 * How long an idempotency key lives. In format 2: for its window from the request on. From format 3 on: while one of its tasks or its
 * proposal is open, and for its window after the last of them has ended. From format 4 on, a message's key lives likewise with its
 * recipient. A task that has a successor counts as open while its latest successor is.
 *
 * `state.keys` stays in order of expiry: a key moves to the end when its work ends, and when it would expire while its work is open.
 */
import { keyBytes } from '../base/bytes.ts';
import { formatFor } from '../base/format-table.ts';
import { idsIn } from '../base/id-runs.ts';
import { chainOf, type ProposalId, type TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Remembered } from '../base/state.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import { KEYED_MESSAGES_KEPT } from '../base/workflow-bounds.ts';
import { latestIdOf, latestOf } from '../workflows/chains.ts';
import type { MessageReceipt, RequestKey } from '../base/request-fields.ts';
import { dropAnswer } from '../answers/answer-tables.ts';

type WorkId = TaskId | ProposalId;
type KeyState = Omit<FleetState, 'bytes'>;

/** The key, unless it has expired by `at`. Expired keys are removed only by the next entry, and an idle fleet writes none. */
export function liveKey(state: FleetState, key: string, at: number): Remembered | undefined {
  const known = state.keys.get(key);
  if (known === undefined || state.format < formatFor.keyLifetimes) return known;
  return known.expiresAt > at || isOpen(state, known) ? known : undefined;
}

/** Call in format 3, after the work of the key was added to the state. */
export function addKey(state: FleetState, key: string, remembered: Remembered): void {
  const known = state.keys.get(key);
  if (known !== undefined) removeKey(state, key, known);
  const added = { ...remembered, windowMs: Math.max(1, remembered.expiresAt - state.at) };
  state.keys.set(key, added);
  state.bytes.kept += keyBytes(key, added);
  link(state, key, added);
}

/** Call at the start of each entry. */
export function expireKeys(state: FleetState): void {
  for (const [key, remembered] of state.keys) {
    if (remembered.expiresAt > state.at) return;
    if (isOpen(state, remembered)) restartWindow(state, key);
    else removeKey(state, key, remembered);
  }
}

/** Call when a task has ended or a proposal was decided. */
export function restartWindowsOf(state: FleetState, id: WorkId): void {
  const keys = state.keysByWork.size === 0 ? undefined : state.keysByWork.get(id);
  if (keys === undefined) return;
  for (const key of keys) restartWindow(state, key);
  if (!canEnd(state, id)) state.keysByWork.delete(id);
}

/** Call when a task that was sent messages has ended without a successor. */
export function restartMessageWindowsOf(state: FleetState, id: TaskId): void {
  const keys =
    state.format < formatFor.messageKeys || state.keysByRecipient.size === 0
      ? undefined
      : state.keysByRecipient.get(chainOf(id));
  // Sorted, so that a restored state renews them in the same order as a replayed one.
  for (const key of [...(keys ?? [])].sort()) restartWindow(state, key);
}

/** Call when a task has got a successor. */
export function passKeysOn({ keysByWork }: FleetState, from: TaskId, to: TaskId): void {
  const keys = keysByWork.get(from);
  if (keys === undefined) return;
  keysByWork.delete(from);
  keysByWork.set(to, keys);
}

/** Call when the format has been raised. Keys of format 2 do not record their window: it follows from when their work was created. */
export function adoptKeys(state: FleetState): void {
  for (const [key, remembered] of state.keys) {
    const times = workOf(state, remembered).flatMap((id) => createdAt(state, id) ?? []);
    if (times.length === 0 || remembered.windowMs !== undefined) continue;
    state.keys.set(key, { ...remembered, windowMs: Math.max(1, remembered.expiresAt - Math.max(...times)) });
  }
  linkKeys(state);
}

/** Fills `keysByWork` and `keysByRecipient`, which a snapshot does not hold. */
export function linkKeys(state: KeyState): void {
  for (const [key, remembered] of state.keys) link(state, key, remembered);
}

function link(state: KeyState, key: string, remembered: Remembered): void {
  if (remembered.windowMs === undefined) return;
  const receipt = receiptOf(remembered);
  if (receipt !== undefined) getOrMake(state.keysByRecipient, chainOf(receipt.id), () => new Set()).add(key);
  for (const id of workOf(state, remembered)) {
    const keys = state.keysByWork.get(id) ?? [];
    // Sorted, so that a restored state renews them in the same order as a replayed one.
    if (canEnd(state, id) && !keys.includes(key)) state.keysByWork.set(id, [...keys, key].sort());
  }
}

function removeKey(state: FleetState, key: string, remembered: Remembered): void {
  state.keys.delete(key);
  state.bytes.kept -= keyBytes(key, remembered);
  const receipt = receiptOf(remembered);
  if (receipt !== undefined) {
    if (receipt.ticket !== undefined) dropAnswer(state, state.keyedAnswers, receipt.ticket);
    const chain = chainOf(receipt.id);
    const keys = state.keysByRecipient.get(chain);
    if (keys?.delete(key) === true && keys.size === 0) state.keysByRecipient.delete(chain);
  }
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
  keys.delete(key);
  keys.set(key, { ...known, expiresAt: at + known.windowMs });
}

function isOpen(state: FleetState, remembered: Remembered): boolean {
  if (remembered.windowMs === undefined) return false;
  if (remembered.proposal !== null) return state.proposals.get(remembered.proposal)?.status === 'open';
  const receipt = state.format >= formatFor.messageKeys ? receiptOf(remembered) : undefined;
  if (receipt !== undefined) {
    const task = latestOf(state, receipt.id);
    // A recipient may live for ever, and must not fill `requestKeysMax`.
    return task?.endedAt === null && (task.durable?.numbered ?? 0) - receipt.number < KEYED_MESSAGES_KEPT;
  }
  return idsIn(remembered.tasks).some((id) => {
    const task = latestOf(state, id);
    return task !== undefined && !isEnded(task);
  });
}

/** A failed task can be retried, and then ends again. */
function canEnd({ tasks, proposals }: KeyState, id: WorkId): boolean {
  const task = tasks.head(id as TaskId);
  if (task === undefined) return proposals.get(id as ProposalId)?.status === 'open';
  return task.endedAt === null || task.status === 'failed';
}

function createdAt({ tasks, proposals }: FleetState, id: WorkId): number | undefined {
  return tasks.get(id as TaskId)?.submittedAt ?? proposals.get(id as ProposalId)?.openedAt;
}

function workOf(state: KeyState, { tasks, proposal }: Remembered): WorkId[] {
  return proposal === null ? idsIn(tasks).map((id) => latestIdOf(state, id)) : [proposal];
}

/** Only of a message's key. A submit that found the holder of its name has a receipt with the number 0. */
function receiptOf({ receipts }: Remembered): MessageReceipt | undefined {
  const receipt = receipts?.[0];
  return receipt?.number === 0 ? undefined : receipt;
}

/** Records the result of a request under its key. */
export function remember(
  state: FleetState,
  { key, digest, expiresAt, isIdempotency }: RequestKey,
  what: Partial<Pick<Remembered, 'tasks' | 'proposal' | 'receipts'>>,
): void {
  const remembered: Remembered = { digest, expiresAt, tasks: [], proposal: null, ...what };
  if (isIdempotency === true && state.format >= formatFor.keyLifetimes) {
    addKey(state, key, remembered);
    return;
  }
  const store = isIdempotency === true ? state.keys : state.requests;
  const known = store.get(key);
  if (known !== undefined) state.bytes.kept -= keyBytes(key, known);
  state.bytes.kept += keyBytes(key, remembered);
  store.set(key, remembered);
}
