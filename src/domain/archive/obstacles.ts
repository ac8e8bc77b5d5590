/**
 * Which of the completed and cancelled runs may be archived. A request brings back what it names, but nothing does so for a timer or for
 * `apply`. So a run stays while either of them would act differently without it.
 */
import { requestsTo } from '../answers/answer-tables.ts';
import { chainOf } from '../base/ids.ts';
import { ACTOR_SUFFIX } from '../base/actor-tasks.ts';
import { attemptKey, isEnded, type FleetState, type Task } from '../base/state.ts';
import { kindOf } from '../base/task-kind.ts';
import { refusedMessagesOf } from '../workflows/kept-messages.ts';
import { largeValuesOf } from '../values/task-values.ts';
import { firstIdOf } from '../workflows/chains.ts';
import { nameKeyOf, nameRecordOf } from '../workflows/names.ts';
import { stopOf } from '../workflows/stops.ts';
import { isCold } from '../base/cold-tasks.ts';

/** `unfit`: no row can stand for the run. `needed`: other records in memory still depend on it. */
type Obstacle = 'unfit' | 'needed';

/** The size of the row is judged when it is made. */
export function obstacleToArchiving(state: FleetState, task: Task): Obstacle | null {
  if (isUnfit(state, task)) return 'unfit';
  return isNeeded(state, task) ? 'needed' : null;
}

function isUnfit(state: FleetState, task: Task): boolean {
  const { spec, durable, logs, segments = [] } = task;
  const name = nameRecordOf(state, spec);
  // A deletion must find these through another task, and the archive has no index for that.
  const isAttached =
    (durable?.successor ?? spec.failure) !== undefined ||
    (spec.parent !== undefined && spec.type.endsWith(ACTOR_SUFFIX));
  // The events of a name are spread over several of its tasks.
  const hasEvents = logs?.events !== undefined || (name?.latest === spec.id && name.series !== undefined);
  return (
    isAttached ||
    hasEvents ||
    spec.proposal !== null ||
    largeValuesOf(task).length > 0 ||
    segments.some(({ parts }) => parts.length === 0)
  );
}

function isNeeded(state: FleetState, task: Task): boolean {
  const { id, type, options: { name } = {} } = task.spec;
  return (
    task.unfinished?.needsAttention === true ||
    hasEarlierTask(state, task) ||
    state.backlogs.has(name === undefined ? firstIdOf(state, id) : nameKeyOf(type, name)) ||
    state.dueHooks.has(id) ||
    stopOf(state, id) !== undefined ||
    (requestsTo(state, id)?.size ?? 0) > 0 ||
    isNeededByParent(state, task) ||
    isNeededByCompanion(state, task) ||
    refusedMessagesOf(state, task).length > 0 ||
    hasLingeringHandler(state, task)
  );
}

/**
 * A chain is deleted whole, through any of its tasks. A large one may have been dropped from its middle, which breaks the links. The earlier
 * ones had ended before this task was submitted, and few other runs that old outlast its predecessor.
 */
function hasEarlierTask({ tasks, runs }: FleetState, { spec, durable, submittedAt }: Task): boolean {
  if (durable?.predecessor === undefined) return false;
  if (tasks.has(durable.predecessor)) return true;
  const chain = chainOf(spec.id);
  for (const id of runs) {
    if (id === spec.id || (tasks.head(id)?.endedAt ?? Infinity) > submittedAt) break;
    if (chainOf(id) === chain) return true;
  }
  return false;
}

/** A parent has a copy of its child's result. For any other unread outcome, a retry looks at the child itself. */
function isNeededByParent(state: FleetState, { spec: { parent } }: Task): boolean {
  if (parent === undefined || isCold(state, parent.id)) return false;
  const { tasks } = state;
  const { status = 'completed' } = tasks.head(parent.id) ?? {};
  if (status === 'completed' || status === 'cancelled') return false;
  const listed = tasks.peek(parent.id)?.durable?.children.get(parent.key);
  return listed !== undefined && listed.status !== 'completed';
}

/** Failure hooks and a machine's actors are dropped at their owner's `keepMs`, and a stopped actor as soon as its owner is gone. */
function isNeededByCompanion({ tasks }: FleetState, task: Task): boolean {
  if (task.hookedFailures === undefined && kindOf(task) !== 'machine') return false;
  const { id, options } = task.spec;
  return tasks
    .companionsOf(id)
    .some((each) => !isEnded(each) || (options?.keepMs ?? each.durable?.cleanup) !== undefined);
}

/** Such a handler has yet to report its output. */
export function hasLingeringHandler({ members }: FleetState, { spec, attempts }: Task): boolean {
  return attempts.some(({ agent, attempt }) => {
    const lingering = members.get(agent)?.lingering;
    return lingering !== undefined && lingering.size > 0 && lingering.has(attemptKey(spec.id, attempt));
  });
}
