/** What `only`, `from` and `fresh` keep or repeat although the operator may expect otherwise. The records do not show whether that does harm. */
import { namesAndRest } from '../../lib/name-list.ts';
import type { Discards } from '../base/events.ts';
import type { Task } from '../base/state.ts';
import { forgottenBy, latestFailureOf } from '../workflows/forgetting.ts';
import { isOpenWait } from '../workflows/rival-waits.ts';
import { hasEffect, isStepKind, recordKinds } from '../workflows/step-kinds.ts';
import type { DurableValue, WorkflowState } from '../workflows/workflow-state.ts';
import { blameOf, STEPS_LISTED } from './retry-advice.ts';
import { FRESH_KEYS_WARNING } from './undo-repairs.ts';

type Saved = WorkflowState['saved'];

export function repairWarningsOf(task: Task, discards: Discards): string[] {
  const saved = task.durable?.saved;
  if (saved === undefined) return [];
  if (discards.fresh === true) {
    const hasUndone = [...saved.values()].some(({ journal }) => journal?.undo === 'undoes');
    return [...(hasUndone ? [FRESH_KEYS_WARNING] : []), ...warningsOfRepeated(task, [...saved.values()])];
  }
  if (discards.only !== undefined) return warningsOfOnly(task, saved, discards.only);
  return discards.from === undefined ? [] : warningsOfFrom(task, saved, discards);
}

function warningsOfRepeated(task: Task, forgotten: readonly DurableValue[]): string[] {
  return [...warningsOfMessages(task, forgotten), ...warningsOfRequests(task, forgotten)];
}

/** Nothing withdraws a request. One whose answer the task has not read looks undone, but may have taken effect, or may still. */
function warningsOfRequests({ durable }: Task, forgotten: readonly DurableValue[]): string[] {
  const sent = forgotten.filter(({ name, kind }) => {
    const listed = kind === 'request' ? durable?.children.get(name) : undefined;
    const end = durable?.mailbox.get(listed?.message ?? 0);
    const answer = end?.kind === 'child' ? end.answer : undefined;
    return listed?.status === 'open' || answer === 'failed' || answer === 'replied';
  });
  return sent.length === 0
    ? []
    : [
        `these requests have reached their recipients, and take effect twice if they are sent again: ${listOf(sent)}; a retry that does not forget them sends none`,
      ];
}

/** A message may stand for a payment that the run has refunded. A step would charge again, but the message is simply read again. */
function warningsOfMessages(task: Task, forgotten: readonly DurableValue[]): string[] {
  const { step, isStored = false } = blameOf(task) ?? {};
  // The failure of a `call` or request is in the record of that wait. The record of a step's tries has no order.
  const order = forgotten
    .filter(({ name, kind }) => kind === recordKinds.failure || (isStored && name === step))
    .reduce((first, { journal }) => Math.min(first, journal?.order ?? Infinity), Infinity);
  const read = forgotten.filter(({ journal }) => journal?.message !== undefined && journal.after < order);
  const later = forgotten.filter(({ kind, journal }) => hasEffect(kind) && (journal?.after ?? 0) >= order);
  return read.length === 0 || later.length === 0
    ? []
    : [
        `these waits get their messages again, even if the steps after a failure (${listOf(later)}) have undone what those stood for: ${listOf(read)}`,
      ];
}

function warningsOfOnly(task: Task, saved: Saved, only: string): string[] {
  const order = latestFailureOf(saved, only)?.journal?.order ?? Infinity;
  const later = [...saved.values()].filter(
    ({ kind, journal }) => isStepKind(kind) && (journal?.after ?? 0) >= order,
  );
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
  // A handler may decide to compensate for any reason, such as a result or a timeout, so any later step may have done that.
  const later = [...saved.values()].filter(
    ({ name, kind, journal }) =>
      forgotten.has(name) && hasEffect(kind) && name !== discards.from && journal?.of !== discards.from,
  );
  const earlier = kept.filter(({ kind }) => hasEffect(kind));
  const plain = kept.filter(({ kind }) => kind === undefined);
  // The end of a vote is recorded only with the next step's, so its decision may have come long ago.
  const votes = kept.filter((value) => value.kind === 'ask' && isOpenWait(value));
  const repeated = [...saved.values()].filter(({ name }) => forgotten.has(name));
  const warnings = warningsOfRepeated(task, repeated);
  if (votes.length > 0)
    warnings.push(
      `these votes began before ${discards.from} ended, so they are not repeated, and keep any decision that has come: ${listOf(votes)}; to forget one, retry from its name`,
    );
  if (later.length > 0 && earlier.length > 0)
    warnings.push(
      `these steps do not run again, even if later ones (${listOf(later)}) have undone them: ${listOf(earlier)}`,
    );
  if (plain.length > 0)
    warnings.push(
      `these saved values stay, and a step that continues from one repeats nothing before it: ${listOf(plain)}; to forget one, retry from its name`,
    );
  return warnings;
}

function listOf(values: readonly DurableValue[]): string {
  const names = values.map(({ name }) => name);
  return namesAndRest(names, names.length, STEPS_LISTED);
}
