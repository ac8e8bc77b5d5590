/**
 * Keeps the promises and callbacks of one instance in XState's order, also across agents. An assignment is held back until the earlier
 * actors that have an agent have started, and the earlier callbacks that were stopped have run their cleanup. A promise also waits for the promises that it follows, and holds back nothing meanwhile. An actor that waits for
 * a limit, a pause or a capable agent holds back nothing, and none is held back for longer than `ACTOR_WAIT_MS`.
 */
import { ACTOR_WAIT_MS, runningRoleOf } from '../../../domain/base/actor-tasks.ts';
import type { AgentId, TaskId } from '../../../domain/base/ids.ts';
import { currentAttempt, type FleetState, type Task } from '../../../domain/base/state.ts';
import { followsOpenPromise } from '../../../domain/workflows/following-promises.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import { largeIn } from '../../../wire/encoding/json-text.ts';
import type { Outbox } from './work-items.ts';

export class ActorOrder {
  /** The agents for which an assignment has been held back since this set was last cleared. */
  readonly waiting = new Set<AgentId>();
  readonly #state: FleetState;
  /** By instance: the actors that may still be starting or stopping. */
  readonly #byInstance = new Map<TaskId, Set<Task>>();

  constructor(state: FleetState) {
    this.#state = state;
  }

  /** Call when the assignment of a task, or the start of its cleanup, is committed. */
  note(id: TaskId): void {
    const task = this.#state.tasks.peek(id);
    if (task?.spec.parent === undefined || runningRoleOf(task.spec) === undefined) return;
    getOrMake(this.#byInstance, task.spec.parent.id, () => new Set()).add(task);
  }

  /** Forgets the actors that have started or stopped. Call it after each entry. */
  prune(): void {
    for (const [instance, actors] of this.#byInstance) {
      for (const task of actors) if (task.status !== 'assigned' && !owesCleanup(task)) actors.delete(task);
      if (actors.size === 0) this.#byInstance.delete(instance);
    }
  }

  /** Returns the test of whether a task may be the next in one message to this agent. A task that passes must go into that message. */
  turnsIn(agent: AgentId, box: Outbox, now: number): (id: TaskId) => boolean {
    if (this.#byInstance.size === 0) return () => true;
    // An agent starts its attempts in the order of their arrival, unless it must first fetch a payload.
    const startsOnArrival = (task: Task): boolean =>
      currentAttempt(task)?.agent === agent && largeIn(task.spec.payload) === undefined && !owesCleanup(task);
    const isAwaited = (task: Task): boolean =>
      owesCleanup(task) ||
      (task.status === 'assigned' &&
        !followsOpenPromise(this.#state, task) &&
        (box.assign.has(task.spec.id) || !startsOnArrival(task)));
    const queues = new Map<TaskId, Task[]>();
    return (id) => {
      const task = this.#state.tasks.get(id);
      if (task?.spec.parent === undefined || runningRoleOf(task.spec) === undefined) return true;
      const instance = task.spec.parent.id;
      const queue = getOrMake(queues, instance, () =>
        [...(this.#byInstance.get(instance) ?? [])].filter(isAwaited).sort((a, b) => a.ordinal - b.ordinal),
      );
      const [first = task] = queue;
      if (first === task && startsOnArrival(task)) queue.shift();
      const waitedMs = now - (currentAttempt(task)?.assignedAt ?? 0);
      const hasTurn = first.ordinal >= task.ordinal && !followsOpenPromise(this.#state, task);
      if (hasTurn || waitedMs >= ACTOR_WAIT_MS) return true;
      this.waiting.add(agent);
      return false;
    };
  }
}

/** Whether it is a callback that was stopped, and that an agent still has. */
function owesCleanup(task: Task): boolean {
  const { spec, durable } = task;
  return (
    runningRoleOf(spec) === 'listener' && durable?.cleanup !== undefined && currentAttempt(task)?.end === null
  );
}
