/**
 * Notices that one branch of a replay decides again what the run has decided: whether a step has failed for good, and whether a message
 * has come. New work before recorded work is usually just an added step, so each check looks for a record that the new work contradicts.
 */
import { failureName, hasEffect, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { usesCheckpoints } from '../../../runtime/agent/workflows/omission.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { AddedWork } from './added-work.ts';
import type { Doubts } from './divergence.ts';
import { isClaimed, type History, type RecordedWork } from '../journal/history.ts';
import type { Operation } from '../journal/operation.ts';
import { isSkipped } from './skipped-work.ts';

export class ChangedPaths {
  /** The first added effect or vote that has ended, in this attempt or in an earlier one. */
  firstAddedEffect: Operation | undefined;
  readonly #history: History;
  readonly #added: AddedWork;
  readonly #divergence: Doubts;
  /** The added work that has run in this attempt. */
  readonly #addedEffects: Operation[] = [];

  constructor(history: History, added: AddedWork, divergence: Doubts) {
    this.#history = history;
    this.#added = added;
    this.#divergence = divergence;
  }

  /** Call when the handler begins work that the run did not have. `latest` is the record of the last delivered end. */
  beganAdded({ name, use, isUnprompted }: Operation, latest: RecordedWork | undefined): void {
    const lastTry = use === 1 ? undefined : this.#history.get(failureName(name, use - 1));
    if (lastTry !== undefined && lastTry.followers.length > 0)
      this.#divergence.doubt(
        `the run went on without step ${name}, and the replay tries it again`,
        lastTry,
        () => hasGoneOn(lastTry),
      );
    if (latest?.saved.kind !== recordKinds.failure || isUnprompted) return;
    const success = this.#history.get(latest.saved.journal?.of ?? '');
    if (success?.saved.kind === 'step')
      this.#divergence.doubt(
        `the run tried step ${success.name} again until it succeeded, and the replay goes on with ${name} after its failure`,
        success,
        () => isClaimed(success) || hasGoneOn(latest),
      );
  }

  /** Call when the handler is to get a recorded outcome that its code rules out. `what` says why. */
  expectSameReaction(name: string, what: string): void {
    const end = this.#history.get(name);
    if (end !== undefined && end.followers.length > 0)
      this.#divergence.doubt(what, end, () => hasGoneOn(end));
  }

  /** Call when added work has ended. A `receive` may be a renamed one, whose message is gone: then it must lead to the same work. */
  deliveredAdded(operation: Operation, position: number): void {
    if (hasEffect(operation.kind) || operation.kind === 'ask') this.firstAddedEffect ??= operation;
    if (hasEffect(operation.kind) && operation.state !== 'replaying') this.#addedEffects.push(operation);
    const replaced = operation.kind === 'receive' ? this.#replacedBy(operation, position) : undefined;
    if (replaced !== undefined) this.#divergence.overtook({ by: operation.name, rivals: [replaced] });
  }

  /**
   * A warning if the replay has left out a saved step, and done something else instead. That may be what a deployment intends, or what a
   * further try of the step `outer` should do, so it is not refused.
   */
  replacement(attempt: WorkflowAttempt, outer: string | undefined): string | null {
    for (const { operation, position } of this.#added.all) {
      const replaced = this.#replacedBy(operation, position)?.name;
      if (replaced === undefined) continue;
      return `the new ${operation.kind} ${operation.name} ${repetitionOf(operation, replaced)}; if it was renamed, keep the old name for tasks that have begun, as with startVersion`;
    }
    // An added step that has failed may only have kept the replay from getting further.
    const added = this.#addedEffects.find(({ hasFailed }) => !hasFailed);
    if (this.#history.unclaimed === 0 || (outer ?? added) === undefined || this.#added.hasWait) return null;
    const omitted = this.#history.entries.find((each) => !isClaimed(each) && hasEffect(each.saved.kind));
    if (omitted === undefined || usesCheckpoints(attempt)) return null;
    return outer === undefined
      ? `this replay ran the new ${added?.kind} ${added?.name}, and left out ${omitted.name}, which has run before; if that repeats or reverses an effect, guard the change with startVersion, and decide only by the results of steps and waits`
      : `step ${outer} has succeeded without ${omitted.name}, which ran in an earlier try; if that undid other steps, they were not repeated: compensate outside the step, or add the try's number to the names of inner steps`;
  }

  /** The next recorded work, if this added `receive`, `ask` or `call` may be that work under a new name. */
  #replacedBy({ behaviour: { resembles } }: Operation, position: number): RecordedWork | undefined {
    if (resembles === undefined) return undefined;
    const next = this.#history.entries.find((each) => !isClaimed(each) && each.after >= position);
    return next !== undefined && resembles(next.saved) ? next : undefined;
  }
}

function repetitionOf({ kind }: Operation, replaced: string): string {
  if (kind === 'receive') return `waits for a message like the one that ${replaced} has already taken`;
  if (kind === 'ask') return `opens a vote like the one that ${replaced} has already opened`;
  return `submits tasks like those that ${replaced} has already submitted`;
}

/** Whether the handler has gone on from this outcome as the run did. */
function hasGoneOn({ followers }: RecordedWork): boolean {
  return followers.some((each) => isClaimed(each) || isSkipped(each));
}
