/** Converts the state that an old format has left, when a fleet is raised past that format. */
import { present } from '../lib/assert.ts';
import { bytesWithGate } from '../domain/base/bytes.ts';
import { addEnded, countBytes, queueOf } from '../domain/base/ended-tasks.ts';
import type { ProposalId, TaskId } from '../domain/base/ids.ts';
import type { FleetState } from '../domain/base/state.ts';
import { linkKeys, workOf } from '../domain/keys/key-lifetimes.ts';
import { introducedIn } from './old-formats.ts';

/** Call with `state.format` already raised. A fleet can skip formats, and each conversion then runs once. */
export function convertState(state: FleetState, from: number): void {
  const passes = (format: number): boolean => from < format && format <= state.format;
  if (passes(introducedIn.failedRetention) || passes(introducedIn.runRetention)) requeueEnded(state);
  if (passes(introducedIn.keyLifetimes) || passes(introducedIn.messageKeys)) adoptKeys(state);
  if (passes(introducedIn.slotlessWaits)) countPromisesAsWaits(state);
}

/** Moves failed tasks and runs to the retention queues of their own. */
function requeueEnded(state: FleetState): void {
  for (const queue of ['ended', 'failed'] as const)
    for (const id of [...state[queue]]) {
      const task = present(state.tasks.get(id), 'task ', id);
      if (queueOf(state, task) === queue) continue;
      state[queue].delete(id);
      countBytes(state, queue, -bytesWithGate(state, task));
      addEnded(state, task);
    }
}

/** Keys of format 2 do not record their window: it follows from when their work was created. */
function adoptKeys(state: FleetState): void {
  const { tasks, proposals, keys } = state;
  for (const [key, remembered] of keys) {
    const times = workOf(state, remembered).flatMap(
      (id) => tasks.head(id as TaskId)?.submittedAt ?? proposals.get(id as ProposalId)?.openedAt ?? [],
    );
    if (times.length === 0 || remembered.windowMs !== undefined) continue;
    keys.set(key, { ...remembered, windowMs: Math.max(1, remembered.expiresAt - Math.max(...times)) });
  }
  linkKeys(state);
}

function countPromisesAsWaits({ members }: FleetState): void {
  for (const member of members.values()) {
    if (member.promises === undefined) continue;
    member.waits = (member.waits ?? 0) + member.promises;
    Reflect.deleteProperty(member, 'promises');
  }
}
