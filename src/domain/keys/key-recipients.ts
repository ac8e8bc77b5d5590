/**
 * The key of a message depends on its recipient: an end or a retry restarts its window, and a deletion removes its answer. An archived
 * key cannot be changed, so these facts are recorded once for the recipient, and applied when the key is read. The record outlasts the
 * recipient's end by at least one window, also if the task itself is dropped or archived sooner.
 */
import { present } from '../../lib/assert.ts';
import { deleteKey, firstKey } from '../../lib/map-queue.ts';
import type { Feature } from '../base/feature.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { arrivalTime } from '../restores/hold.ts';
import { keptSuccessorOf } from '../workflows/chains.ts';
import { RECIPIENT_BYTES, recipientKeyOf, type KeyRecipient } from './recipients-model.ts';
import { isCold } from '../base/cold-tasks.ts';

export function keyRecipientOf({ keyRecipients }: FleetState, id: string): KeyRecipient | undefined {
  return keyRecipients.size === 0 ? undefined : keyRecipients.get(recipientKeyOf(id));
}

/** `ended` is for good, and includes a task that is no longer in the state. It follows a chain, and decompresses nothing. */
export function phaseOf(state: FleetState, id: TaskId): 'open' | 'failed' | 'ended' {
  if (isCold(state, id)) return 'open';
  const task = state.tasks.head(keptSuccessorOf(state, id) ?? id);
  if (task?.endedAt === null) return 'open';
  return task?.status === 'failed' ? 'failed' : 'ended';
}

/** Call when a key that depends on this task is archived. A cold task gets its record from its row, when it is recalled. */
export function addKeyRecipient(state: FleetState, id: TaskId, windowMs: number): void {
  if (isCold(state, id)) return;
  const known = keyRecipientOf(state, id);
  if (known === undefined) state.bytes.kept += RECIPIENT_BYTES;
  renew(state, { id, ...known, windowMs: Math.max(windowMs, known?.windowMs ?? 0) });
}

/** Call when the task becomes a cold row. */
export function removeKeyRecipient(state: FleetState, id: TaskId): void {
  if (keyRecipientOf(state, id) === undefined) return;
  deleteKey(state.keyRecipients, recipientKeyOf(id));
  state.bytes.kept -= RECIPIENT_BYTES;
}

/** Call when a task has ended without a successor, or was retried. */
export function restartArchivedWindowsOf(state: FleetState, task: Task): void {
  const known = keyRecipientOf(state, task.spec.id);
  if (known === undefined) return;
  const { at } = state;
  const { restart, windowMs } = known;
  const hasNoGap = restart !== undefined && (!isEnded(task) || restart.at + windowMs > at);
  const first = hasNoGap ? restart : { since: arrivalTime(state, at), numbered: task.durable?.numbered ?? 0 };
  renew(state, { ...known, restart: { ...first, at } });
}

/** Call when a task was deleted. */
export function deleteArchivedAnswersOf(state: FleetState, id: string): void {
  const known = keyRecipientOf(state, id);
  if (known !== undefined) state.keyRecipients.set(recipientKeyOf(id), { ...known, isDeleted: true });
}

/** Call at the start of each entry. No key's lifetime depends on when an overdue record is visited. */
export function expireKeyRecipients(state: FleetState, visitsMax: number): void {
  const { keyRecipients } = state;
  for (let visits = 0; visits < visitsMax; visits += 1) {
    const key = firstKey(keyRecipients);
    if (key === undefined) return;
    const recipient = present(keyRecipients.get(key), 'the first recipient');
    if (recipient.expiresAt > arrivalTime(state, state.at)) return;
    if (phaseOf(state, recipient.id) === 'ended') {
      deleteKey(keyRecipients, key);
      state.bytes.kept -= RECIPIENT_BYTES;
    } else renew(state, recipient);
  }
}

function renew({ keyRecipients, at }: FleetState, recipient: Omit<KeyRecipient, 'expiresAt'>): void {
  const key = recipientKeyOf(recipient.id);
  deleteKey(keyRecipients, key);
  keyRecipients.set(key, { ...recipient, expiresAt: at + recipient.windowMs });
}

export const recipientsFeature: Feature<'keyRecipients'> = {
  apply: {},
  checkState: ({ keyRecipients }, check) => {
    for (const { id, windowMs, expiresAt, restart } of keyRecipients.values())
      check(
        restart === undefined || restart.at + windowMs <= expiresAt,
        `task ${id}: its archived keys can end too early`,
      );
  },
};
