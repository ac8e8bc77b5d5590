/**
 * Copies of a fleet's state that share ended tasks and decided proposals. Most retained tasks have ended, so a copy costs a
 * hundredth as much as a snapshot, and several states of one ledger take little more memory than one.
 *
 * Shared tasks are copy-on-write: `applyShared` copies one before an event changes it.
 */
import { charts } from '../../../../actors/table.ts';
import { applyEntry } from '../../../domain/fleet/apply.ts';
import { copyFeatureState } from '../../../domain/fleet/models.ts';
import type { Entry, LedgerEvent } from '../../../domain/base/events.ts';
import { IdMap, IdSet } from '../../../domain/base/id-map.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { isEnded, partsOfKey, type FleetState, type Member, type Task } from '../../../domain/base/state.ts';
import { copyOfWorkflow } from '../../../domain/workflows/workflow-state.ts';
import { tasksMovedBy } from '../../../domain/cold/cold-feature.ts';
import { CompressedTask } from '../../../domain/base/task-store.ts';
import { TaskTable } from '../../../domain/fleet/task-table.ts';

/** The fields whose values `apply` replaces and never changes in place. Any other field without a copy does not compile. */
type ImmutableField =
  | {
      [K in keyof FleetState]: FleetState[K] extends string | number | boolean | null ? K : never;
    }[keyof FleetState]
  | 'leader'
  | 'previousLeader'
  | 'lastElection'
  | 'terms';

/** Either the copy or the original can then be advanced with `applyShared` without affecting the other. */
export function copyOf(state: FleetState): FleetState {
  const tasks = new TaskTable(
    state.tasks
      .heads()
      .map((task) => (task instanceof CompressedTask || isShared(task) ? task : copyOfTask(task))),
  );
  const copies: Omit<FleetState, ImmutableField> = {
    ...copyFeatureState(state),
    members: mapped(state.members, copyOfMember),
    unlisted: mapped(state.unlisted, copyOfMember),
    removed: new Map(state.removed),
    tasks,
    requests: new Map(state.requests),
    keys: new Map(state.keys),
    keysByWork: new IdMap(state.keysByWork),
    keysByRecipient: mapped(state.keysByRecipient, (keys) => new Map(keys)),
    keysByType: mapped(state.keysByType, ({ keys, bytes }) => ({ keys: new Set(keys), bytes })),
    openRuns: mapped(state.openRuns, (ids) => new Set(ids)),
    peopleVotes: { ...state.peopleVotes },
    ended: new IdSet(state.ended),
    failed: new IdSet(state.failed),
    runs: new IdSet(state.runs),
    failedRuns: new IdSet(state.failedRuns),
    counts: structuredClone(state.counts),
    bytes: { ...state.bytes },
  };
  return { ...state, ...copies };
}

/** Like `applyEntry`, for a state that shares tasks with a copy. */
export function applyShared(state: FleetState, entry: Entry, sequence: number): void {
  for (const event of entry.events) for (const id of revivedBy(state, event)) own(state, id);
  applyEntry(state, entry, sequence, charts);
}

/** The tasks that this event may change even though they have ended. */
function revivedBy({ tasks }: FleetState, event: LedgerEvent): readonly TaskId[] {
  const { type } = event;
  if (type === 'values.lost') return tasks.uncompressed().map(({ spec }) => spec.id);
  if (
    type === 'task.retried' ||
    type === 'task.dismissed' ||
    type === 'task.lowered' ||
    type === 'task.callDropped' ||
    type === 'task.messaged' ||
    type === 'attempt.wrote'
  )
    return [event.id];
  if (type !== 'member.joined' || event.survived === undefined) return tasksMovedBy(event);
  return event.survived.map((key) => partsOfKey(key).id);
}

function own({ tasks }: FleetState, id: TaskId): void {
  const task = tasks.get(id);
  if (task !== undefined && isEnded(task)) tasks.set(id, copyOfTask(task));
}

/** The outcomes of a failed task's children still change its durable state, and no event names it. */
function isShared(task: Task): boolean {
  return isEnded(task) && (task.durable === undefined || task.status !== 'failed');
}

function copyOfTask(task: Task): Task {
  const copy = { ...task, attempts: task.attempts.map((attempt) => ({ ...attempt })) };
  if (task.durable !== undefined) copy.durable = copyOfWorkflow(task.durable);
  return copy;
}

function copyOfMember(member: Member): Member {
  const { held, lingering, lost } = member;
  return { ...member, held: new Set(held), lingering: new Set(lingering), lost: new Set(lost) };
}

function mapped<K, V>(map: ReadonlyMap<K, V>, copy: (value: V) => V): Map<K, V> {
  return new Map(Array.from(map, ([key, value]) => [key, copy(value)]));
}
