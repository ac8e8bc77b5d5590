/**
 * Warns when a workflow without `cleanupMs` is cancelled or expires after it has finished some work. Its handler does not run again, so a
 * refund in its `catch` is skipped. Each type gets one warning in a term, and the fleet's health does not change.
 */
import type { EventOf } from '../../../domain/base/events.ts';
import type { FleetState, Task } from '../../../domain/base/state.ts';
import { kindOf } from '../../../domain/base/task-kind.ts';
import { EXPIRED } from '../../../domain/tasks/expiry.ts';
import { NO_CLEANUP_RECORD } from '../../../domain/workflows/step-kinds.ts';
import type { DurableValue } from '../../../domain/workflows/workflow-state.ts';
import type { Log } from '../../messaging/log.ts';
import type { ColdReader } from '../../values/cold-reader.ts';

/** Types may be computed, so only this many are remembered and warned of. */
const TYPES_MAX = 1_000;
/** The steps of a cold task are in the value stream. A bulk cancellation must not read them all, so only this many of a type are read. */
const COLD_READS_MAX = 10;

export class SkippedCleanups {
  readonly #state: FleetState;
  readonly #cold: ColdReader;
  readonly #log: Log;
  /** By type: how many of its cold tasks were read, or `settled` if it has had its warning or needs none. */
  readonly #types = new Map<string, number | 'settled'>();

  constructor(state: FleetState, cold: ColdReader, log: Log) {
    this.#state = state;
    this.#cold = cold;
    this.#log = log;
  }

  /** Call after the event has been committed. */
  observe(event: EventOf<'task.cancelled' | 'task.failed'>): void {
    if (event.type === 'task.failed' && event.error.code !== EXPIRED) return;
    const task = this.#state.tasks.get(event.id);
    if (task === undefined || !lacksCleanup(task)) return;
    const { type } = task.spec;
    const end = event.type === 'task.failed' ? 'expired' : 'was cancelled';
    const reads = this.#types.get(type) ?? (this.#types.size < TYPES_MAX ? 0 : 'settled');
    if (reads === 'settled') return;
    if (task.cold === undefined) return this.#examine(task, end);
    if (reads >= COLD_READS_MAX) return;
    this.#types.set(type, reads + 1);
    this.#cold.complete(
      () => this.#cold.whole(this.#state.tasks.get(event.id) ?? task),
      (read) => {
        if ('value' in read) this.#examine(read.value, end);
      },
    );
  }

  #examine({ spec: { id, type }, durable }: Task, end: string): void {
    if (durable === undefined || this.#types.get(type) === 'settled') return;
    const finished = [...durable.saved.values()].find(isFinishedWork);
    if (finished === undefined) return;
    this.#types.set(type, 'settled');
    if (durable.saved.has(NO_CLEANUP_RECORD)) return;
    this.#log.warn(
      { task: id, type },
      `a run of ${type} ${end} after ${finished.kind} ${finished.name}, and had no cleanupMs, so no step in its catch or finally runs; ` +
        'give the type cleanupMs (in Python, cleanup), or set cleanup to false if it has nothing to undo',
    );
  }
}

/** Only a type of workflows can have the option. An actor is taken for a workflow until it has stored a state, but has begun a call by then. */
function lacksCleanup(task: Task): boolean {
  const { spec, durable } = task;
  return (
    kindOf(task) === 'workflow' &&
    (durable?.cleanupMs ?? durable?.call ?? spec.failure ?? spec.source ?? spec.parent?.actor) === undefined
  );
}

/** A step has a record of another kind until it has a result. A wait for the work of other tasks gets its order when it ends. */
function isFinishedWork({ kind, journal }: DurableValue): boolean {
  return kind === 'step' || ((kind === 'call' || kind === 'request') && journal?.order !== undefined);
}
