/**
 * Size accounting: estimates the bytes that each record takes in a snapshot. The totals in the state depend only on the records,
 * so they are equal on every replica and snapshots omit them.
 *
 * Members are not counted, since their number and profiles are bounded.
 */
import { sumOf } from '../../lib/sum.ts';
import { bytesInPage, bytesInSnapshot } from './sizes.ts';
import { gatesOf, type Attempt, type FleetState, type Remembered, type Task } from './state.ts';
import { valueBytes } from './value-bytes.ts';
import { segmentNeededBy } from './stored-value.ts';
import { submitterBytes } from './submitter.ts';

/** The mark of a patient task, and its `usedTries`, which come and go in events that do not measure the task. */
const PATIENT_BYTES = 48;
const OWN_OPTIONS_BYTES = valueBytes({ ownOptions: null });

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
  // A task is measured at every event, and these lists are often empty, so no iterator is made for them.
  if (spec.requiredCapabilities.length > 0)
    for (const each of spec.requiredCapabilities) bytes += each.length;
  if (attempts.length > 0) for (const attempt of attempts) bytes += attemptBytes(attempt);
  if (output !== undefined) bytes += outputBytes(output);
  if (spec.parent !== undefined) bytes += valueBytes(spec.parent);
  if (spec.source !== undefined) bytes += valueBytes({ source: spec.source });
  if (spec.submitter !== undefined) bytes += submitterBytes(spec.submitter);
  if (spec.failure !== undefined) bytes += valueBytes(spec.failure);
  if (spec.refused !== undefined) bytes += valueBytes({ refused: spec.refused });
  if (durable !== undefined) bytes += workflowBytes(durable);
  if (task.versions !== undefined) bytes += bytesInSnapshot.versions;
  if (task.typeApproval !== undefined) bytes += valueBytes({ typeApproval: task.typeApproval });
  if (task.ownOptions !== undefined) bytes += OWN_OPTIONS_BYTES + valueBytes(task.ownOptions);
  if (task.defaultedIn !== undefined) bytes += valueBytes({ defaultedIn: task.defaultedIn });
  if (spec.isPatient !== undefined) bytes += PATIENT_BYTES;
  if (spec.checksSnapshot === true) bytes += valueBytes({ checksSnapshot: true });
  if (task.expiredVotes !== undefined) bytes += valueBytes({ expiredVotes: task.expiredVotes });
  if (task.daemon !== undefined) bytes += valueBytes({ daemon: task.daemon });
  if (task.keySeed !== undefined) bytes += bytesInSnapshot.keySeed;
  if (task.payloadDigest !== undefined) bytes += valueBytes({ payloadDigest: task.payloadDigest });
  if (task.unfinished !== undefined) bytes += valueBytes({ unfinished: task.unfinished });
  if (task.reduced !== undefined) bytes += valueBytes({ reduced: task.reduced });
  if (task.routedBy !== undefined) bytes += valueBytes({ routedBy: task.routedBy });
  if (task.routedAt !== undefined) bytes += valueBytes({ routedAt: task.routedAt });
  if ((task.addedTags ?? task.inheritedTags) !== undefined)
    bytes += valueBytes(task.addedTags) + valueBytes(task.inheritedTags);
  if (task.logs !== undefined) bytes += logBytes(task);
  if (task.cold?.failing !== undefined) bytes += valueBytes(task.cold.failing);
  if (task.cold?.unlistedSteps !== undefined) bytes += valueBytes(task.cold.unlistedSteps);
  if (task.segments !== undefined)
    bytes += bytesInPage.part * sumOf(task.segments, ({ parts }) => parts.length);
  if ((task.cold ?? task.isSmallRun) !== undefined && isCompressible(task))
    bytes -= task.cold === undefined ? savedInPlace(task) : savedByCompression(task);
  return error === null ? bytes : bytes + valueBytes(error);
}

/**
 * Whether the task is a small ended run, or is cold and suspended, completed or cancelled. It does not ask for the status, which
 * `applyTask` sets last.
 */
export function isCompressible({ cold, error, endedAt, durable, isSmallRun }: Task): boolean {
  if (isSmallRun === true) return true;
  return cold !== undefined && error === null && (endedAt ?? durable?.wake ?? null) !== null;
}

/**
 * A small run keeps all of its texts, and saves only the structure that it shares with similar runs. This may depend on nothing that
 * changes after the run has ended, because such changes are counted by their own growth.
 */
function savedInPlace({ spec, attempts, durable }: Task): number {
  const { task, attempt, workflow, savedValue, journal, enteredAt } = bytesInSnapshot;
  let bytes = task - bytesInPage.task + spec.type.length;
  if (attempts.length > 0) bytes += attempts.length * (attempt - bytesInPage.attempt) + bytesInPage.attempt;
  if (durable === undefined || durable.saved.size === 0) return bytes;
  for (const each of durable.saved.values())
    bytes +=
      savedValue - bytesInPage.savedValue + (each.journal === undefined ? 0 : journal - bytesInPage.journal);
  return bytes + workflow + (durable.enteredAt === undefined ? 0 : enteredAt);
}

function savedByCompression({ spec, attempts, result, durable }: Task): number {
  const { task, attempt, workflow, savedValue } = bytesInSnapshot;
  const last = attempts.at(-1);
  let bytes = task - bytesInPage.task + spec.type.length;
  if (last !== undefined) bytes += attempt + last.agent.length;
  for (const stored of [spec.payload, result])
    if (segmentNeededBy(stored) !== undefined) bytes += valueBytes(stored);
  if (durable === undefined) return bytes;
  if (segmentNeededBy(durable.saved.get('machine')?.value) !== undefined) bytes += savedValue;
  if (durable.enteredAt !== undefined) bytes += bytesInSnapshot.enteredAt;
  const { wake, note, waits, states, visited } = durable;
  const shared = sumOf([wake, note, waits, states, visited], valueBytes);
  return bytes + workflow + Math.min(bytesInPage.shared, shared);
}

