/**
 * When an agent keeps a task's saved values for its next attempt. The leader and the agent apply the same rule to the same values, so
 * neither has to tell the other, and nothing about caches is stored.
 */
import type { Attempt, Task } from '../base/state.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { fullBytes } from '../base/stored-bytes.ts';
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
  if (cold !== undefined) return cold.isCached === true;
  const count = durable.saved.size;
  let bytes = taskBytesOf(durable);
  if (!isWorthCaching(count, bytes)) return false;
  for (const message of durable.mailbox.values())
    if (message.kind === 'child') bytes -= fullBytes(message.result) + valueBytes(message.error);
  return isWorthCaching(count, bytes);
}
