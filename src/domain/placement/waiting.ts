/**
 * Tasks that wait for an agent, by what they ask for. All tasks with the same type, required capabilities and size class
 * share one queue, ordered by priority, then age: a queue that nobody can serve holds up no other. Those that must run
 * alone have queues of their own.
 * Tasks that no longer wait are skipped when they come to the top; where many were cancelled below it, they are let
 * go of together: a queue holds at most about twice as many as wait in it.
 */
import { Heap } from '../../lib/heap.ts';
import type { TaskSpec } from '../model/events.ts';
import { maxPayloadFor } from './message-size.ts';
import { mustRunAlone } from '../tasks/running-alone.ts';
import type { Attempt } from '../model/state.ts';

export interface Waiting {
  readonly spec: TaskSpec;
  readonly ordinal: number;
  readonly status: string;
  readonly attempts: readonly Pick<Attempt, 'loss' | 'startedAt'>[];
}

export interface Requirement {
  readonly type: string;
  readonly capabilities: readonly string[];
  /** The `max_payload` that the agent's server needs. Absent if any will do. */
  readonly maxPayload?: number;
}

export interface Queue<T extends Waiting = Waiting> {
  readonly signature: string;
  readonly requirement: Requirement;
  /** Its tasks must run alone. */
  readonly isAlone: boolean;
  readonly heap: Heap<T>;
  /** Cancelled since they were last let go of, at least those that it still holds. */
  cancelled: number;
}

/** Whether `a` is to be placed before `b`. */
export function goesFirst(a: Waiting, b: Waiting): boolean {
  return a.spec.priority === b.spec.priority ? a.ordinal < b.ordinal : a.spec.priority > b.spec.priority;
}

export class WaitingTasks {
  readonly #queues = new Map<string, Queue>();
  readonly #queuesAlone = new Map<string, Queue>();

  /** Tasks that it holds, those included that wait no more and have not been let go of. */
  get size(): number {
    let size = 0;
    for (const { heap } of this.#all()) size += heap.size;
    return size;
  }

  add(task: Waiting): void {
    const signature = signatureOf(task.spec);
    const isAlone = mustRunAlone(task);
    const queues = this.#queuesOf(isAlone);
    let queue = queues.get(signature);
    if (queue === undefined) {
      queue = {
        signature,
        requirement: requirementOf(task.spec),
        isAlone,
        heap: new Heap(goesFirst),
        cancelled: 0,
      };
      queues.set(signature, queue);
    }
    queue.heap.push(task);
  }

  /** It was cancelled, and may have waited. */
  cancelled(task: Waiting): void {
    const queue = this.#queuesOf(mustRunAlone(task)).get(signatureOf(task.spec));
    if (queue === undefined) return;
    queue.cancelled += 1;
    if (2 * queue.cancelled <= queue.heap.size) return;
    queue.heap.keep((each) => waits(each, queue));
    queue.cancelled = 0;
  }

  /** Queues that hold a task; empty ones are dropped on the way. */
  *queues(): Iterable<Queue> {
    for (const queue of this.#all()) {
      if (first(queue) === undefined) this.#queuesOf(queue.isAlone).delete(queue.signature);
      else yield queue;
    }
  }

  *#all(): Iterable<Queue> {
    yield* this.#queues.values();
    yield* this.#queuesAlone.values();
  }

  #queuesOf(isAlone: boolean): Map<string, Queue> {
    return isAlone ? this.#queuesAlone : this.#queues;
  }
}

/** The queue's first task that still waits. */
export function first(queue: Queue): Waiting | undefined {
  for (;;) {
    const task = queue.heap.peek();
    if (task === undefined || waits(task, queue)) return task;
    queue.heap.pop();
  }
}

/** In this queue: when its agent turns out to live, a task may run beside others again. */
function waits(task: Waiting, { isAlone }: Queue): boolean {
  return task.status === 'pending' && mustRunAlone(task) === isAlone;
}

/** What a task asks of the agent that runs it. */
export function requirementOf(spec: TaskSpec): Requirement {
  const requirement = { type: spec.type, capabilities: spec.requiredCapabilities };
  const maxPayload = maxPayloadFor(spec);
  return maxPayload === 0 ? requirement : { ...requirement, maxPayload };
}

export function signatureOf(
  spec: Pick<TaskSpec, 'type' | 'requiredCapabilities'> & Partial<TaskSpec>,
): string {
  const maxPayload = maxPayloadFor(spec);
  const type = maxPayload === 0 ? spec.type : `${spec.type}>${maxPayload}`;
  return spec.requiredCapabilities.length === 0 ? type : `${type} ${spec.requiredCapabilities.join(' ')}`;
}
