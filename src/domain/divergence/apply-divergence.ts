/** How a task becomes diverged, and when it no longer is. The callers count the change in the task's size. */
import { present } from '../../lib/assert.ts';
import type { EventOf, LedgerEvent } from '../base/events.ts';
import type { Feature, InvariantCheck } from '../base/feature.ts';
import {
  currentAttempt,
  isEnded,
  isPresent,
  type FleetState,
  type Member,
  type Task,
} from '../base/state.ts';
import { noteDeclined } from '../versions/apply-versions.ts';
import { changeWorkflow } from '../workflows/apply-workflow.ts';
import { isDiverged, type DivergenceRecord, type WorkflowState } from '../workflows/workflow-state.ts';
import type { Decline } from '../workflows/workflows-model.ts';

type Decliners = Pick<DivergenceRecord, 'declinedBefore' | 'decliners'>;

const nobody: Decliners = { declinedBefore: 0, decliners: [] };

export function hasDeclined({ declinedBefore, decliners }: Decliners, member: Member): boolean {
  return member.joinedAt < declinedBefore || decliners.includes(member.incarnation);
}

export function handlesType({ profile }: Member, type: string): boolean {
  return profile.handles.includes(type) || profile.handles.includes('*');
}

/** Call after an event of the task's lifecycle, if the task has a `divergence`. */
export function settleDivergence(state: FleetState, task: Task, event: LedgerEvent): void {
  const durable = present(task.durable, 'state of task ', task.spec.id);
  switch (event.type) {
    case 'task.attemptLost':
    case 'task.attemptReturned':
      // A rollback stops the agents that cannot follow, some of them during an offer. Their version must not stay with the task.
      if (!isDiverged(task)) endDivergence(state, task);
      else if (!('needsVersion' in event)) noteDeclined(task);
      break;
    case 'task.retried':
      // Otherwise the time of the cleanup would run out while the task waits for an agent.
      if (durable.cleanup === undefined) endDivergence(state, task);
      else
        durable.divergence = {
          ...present(durable.divergence, 'divergence'),
          ...nobody,
          sequence: state.sequence,
        };
      break;
    default:
      if (event.type === 'task.attemptFailed' || isEnded(task)) endDivergence(state, task);
  }
}

/** A commit shows that the attempt follows the records. It may yet diverge, so the task remembers who has declined it until it ends. */
export function noteFollowed(state: FleetState, { id, commit }: EventOf<'task.saved'>): void {
  // Even a lookup in an empty map hashes the id, which nothing else in this event needs.
  if (commit === undefined || state.diverged.size === 0 || !state.diverged.has(id)) return;
  changeWorkflow(state, present(state.tasks.get(id), 'task ', id), (durable) => {
    countCleanupFromNow(state, durable);
    durable.divergence = { ...present(durable.divergence, 'divergence'), isFollowed: true };
  });
  state.diverged.delete(id);
}

/** Call when the task has suspended with this decline. */
export function diverge(state: FleetState, task: Task, decline: Decline): void {
  const { id, type } = task.spec;
  const durable = present(task.durable, 'state of task ', id);
  const { agent } = present(currentAttempt(task), 'attempt of task ', id);
  const { since = state.at, sequence = state.sequence } = durable.divergence ?? {};
  durable.divergence = { ...decline, since, sequence, agent, ...declinersAfter(state, task) };
  if (durable.states.length === 0) durable.enteredAt = since;
  state.diverged.set(id, { id, type, since });
  noteDeclined(task);
}

/** Only present processes are listed, and only those that joined no earlier than one which has yet to decline. So the list is usually empty. */
function declinersAfter({ members, at }: FleetState, task: Task): Decliners {
  const before = task.durable?.divergence ?? nobody;
  const listed = new Set([...before.decliners, currentAttempt(task)?.incarnation]);
  const recent = [...members.values()].filter(
    (each) => isPresent(each) && handlesType(each, task.spec.type) && each.joinedAt >= before.declinedBefore,
  );
  let declinedBefore = at;
  for (const { incarnation, joinedAt } of recent)
    if (!listed.has(incarnation)) declinedBefore = Math.min(declinedBefore, joinedAt);
  const decliners = recent.flatMap(({ incarnation, joinedAt }) =>
    joinedAt >= declinedBefore && listed.has(incarnation) ? incarnation : [],
  );
  // The order of the members may differ between a replica that has loaded a snapshot and one that has not.
  return { declinedBefore, decliners: decliners.sort() };
}

export function endDivergence(state: FleetState, task: Task): void {
  const durable = present(task.durable, 'state of task ', task.spec.id);
  if (state.diverged.delete(task.spec.id)) countCleanupFromNow(state, durable);
  delete durable.divergence;
}

/** A cleanup that still waits for descendants gets its start when they have ended. */
function countCleanupFromNow({ at }: FleetState, durable: WorkflowState): void {
  const { cleanup } = durable;
  if (cleanup !== undefined && cleanup.countsFrom !== null) durable.cleanup = { ...cleanup, countsFrom: at };
}

function checkTask(state: FleetState, task: Task, check: InvariantCheck): void {
  const { spec, status, durable } = task;
  const listed = state.diverged.get(spec.id);
  if (durable?.divergence === undefined && listed === undefined) return;
  const what = `task ${spec.id} (${status})`;
  const since = isDiverged(task) ? durable?.divergence?.since : undefined;
  check(listed?.since === since, `${what}: its divergence does not match the list of diverged tasks`);
  check(!isEnded(task) && status !== 'scheduled', `${what}: is still diverged`);
  if (status !== 'suspended') return;
  check(isDiverged(task), `${what}: remembers a divergence that is over`);
  check(
    task.dueAt === null && !state.waking.has(spec.id),
    `${what}: is diverged, and would wake without an offer`,
  );
}

export const divergenceFeature: Feature<'divergence'> = {
  apply: {},
  checkState: (state, check) => {
    for (const task of state.tasks.values()) checkTask(state, task, check);
    for (const id of state.diverged.keys()) check(state.tasks.has(id), `diverged task ${id} does not exist`);
  },
  checkChanges: (state, check, { tasks }) => {
    for (const id of tasks) {
      const task = state.tasks.get(id);
      if (task !== undefined) checkTask(state, task, check);
    }
  },
};
