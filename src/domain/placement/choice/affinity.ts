/** The agents that a task prefers to the least loaded one: that of its siblings, or the one that has its state. */
import { runningRoleOf } from '../../base/actor-tasks.ts';
import type { AgentId, TaskId } from '../../base/ids.ts';
import { currentAttempt, type FleetState, type Task } from '../../base/state.ts';
import { versionIn } from '../../versions/versions.ts';
import { isCachedAfter, isResidentAfter } from '../../workflows/cached-values.ts';
import type { Queue } from '../order/queues.ts';
import type { FreeAgent } from './free-agent.ts';
import type { FreeSlots } from './free-slots.ts';

/** How much busier than the least loaded agent the one that has a task's saved values may be. Above this, work moves to new agents. */
const EXTRA_LOAD_MAX = 0.5;
/** After this many attempts a small resident is placed like any task. Otherwise busy instances would never reach an agent that has joined. */
const RESIDENT_ATTEMPTS = 64;

/** Actors of an instance that start and stop together go to one agent if they can. There they keep their order without waiting. */
export class Siblings {
  /** By instance: its actor that was assigned or stopped last, until that has started or ended. */
  readonly #latest = new Map<TaskId, Task>();

  note(task: Task): void {
    if (task.spec.parent === undefined || runningRoleOf(task.spec) === undefined) return;
    if (currentAttempt(task)?.end === null) this.#latest.set(task.spec.parent.id, task);
  }

  forget(instance: TaskId, actor: Task): void {
    if (this.#latest.get(instance) === actor) this.#latest.delete(instance);
  }

  agentFor({ spec }: Task): AgentId | undefined {
    const sibling = spec.parent && this.#latest.get(spec.parent.id);
    return sibling && currentAttempt(sibling)?.agent;
  }
}

/** The agent that has kept the task's saved values, if it can take the task, and the best one is neither much less busy nor of a newer version. */
export function cachingAgent(
  state: FleetState,
  slots: FreeSlots,
  queue: Queue,
  task: Task,
  best: FreeAgent,
): AgentId | undefined {
  const last = currentAttempt(task);
  if (last?.end !== 'suspended' || queue.isAlone || queue.requirement.agent !== undefined) return undefined;
  const free = slots.freeFor(last.agent, queue);
  if (free === undefined || free.load > best.load + EXTRA_LOAD_MAX) return undefined;
  const { features = [], versions } = slots.classes.of(last.agent)?.ability ?? {};
  const isResident =
    task.attempt % RESIDENT_ATTEMPTS !== 0 &&
    features.includes('residents') &&
    isResidentAfter(task, last, state.at);
  const isKept =
    state.members.get(last.agent)?.incarnation === last.incarnation &&
    (isResident || (features.includes('cache') && isCachedAfter(task, last)));
  if (!isKept) return undefined;
  const { type } = task.spec;
  const hasNewer = versionIn(slots.classes.of(best.key)?.ability.versions, type) > versionIn(versions, type);
  return hasNewer ? undefined : last.agent;
}
