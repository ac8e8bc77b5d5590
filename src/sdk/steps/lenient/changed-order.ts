/**
 * Warns when a deployment has put a task's work into an order that neither the old nor the new code has. The replay goes on, since steps
 * match by name. But a step that follows a wait is meant to act after it, and a step that precedes other work is meant to act before that.
 */
import { isRecord } from '../../../domain/base/fields.ts';
import { failureName, hasEffect, isWait } from '../../../domain/workflows/step-kinds.ts';
import { foldedName } from '../../../domain/workflows/step-names.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { History, RecordedWork } from '../journal/history.ts';
import type { Operation } from '../journal/operation.ts';

export class ChangedOrder {
  readonly #attempt: WorkflowAttempt;
  readonly #history: History;
  /** For each operation, the latest recorded wait of its branch, which may be its own record. */
  readonly #waits = new Map<Operation | null, RecordedWork>();
  /** By their names without numbers, the steps whose stored failure has led to other work. */
  readonly #failed = new Map<string, string>();
  /** Likewise, the steps that the run did not have. */
  readonly #added = new Map<string, string>();
  /** For added work, the first added effect of its branch. That may have run in an earlier attempt, before an added wait. */
  readonly #firstEffects = new Map<Operation | null, Operation>();
  /** The added work that has not ended before this attempt. */
  readonly #unfinished = new Set<Operation | null>();
  #hasWarned = false;

  constructor(attempt: WorkflowAttempt, history: History) {
    this.#attempt = attempt;
    this.#history = history;
  }

  /** Call when the handler begins an operation, in reaction to the outcome `cause`. */
  begun(operation: Operation, cause: Operation | null): void {
    if (this.#history.unclaimed === 0 || this.#hasWarned) return;
    const { kind, name, isAdded } = operation;
    const entry = this.#history.get(name) ?? this.#history.get(failureName(name, 1));
    const wait = this.#waits.get(cause);
    // The records of added work, and those of format 3, do not show where it began.
    const latest = isWait(kind) && !isAdded && entry?.saved.journal !== undefined ? entry : wait;
    if (latest !== undefined) this.#waits.set(operation, latest);
    const effect = this.#firstEffects.get(cause);
    if (entry === undefined || isAdded) {
      if (effect !== undefined || hasEffect(kind)) this.#firstEffects.set(operation, effect ?? operation);
      return;
    }
    // A step that a failure or crash has cut off has no record either. But it has led to nothing, except by freeing its place in a pool.
    if (effect?.isAdded === true && this.#unfinished.has(cause) && !this.#history.ranInSeveralBranches(name))
      this.#warn(
        `the new ${effect.kind} ${effect.name} has run although the task had already reached ${name}; if that repeats an effect or comes too late, guard it with startVersion`,
      );
    // A smaller pool begins its later items after the waits of the earlier ones.
    else if (
      wait !== undefined &&
      entry.order <= wait.after &&
      hasEffect(entry.saved.kind) &&
      !this.#history.ranInSeveralBranches(wait.name)
    )
      this.#warn(
        `${kind} ${name} now follows ${wait.name}, but has run before it, and gives the result that it had then; guard such a move with startVersion`,
      );
  }

  /** Call when the handler begins a step whose failure has this record. */
  failedBefore({ name }: Operation, record: string): void {
    if (this.#history.get(record)?.followers.length !== 0) this.#noteItem(this.#failed, name);
  }

  /** Call when the handler begins work that the run did not have. */
  added(operation: Operation): void {
    this.#unfinished.add(operation);
    if (operation.kind === 'step') this.#noteItem(this.#added, operation.name);
  }

  /** A larger pool begins further items before it learns of the failure at which the run had stopped. */
  #noteItem(items: Map<string, string>, name: string): void {
    if (this.#hasWarned) return;
    const pattern = foldedName(name);
    items.set(pattern, name);
    const [added, failed] = [this.#added.get(pattern), this.#failed.get(pattern)];
    if (added !== undefined && failed !== undefined)
      this.#warn(
        `step ${added} runs although the task had gone on without it after ${failed} failed; if a larger pool has begun it, guard that change with startVersion`,
      );
  }

  #warn(text: string): void {
    this.#hasWarned = true;
    this.#attempt.warn(text, { isAboutReplay: true });
  }
}

/** Call when a task suspends for the `open` waits, and its code no longer begins the `dormant` ones. */
export function warnOfRestartedTime(
  attempt: WorkflowAttempt,
  open: readonly Operation[],
  dormant: readonly RecordedWork[],
): void {
  const before = dormant.find(({ saved: { value } }) => isRecord(value) && 'until' in value);
  const now = open.find(
    ({ saved, wait }) => saved === undefined && wait?.until !== undefined && !wait.isDate,
  );
  if (before !== undefined && now !== undefined)
    attempt.warn(
      `the new ${now.kind} ${now.name} takes its whole time from now, although the task has already waited in ${before.name}; if it replaces that wait, guard it with startVersion`,
      { isAboutReplay: true },
    );
}
