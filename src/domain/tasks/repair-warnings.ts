/** What `only` and `from` keep or repeat although the operator may expect otherwise. The records do not show whether that does harm. */
import { namesAndRest } from '../../lib/name-list.ts';
import type { Discards } from '../base/events.ts';
import type { Task } from '../base/state.ts';
import { forgottenBy, latestFailureOf } from '../workflows/forgetting.ts';
import { hasEffect, isStepKind, recordKinds } from '../workflows/step-kinds.ts';
import type { DurableValue, WorkflowState } from '../workflows/workflow-state.ts';
import { blameOf, STEPS_LISTED } from './retry-advice.ts';

type Saved = WorkflowState['saved'];

export function repairWarningsOf(task: Task, discards: Discards): string[] {
  const saved = task.durable?.saved;
  if (saved === undefined || discards.fresh === true) return [];
  if (discards.only !== undefined) return warningsOfOnly(task, saved, discards.only);
  return discards.from === undefined ? [] : warningsOfFrom(task, saved, discards);
}

function warningsOfOnly(task: Task, saved: Saved, only: string): string[] {
  const later = begunAfter(saved, latestFailureOf(saved, only));
  const warnings =
    later.length === 0
      ? []
      : [`what began after the failure stays done, even if it has undone earlier steps: ${listOf(later)}`];
  const { step, isStored } = blameOf(task) ?? {};
  if (isStored === true || step === only) return warnings;
  return [
    ...warnings,
    step === undefined
      ? 'if the handler threw right after another step had failed, that failure is not stored, and that step runs again too'
      : `the failure of ${step} is not stored, so that runs again too`,
  ];
}

function warningsOfFrom(task: Task, saved: Saved, discards: Discards): string[] {
  const forgotten = forgottenBy(saved, discards);
  const kept = [...saved.values()].filter(({ name }) => !forgotten.has(name));
  const { step, isStored } = blameOf(task) ?? {};
  // The failure of a child has no record of its own kind, so it is known only if it has ended the task.
  const failure = [...saved.values()].find(
    ({ name, kind }) =>
      forgotten.has(name) &&
      (kind === recordKinds.failure || (isStored && name === step && isStepKind(kind))),
  );
  const later = begunAfter(saved, failure).filter(({ kind }) => hasEffect(kind));
  const earlier = kept.filter(({ kind }) => hasEffect(kind));
  const plain = kept.filter(({ kind }) => kind === undefined);
  const warnings: string[] = [];
  if (later.length > 0 && earlier.length > 0)
    warnings.push(
      `these steps do not run again, even if ${listOf(later)} has undone them after the failure: ${listOf(earlier)}`,
    );
  if (plain.length > 0)
    warnings.push(
      `these saved values stay, and a step that continues from one repeats nothing before it: ${listOf(plain)}; to forget one, retry from its name`,
    );
  return warnings;
}

function begunAfter(saved: Saved, failure: DurableValue | undefined): DurableValue[] {
  const order = failure?.journal?.order ?? Infinity;
  return [...saved.values()].filter(
    ({ kind, journal }) => isStepKind(kind) && (journal?.after ?? 0) >= order,
  );
}

function listOf(values: readonly DurableValue[]): string {
  const names = values.map(({ name }) => name);
  return namesAndRest(names, names.length, STEPS_LISTED);
}
