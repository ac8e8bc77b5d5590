/** The open tasks that have a failing step. It is empty while all is well, so its readers may iterate over it. */
import type { Task } from '../../../domain/base/state.ts';
import { causeIdOf, codesOf } from '../../../domain/tasks/root-cause.ts';
import { failingWorkOf, type FailingWork } from '../../../domain/workflows/failing-steps.ts';
import { foldedName } from '../../../domain/workflows/step-names.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';

/** Its `step` is the folded name. */
export interface FailingRun extends FailingWork {
  readonly ordinal: number;
  /** The id that its group of failures would have. */
  readonly cause: string;
}

export class FailingStepIndex {
  /** By type, then by ordinal. */
  readonly #runs = new Map<string, Map<number, readonly FailingRun[]>>();
  /** By ordinal. */
  readonly #types = new Map<number, string>();

  /** `task` is undefined if it was dropped. */
  touch(ordinal: number, task: Task | undefined): void {
    this.#remove(ordinal);
    const steps = task === undefined ? [] : failingWorkOf(task);
    if (task === undefined || steps.length === 0) return;
    const runs = steps.map((each) => ({
      ...each,
      ordinal,
      cause: causeIdOf(task.spec.type, each.error),
      step: each.step === null ? null : foldedName(each.step),
    }));
    getOrMake(this.#runs, task.spec.type, () => new Map()).set(ordinal, runs);
    this.#types.set(ordinal, task.spec.type);
  }

  get types(): Iterable<string> {
    return this.#runs.keys();
  }

  *of(type: string): Iterable<FailingRun> {
    for (const runs of this.#runs.get(type)?.values() ?? []) yield* runs;
  }

  /** The ordinals of the tasks with this cause or error code. */
  *having(name: 'cause' | 'code', value: string): Iterable<number> {
    for (const type of this.types)
      for (const { ordinal, cause, error } of this.of(type))
        if (name === 'cause' ? cause === value : codesOf(error).includes(value)) yield ordinal;
  }

  #remove(ordinal: number): void {
    const type = this.#types.get(ordinal);
    if (type === undefined) return;
    this.#types.delete(ordinal);
    const runs = this.#runs.get(type);
    runs?.delete(ordinal);
    if (runs?.size === 0) this.#runs.delete(type);
  }
}
