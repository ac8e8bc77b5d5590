/**
 * Size accounting: estimates the bytes that each record takes in a snapshot. The totals in the state depend only on the records,
 * so they are equal on every replica and snapshots omit them.
 *
 * Members are not counted, since their number and profiles are bounded.
 */
import type { FleetState, Remembered, Task } from './state.ts';
import { valueBytes } from './value-bytes.ts';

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
  if (durable !== undefined) bytes += workflowBytes(durable);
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

/** Fixed overhead in a snapshot. */
const WORKFLOW_BYTES = 40;
export function workflowBytes(durable: NonNullable<Task['durable']>): number {
  const { savedBytes, sentBytes, otherBytes, wake, note, states, cleanup, predecessor, successor } = durable;
  const lifetime = valueBytes(cleanup) + valueBytes(predecessor) + valueBytes(successor);
  const standing = valueBytes(wake) + valueBytes(note) + valueBytes(states);
  return WORKFLOW_BYTES + savedBytes + sentBytes + otherBytes + standing + lifetime;
}

/** Upper bound of the size of one of them. */
export const UNSAVED_TRY_BYTES = 9;

const OUTPUT_RECORD_BYTES = 20;

export function outputBytes(records: NonNullable<Task['output']>): number {
  return records.reduce(
    (sum, { agent, log, unsaved = [] }) =>
      sum + OUTPUT_RECORD_BYTES + agent.length + valueBytes(log) + UNSAVED_TRY_BYTES * unsaved.length,
    0,
  );
}
