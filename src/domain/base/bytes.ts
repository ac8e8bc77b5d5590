/**
 * Size accounting: estimates the bytes that each record takes in a snapshot. The totals in the state depend only on the records,
 * so they are equal on every replica and snapshots omit them.
 *
 * Members are not counted, since their number and profiles are bounded.
 */
import { sumOf } from '../../lib/sum.ts';
import { bytesInPage, bytesInSnapshot } from './sizes.ts';
import type { FleetState, Remembered, Task } from './state.ts';
import { isMoved, valueBytes } from './value-bytes.ts';

export { valueBytes };

/** The state from which the byte totals are derived. */
export type Records = Omit<FleetState, 'bytes'>;

/** Bytes of the task's payload, stored options and result. */
export function valuesIn({ spec, result }: Pick<Task, 'spec' | 'result'>): number {
  return valueBytes(spec.payload) + valueBytes(spec.options) + valueBytes(result);
}

export function taskBytes(task: Task): number {
  const { spec, valueBytes: values, attempts, error, output, durable } = task;
  let bytes = bytesInSnapshot.task + values + spec.type.length + (spec.target?.length ?? 0);
  for (const each of spec.requiredCapabilities) bytes += each.length;
  bytes += attempts.length * bytesInSnapshot.attempt;
  // This runs twice for every event of a task, and an instance has many attempts, nearly all without an error.
  for (const attempt of attempts) {
    bytes += attempt.agent.length;
    if (attempt.error !== null) bytes += valueBytes(attempt.error);
    if (attempt.blame !== undefined) bytes += valueBytes(attempt.blame);
  }
  if (output !== undefined) bytes += outputBytes(output);
  if (spec.parent !== undefined) bytes += valueBytes(spec.parent);
  if (durable !== undefined) bytes += workflowBytes(durable);
  if (task.versions !== undefined) bytes += bytesInSnapshot.versions;
  if (task.logs !== undefined) bytes += logBytes(task);
  if (task.segments !== undefined)
    bytes += bytesInPage.part * sumOf(task.segments, ({ parts }) => parts.length);
  if (isResting(task)) bytes -= savedByPacking(task);
  return bytes + valueBytes(error);
}

/** Whether the task is cold, and suspended, completed or cancelled. It does not ask for the status, which `applyTask` sets last. */
export function isResting({ cold, error, endedAt, durable }: Task): boolean {
  return cold !== undefined && error === null && (endedAt ?? durable?.wake ?? null) !== null;
}

function savedByPacking({ spec, attempts, result, durable }: Task): number {
  const { task, attempt, workflow, savedValue } = bytesInSnapshot;
  const last = attempts.at(-1);
  let bytes = task - bytesInPage.task + spec.type.length;
  if (last !== undefined) bytes += attempt + last.agent.length;
  for (const stored of [spec.payload, result]) if (isMoved(stored)) bytes += valueBytes(stored);
  if (durable === undefined) return bytes;
  if (isMoved(durable.saved.get('machine')?.value)) bytes += savedValue;
  return (
    bytes +
    workflow +
    Math.min(
      bytesInPage.shared,
      valueBytes(durable.wake) + valueBytes(durable.states) + valueBytes(durable.visited),
    )
  );
}

export function logBytes({ logs }: Pick<Task, 'logs'>): number {
  return (logs?.history?.bytes ?? 0) + (logs?.output?.bytes ?? 0);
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
  const receiptBytes = (receipts?.length ?? 0) * bytesInSnapshot.receipt;
  return bytesInSnapshot.key + key.length + digest.length + valueBytes(tasks) + receiptBytes;
}

export function workflowBytes(durable: NonNullable<Task['durable']>): number {
  const {
    savedBytes,
    movedBytes,
    sentBytes,
    otherBytes,
    wake,
    note,
    states,
    cleanup,
    predecessor,
    successor,
  } = durable;
  const lifetime = valueBytes(cleanup) + valueBytes(predecessor) + valueBytes(successor);
  const standing = valueBytes(wake) + valueBytes(note) + valueBytes(states) + valueBytes(durable.visited);
  const fixed = bytesInSnapshot.workflow + (durable.enteredAt === undefined ? 0 : bytesInSnapshot.enteredAt);
  return fixed + savedBytes - movedBytes + sentBytes + otherBytes + standing + lifetime;
}

export function outputBytes(records: NonNullable<Task['output']>): number {
  const { outputRecord, unsavedTry } = bytesInSnapshot;
  return sumOf(
    records,
    ({ agent, log, unsaved = [] }) =>
      outputRecord + agent.length + valueBytes(log) + unsavedTry * unsaved.length,
  );
}
