/**
 * When an agent keeps a task's saved values for its next attempt. The leader and the agent apply the same rule to the same values, so
 * neither has to tell the other, and nothing about caches is stored.
 */
import type { Attempt, Task } from '../base/state.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { fullBytes } from '../base/stored-bytes.ts';
import { recordKinds } from './step-kinds.ts';
import { taskBytesOf } from './workflow-state.ts';

/** Sending less costs less than the extra round trip after an eviction. */
const CACHED_BYTES_MIN = 2_048;
/** What a value's name and journal entry add to an assignment. */
const RECORD_BYTES = 64;

/** `bytes`: the sum of `valueBytes` over the values. */
export function isWorthCaching(count: number, bytes: number): boolean {
  return bytes + RECORD_BYTES * count >= CACHED_BYTES_MIN;
}

/** Whether the agent of this ended attempt is likely to have the task's saved values. */
export function isCachedAfter({ durable, cold }: Task, { end }: Attempt): boolean {
  if (durable === undefined || (end !== 'suspended' && end !== 'failed')) return false;
  if (durable.divergence !== undefined) return false;
  if (cold !== undefined) return cold.isCached === true;
  const count = durable.saved.size;
  let bytes = taskBytesOf(durable);
  if (!isWorthCaching(count, bytes)) return false;
  for (const message of durable.mailbox.values())
    if (message.kind === 'child') bytes -= fullBytes(message.result) + valueBytes(message.error);
  return isWorthCaching(count, bytes);
}

/** An instance of a statechart that wakes within this time after its suspension is still resident on its agent, whatever its size. */
export const RESIDENT_MS = 5_000;

/** Whether these are the saved values of an instance. A workflow never stays resident, since its replay costs more than its assignment. */
export function isInstanceState(saved: ReadonlyMap<string, { readonly kind?: string | undefined }>): boolean {
  return saved.size === 1 && saved.get(recordKinds.machine)?.kind === recordKinds.machine;
}

/**
 * Whether the agent of this ended attempt is likely to have both the task's state and its assignment at the ledger time `at`. A cleanup,
 * a repair, a divergence, added tags and a lowered version change the assignment, so such a task is always sent whole.
 */
export function isResidentAfter(
  { durable, generation, versions, addedTags }: Task,
  last: Attempt,
  at: number,
): boolean {
  if (durable === undefined || last.end !== 'suspended' || at - (last.endedAt ?? 0) >= RESIDENT_MS)
    return false;
  const isRoutine =
    (durable.cleanup ??
      durable.late ??
      durable.divergence ??
      generation ??
      addedTags ??
      versions?.loweredTo ??
      null) === null;
  return isRoutine && isInstanceState(durable.saved);
}
