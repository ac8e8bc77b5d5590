/** Warns of work that is given up when the handler returns or throws, although in plain code it would go on, and of work that outlasts a return. */
import { hasEffect, stepKinds } from '../../../domain/workflows/step-kinds.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import type { Operation, StepTry } from '../journal/operation.ts';

const NAMED_MAX = 5;

/** `deliveries` is the number of outcomes that the handler has got. Work cannot have lost a race if none was delivered since it began. */
export function warningOfUnawaited(losers: readonly Operation[], deliveries: number): string | null {
  const slips = losers.filter((each) => each.deliveries === deliveries);
  if (slips.length === 0) return null;
  return (
    `the handler returned without waiting for ${listOf(slips)}, so that work and what follows it is given up; ` +
    'await it, for example with Promise.all and map instead of forEach'
  );
}

/** `finishing` is the work that goes on after the handler has returned. A `catch` or `finally` suggests that it was meant to hold up nothing. */
export function warningOfBackgroundWork(finishing: readonly Operation[]): string | null {
  const caught = finishing.filter(
    ({ kind, isObserved }) => isObserved && stepKinds[kind].atReturn !== 'finished',
  );
  if (caught.length === 0) return null;
  return (
    `the handler has returned, but its result waits for ${listOf(caught)}, which nothing awaits; ` +
    'await that work, stop it with a signal before the return, or use start for a task that should go on alone'
  );
}

/** Call when the function of a step has returned. Once its result is saved, no replay comes back to the inner steps that are still open. */
export function warningOfOpenInnerSteps({ step, inner }: StepTry): string | null {
  // One that is awaited may have lost a race.
  const open = inner.filter(({ isOpen, awaits }) => isOpen && awaits === 0);
  if (open.length === 0) return null;
  return `step ${step} returned without waiting for ${listOf(open)}, so a crash loses that work and what follows it; await it`;
}

/** `open` is the handler's work at the time of its error. A plain wait is left out, since it may never have ended anyway. */
export function warningOfCutOff(open: readonly Operation[]): string | null {
  const work = open.filter(({ kind }) => hasEffect(kind));
  if (work.length === 0) return null;
  return (
    `the handler threw while ${listOf(work)} had not ended, so this attempt runs nothing that follows, not even a catch or finally; ` +
    'to let every branch end, await them with Promise.allSettled'
  );
}

function listOf(operations: readonly Operation[]): string {
  const named = operations.map(({ kind, name }) => `${kind} ${name}`);
  return namesAndRest(named, named.length, NAMED_MAX);
}
