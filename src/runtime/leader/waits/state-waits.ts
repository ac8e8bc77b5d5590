/**
 * Waits until an instance has stored certain states. They are compared with the state paths that each save reports, so the saved
 * value is neither read nor sent.
 *
 * A client calls `waitFor` when it has the receipt of its event, and by the time that the wait arrives here, the instance may have
 * entered the state and left it again. So the paths of all recent saves are remembered.
 */
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { isEnded, type FleetState, type Task } from '../../../domain/base/state.ts';
import { isInState } from '../../../domain/workflows/runs.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { Clock, Subscription } from '../../../ports.ts';
import type { StateResult } from '../../../wire/messages/waits.ts';
import { isOutcome } from '../../reads/events/public-events.ts';
import { stateOf } from '../../reads/instances/instance-records.ts';
import type { Waiter } from './waiter.ts';
import type { KeptTasks } from '../../values/kept-tasks.ts';

/** A save is remembered for at least this long, which covers one retry of a lost request. */
const RECENT_MS = 3_000;
const RESULT_BYTES = 20;

interface Wanted {
  readonly states: readonly string[];
  /** A save counts only once the instance has read the message with this number. 0 stands for none. */
  readonly message: number;
  /** Saves from this ledger sequence on count, even if they were made before the wait arrived. */
  readonly since: number;
}

interface StateWait {
  readonly wanted: Wanted;
  readonly waiter: Waiter;
}

interface Save {
  readonly sequence: number;
  readonly states: readonly string[];
  /** Numbers of the messages that left the mailbox with it. */
  readonly read: readonly number[] | undefined;
}

export class StateWaits {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #state: FleetState;
  readonly #kept: KeptTasks;
  readonly #byTask = new Map<TaskId, Set<StateWait>>();
  /** By task, oldest first. The first map replaces the second every `RECENT_MS`. */
  #saves = new Map<TaskId, Save[]>();
  #olderSaves = new Map<TaskId, Save[]>();
  #replacedAt = -Infinity;
  #size = 0;

  constructor(clock: Pick<Clock, 'now'>, state: FleetState, kept: KeptTasks) {
    this.#kept = kept;
    this.#clock = clock;
    this.#state = state;
  }

  get size(): number {
    return this.#size;
  }

  open(id: TaskId, wanted: Wanted, waiter: Waiter): Subscription {
    const wait: StateWait = { wanted, waiter };
    const task = this.#kept.exact(id);
    if (task !== undefined && (isReached(task, wanted) || this.#wasReached(task, wanted))) settle(wait, true);
    else if (task === undefined || isEnded(task)) settle(wait, false);
    else {
      getOrMake(this.#byTask, id, () => new Set()).add(wait);
      this.#size += 1;
    }
    return { close: () => this.#remove(id, wait) };
  }

  /** An applied event. */
  observe(event: LedgerEvent): void {
    if (event.type === 'task.saved') {
      const task = this.#state.tasks.get(event.id);
      if (task?.durable === undefined || stateOf(task) === undefined) return;
      this.#remember(event.id, {
        sequence: this.#state.sequence,
        states: task.durable.states,
        read: event.read,
      });
      for (const wait of this.#byTask.get(event.id) ?? [])
        if (isReached(task, wait.wanted)) this.#end(event.id, wait, true);
    } else if (this.#size > 0 && isOutcome(event))
      for (const wait of this.#byTask.get(event.id) ?? []) this.#end(event.id, wait, false);
  }

  #remember(id: TaskId, save: Save): void {
    const now = this.#clock.now();
    if (now - this.#replacedAt >= RECENT_MS) {
      [this.#saves, this.#olderSaves] = [new Map<TaskId, Save[]>(), this.#saves];
      this.#replacedAt = now;
    }
    getOrMake(this.#saves, id, () => []).push(save);
  }

  #wasReached(task: Task, wanted: Wanted): boolean {
    const { message, since } = wanted;
    if (task.durable?.mailbox.has(message) === true) return false;
    const { id } = task.spec;
    const saves = [...(this.#olderSaves.get(id) ?? []), ...(this.#saves.get(id) ?? [])];
    const reader = saves.findLastIndex(({ read }) => read?.includes(message));
    // No recent save has read the message. An open task has read it earlier, but an ended one may have passed it on.
    if (message > 0 && reader === -1 && isEnded(task)) return false;
    return saves.some(
      ({ sequence, states }, i) => i >= reader && sequence >= since && hasAll(states, wanted),
    );
  }

  #end(id: TaskId, wait: StateWait, isReached: boolean): void {
    this.#remove(id, wait);
    settle(wait, isReached);
  }

  #remove(id: TaskId, wait: StateWait): void {
    const waits = this.#byTask.get(id);
    if (waits?.delete(wait) !== true) return;
    this.#size -= 1;
    if (waits.size === 0) this.#byTask.delete(id);
  }
}

/** The client judges an ended task itself, since it also has to explain why the wait fails. */
function isReached(task: Task, wanted: Wanted): boolean {
  const { durable } = task;
  if (durable === undefined || isEnded(task) || stateOf(task) === undefined) return false;
  return !durable.mailbox.has(wanted.message) && hasAll(durable.states, wanted);
}

function hasAll(active: readonly string[], { states }: Wanted): boolean {
  return states.every((path) => isInState(active, path));
}

function settle({ waiter }: StateWait, isReached: boolean): void {
  waiter.settle({ kind: 'value', value: { isReached } satisfies StateResult, bytes: RESULT_BYTES });
}
