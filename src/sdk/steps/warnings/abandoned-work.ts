/** Warns of work that is given up when the handler returns or throws, although in plain code it would go on. */
import { hasEffect, waitOf } from '../../../domain/workflows/step-kinds.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import { isSameItem, type StepNames } from '../journal/names.ts';
import type { Alternative } from '../syntax/alternatives.ts';
import { isAmong } from '../syntax/name-patterns.ts';
import type { ExaminedHandler } from './examined-handler.ts';
import type { Operation, StepTry } from '../journal/operation.ts';

const NAMED_MAX = 5;
/** How code stops waiting for a promise on purpose: `Promise.race` or `any`, a helper such as p-timeout, or a promise of its own. */
const racePattern = /\brace|Race|\.any\b|(?:[Tt]imeout|[Dd]eadline)(?!Ms)|new Promise/;

/**
 * Leaves out work that may have lost a race. `deliveries` is the number of ends that the handler has got. Returns
 * null if there is nothing to warn of.
 */
export function warningOfUnawaited(
  losers: readonly Operation[],
  deliveries: number,
  { source, findings }: Pick<ExaminedHandler, 'source' | 'findings'>,
): string | null {
  if (losers.length === 0) return null;
  // A handler that mentions no step is a wrapper, whose text says nothing about the code inside.
  const isFreeOfRaces = (text: string): boolean => /\bstep\b/.test(text) && !racePattern.test(text);
  const hasNoRace = isFreeOfRaces(source);
  const isSuspect =
    isFreeOfRaces(findings.racesOfWaits.reduce((text, race) => text.replace(race, ''), source)) ||
    /\.forEach\(\s*async\b/.test(source);
  // Work cannot have lost a race if no end was delivered since it began. An older wait for a message may be a listener, which is meant to be
  // left open.
  const slips = losers.filter(
    (each) =>
      each.deliveries === deliveries ||
      (each.kind === 'sleep' ? hasNoRace : isSuspect && (waitOf(each.kind) ?? 'children') === 'children'),
  );
  if (slips.length === 0) return null;
  return (
    `the handler returned without waiting for ${listOf(slips)}, so that work and what follows it is given up; ` +
    'await it, for example with Promise.all and map instead of forEach'
  );
}

/** In plain code, the loser of a race goes on to its `finally`. `names` shows which of those have run. */
export function warningOfSkippedFinally(
  losers: readonly Operation[],
  alternatives: readonly Alternative[],
  names: StepNames,
): string | null {
  const blocks = alternatives.filter(({ final }) => final.length > 0);
  const skipping = losers.filter(({ name }) =>
    blocks.some(
      ({ skipped, final }) =>
        isAmong(name, skipped) &&
        ![...names.used].some((each) => isAmong(each, final) && isSameItem(each, name)),
    ),
  );
  if (skipping.length === 0) return null;
  return (
    `the handler returned while ${listOf(skipping)} had not ended, so the finally around it does not run; ` +
    'put the try around the race, or end the loser with a signal and await it'
  );
}

/** Call when the function of a step has returned. Once its result is saved, no replay comes back to the inner steps that are still open. */
export function warningOfOpenInnerSteps({ step, inner, operation }: StepTry): string | null {
  const open = inner.filter(
    ({ isOpen, awaits }) => isOpen && (awaits === 0 || !racePattern.test(String(operation.behaviour.fn))),
  );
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