function attemptBytes({ agent, error, blame }: Attempt): number {
  const bytes = bytesInSnapshot.attempt + agent.length;
  return error === null && blame === undefined ? bytes : bytes + valueBytes(error) + valueBytes(blame);
}

/** For a list that has lost attempts at its start and gained some at its end. The others must be unchanged. */
export function attemptsGrowth(before: readonly Attempt[], after: readonly Attempt[]): number {
  if (before === after) return 0;
  let bytes = 0;
  let dropped = 0;
  for (; dropped < before.length && before[dropped] !== after[0]; dropped += 1)
    bytes -= attemptBytes(before[dropped] as Attempt);
  for (let i = before.length - dropped; i < after.length; i += 1) bytes += attemptBytes(after[i] as Attempt);
  return bytes;
}

export function logBytes({ logs }: Pick<Task, 'logs'>): number {
  return (
    (logs?.history?.bytes ?? 0) +
    (logs?.transitions?.bytes ?? 0) +
    (logs?.output?.bytes ?? 0) +
    (logs?.events?.bytes ?? 0)
  );
}

/** Bytes freed by dropping the task, including its approvals. */
export function bytesWithGate(state: Records, task: Task): number {
  if (task.spec.proposal === null) return taskBytes(task);
  return taskBytes(task) + sumOf(gatesOf(task), (id) => state.proposals.get(id)?.bytes ?? 0);
}

export function keyBytes(
  key: string,
  {
    digest,
    tasks,
    receipts,
    isGenerated,
    isLasting,
    movedTo,
    ended,
  }: Omit<Remembered, 'expiresAt' | 'proposal'>,
): number {
  const receiptBytes =
    (receipts?.length ?? 0) * bytesInSnapshot.receipt + (receipts?.[0]?.ticket?.length ?? 0);
  const addedBytes =
    ((isGenerated ?? isLasting) === undefined ? 0 : bytesInSnapshot.generatedKey) +
    (movedTo === undefined ? 0 : bytesInSnapshot.movedKey) +
    (ended === undefined ? 0 : bytesInSnapshot.endedKey + ended.type.length);
  return bytesInSnapshot.key + key.length + digest.length + valueBytes(tasks) + receiptBytes + addedBytes;
}

type Workflow = NonNullable<Task['durable']>;

export function workflowBytes(durable: Workflow): number {
  return workflowGrowth(unmeasured, durable);
}

/** What a workflow's size depends on. The fields are replaced and never changed in place, so one that is the same needs no measuring. */
type WorkflowMeasure = { readonly counted: number } & {
  readonly [
    Field in
      | 'wake'
      | 'note'
      | 'waits'
      | 'states'
      | 'visited'
      | 'cleanup'
      | 'predecessor'
      | 'successor'
      | 'divergence'
  ]?: unknown;
};

const unmeasured: WorkflowMeasure = { counted: 0 };

/** Take it before a change, for `workflowGrowth`. */
export function measureWorkflow(durable: Workflow | undefined): WorkflowMeasure {
  if (durable === undefined) return unmeasured;
  const { wake, note, waits, states, visited, cleanup, predecessor, successor, divergence } = durable;
  return {
    counted: countedBytes(durable),
    wake,
    note,
    waits,
    states,
    visited,
    cleanup,
    predecessor,
    successor,
    divergence,
  };
}

export function workflowGrowth(before: WorkflowMeasure, durable: Workflow): number {
  return (
    countedBytes(durable) -
    before.counted +
    growthOf(before.wake, durable.wake) +
    growthOf(before.note, durable.note) +
    growthOf(before.waits, durable.waits) +
    growthOf(before.states, durable.states) +
    growthOf(before.visited, durable.visited) +
    rareGrowth(before, durable)
  );
}

/** Few workflows have any of these fields, and every event of a workflow measures it. */
function rareGrowth(before: WorkflowMeasure, after: Workflow): number {
  const { cleanup, predecessor, successor, divergence } = after;
  if (
    cleanup === before.cleanup &&
    predecessor === before.predecessor &&
    successor === before.successor &&
    divergence === before.divergence
  )
    return 0;
  return (
    growthOf(before.cleanup, cleanup) +
    growthOf(before.predecessor, predecessor) +
    growthOf(before.successor, successor) +
    growthOf(before.divergence, divergence)
  );
}

function countedBytes(durable: Workflow): number {
  const fixed = bytesInSnapshot.workflow + (durable.enteredAt === undefined ? 0 : bytesInSnapshot.enteredAt);
  const counts = durable.effectCounts === undefined ? 0 : valueBytes(durable.effectCounts);
  const sender = durable.lastSender === undefined ? 0 : valueBytes({ lastSender: durable.lastSender });
  const { stateLeads, index } = durable;
  const columns = (stateLeads ?? index) === undefined ? 0 : valueBytes(stateLeads) + valueBytes(index);
  return (
    fixed +
    columns +
    counts +
    sender +
    durable.savedBytes -
    durable.movedBytes +
    durable.sentBytes +
    durable.otherBytes
  );
}

function growthOf(before: unknown, after: unknown): number {
  return before === after ? 0 : valueBytes(after) - valueBytes(before);
}

export function outputBytes(records: NonNullable<Task['output']>): number {
  const { outputRecord, unsavedTry } = bytesInSnapshot;
  return sumOf(
    records,
    ({ agent, log, unsaved = [] }) =>
      outputRecord + agent.length + valueBytes(log) + unsavedTry * unsaved.length,
  );
}
