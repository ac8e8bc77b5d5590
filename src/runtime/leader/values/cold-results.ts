/**
 * Reads the result of a cold task for another task that awaits it. A report must not wait for the value stream, since the agent's other
 * reports are behind it. So the decision refuses it for the time being, and its repeat finds the result here.
 */
import { textIn, isStub } from '../../../domain/base/stored-value.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import type { TaskChanges } from '../../../domain/reports/changes.ts';
import { otherTaskAt, type ReadResult } from '../../../domain/reports/other-tasks.ts';
import type { ValuesLeader } from './stream-keeper.ts';

/** Results that are being read, or that no repeat has taken yet. */
const READS_MAX = 256;
/** After this long, a result makes way for others. */
const KEPT_MS = 60_000;

interface Reading {
  /** Monotonic time. */
  readonly since: number;
  read?: ReadResult;
}

export class ColdResults {
  readonly #leader: ValuesLeader;
  readonly #readings = new Map<TaskId, Reading>();

  constructor(leader: ValuesLeader) {
    this.#leader = leader;
  }

  /** Returns the changes with the result that they await, if that is in a segment and has been read. */
  addTo(changes: TaskChanges): TaskChanges {
    const { awaits } = changes;
    if (awaits === undefined) return changes;
    const task = otherTaskAt(this.#leader.state, awaits.to);
    if (task === undefined || !isStub(task.result)) return changes;
    const { id } = task.spec;
    if (!this.#readings.has(id)) this.#begin(id);
    const read = this.#readings.get(id)?.read;
    if (read !== undefined) this.#readings.delete(id);
    return { ...changes, awaits: { ...awaits, read } };
  }

  #begin(id: TaskId): void {
    const { state, queries, options } = this.#leader;
    const reading: Reading = { since: options.clock.now() };
    for (const [each, { since }] of this.#readings)
      if (since + KEPT_MS < reading.since) this.#readings.delete(each);
    if (this.#readings.size >= READS_MAX) return;
    this.#readings.set(id, reading);
    queries.cold.complete(
      () => {
        const task = state.tasks.get(id);
        return task && textIn(queries.cold.whole(task).result);
      },
      (outcome) => {
        if ('problem' in outcome) reading.read = { id, ...outcome };
        else if (outcome.value === undefined) this.#readings.delete(id);
        else reading.read = { id, value: outcome.value };
      },
    );
  }
}
