/**
 * Size accounting: estimates the bytes that each record takes in a snapshot. The totals in the state depend only on the records,
 * so they are equal on every replica and snapshots omit them.
 *
 * Members are not counted, since their number and profiles are bounded.
 */
import { present } from '../../lib/assert.ts';
import type { FleetState, KeptBytes, Remembered, Task } from './state.ts';
import { valueBytes } from './value-bytes.ts';
import { bytesOfWindows } from '../limits/window.ts';
import { chartBytes } from '../statecharts/statecharts-model.ts';
import { outputBytes } from '../output/records.ts';
import { durableBytes } from '../workflows/workflow-state.ts';

export { valueBytes };

/** The state from which the byte totals are derived. */
export type Records = Omit<FleetState, 'bytes'>;

/** Fixed overhead per record: ids, times, numbers and its place in a retention queue. */
const TASK_BYTES = 160;
const ATTEMPT_BYTES = 110;
const VERSIONS_BYTES = 50;
const KEY_BYTES = 20;
const RECEIPT_BYTES = 35;

/** Bytes of the task's payload, stored options and result. */
export function valuesIn({ spec, result }: Pick<Task, 'spec' | 'result'>): number {
  return valueBytes(spec.payload) + valueBytes(spec.options) + valueBytes(result);
}

export function taskBytes(task: Task): number {
  const { spec, valueBytes: values, attempts, error, output, durable } = task;
  let bytes = TASK_BYTES + values + spec.type.length + (spec.target?.length ?? 0);
  for (const each of spec.requiredCapabilities) bytes += each.length;
  for (const { agent, error: thrown, blame } of attempts)
    bytes +=
      ATTEMPT_BYTES + agent.length + errorBytes(thrown) + (blame === undefined ? 0 : valueBytes(blame));
  if (output !== undefined) bytes += outputBytes(output);
  if (spec.parent !== undefined) bytes += valueBytes(spec.parent);
  if (durable !== undefined) bytes += durableBytes(durable);
  if (task.versions !== undefined) bytes += VERSIONS_BYTES;
  return bytes + errorBytes(error);
}

function errorBytes(error: Task['error']): number {
  return error === null ? 0 : valueBytes(error);
}

/** Bytes freed by dropping the task, including its approval proposal. */
export function bytesWithGate(state: Records, task: Task): number {
  const gate = task.spec.proposal === null ? undefined : state.proposals.get(task.spec.proposal);
  return taskBytes(task) + (gate?.bytes ?? 0);
}

export function keyBytes(
  key: string,
  { digest, tasks, receipts }: Pick<Remembered, 'digest' | 'tasks' | 'receipts'>,
): number {
  return KEY_BYTES + key.length + digest.length + valueBytes(tasks) + (receipts?.length ?? 0) * RECEIPT_BYTES;
}

/** Recomputes the byte totals from the records. `state.bytes` must equal the result. */
export function measured(state: Records): KeptBytes {
  const bytes = { kept: 0, ended: 0, failed: 0, decided: 0 };
  for (const task of state.tasks.values()) bytes.kept += taskBytes(task);
  for (const proposal of state.proposals.values()) bytes.kept += proposal.bytes;
  for (const { windows } of state.limits.values()) bytes.kept += bytesOfWindows(windows);
  for (const record of state.statecharts.values()) bytes.kept += chartBytes(record);
  for (const store of [state.requests, state.keys])
    for (const [key, remembered] of store) bytes.kept += keyBytes(key, remembered);
  for (const id of state.failed) bytes.failed += bytesWithGate(state, present(state.tasks.get(id), id));
  bytes.ended = bytes.failed;
  for (const id of state.ended) bytes.ended += bytesWithGate(state, present(state.tasks.get(id), id));
  for (const id of state.decided) bytes.decided += present(state.proposals.get(id), id).bytes;
  return bytes;
}
