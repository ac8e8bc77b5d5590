/** Runs the checks one after the other, each with an agent that has kept all rules so far, or a new one. */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { Broken, Trial, type TrialOptions } from './trial.ts';
import type { Check } from './check.ts';
import { arrivalChecks, endingChecks } from './membership-checks.ts';
import type { ShownMessage } from './scripted-leader.ts';
import { workChecks } from './work-checks.ts';

/** K1 to K20. */
export const checks: readonly Check[] = [...arrivalChecks, ...workChecks, ...endingChecks];

/** What came of a check. */
export interface Result {
  readonly id: string;
  readonly rule: string;
  /** What the agent did instead; null: it keeps the rule. */
  readonly problem: string | null;
  /** What was said meanwhile; empty if it keeps the rule. */
  readonly messages: readonly ShownMessage[];
  /** The last lines that the agent wrote, if it does not keep the rule. */
  readonly lastWords: readonly string[];
}

/** A busy machine is no fault of the agent: it has several tries, and those in which this process was late itself do not count. */
const TIMED_TRIES = 3;
const LATE_TRIES_MAX = 10;
const LATE_NS = 50e6;
const lateness = monitorEventLoopDelay({ resolution: 10 });

/** Stops after the first if the agent has not even asked to be let in. */
export async function* runChecks(chosen: readonly Check[], options: TrialOptions): AsyncGenerator<Result> {
  const trial = new Trial(options);
  lateness.enable();
  try {
    for (const check of chosen) {
      const result = await resultOf(check, trial);
      yield result;
      if (result.problem !== null && !result.messages.some(({ from }) => from === 'agent')) return;
    }
  } finally {
    lateness.disable();
    trial.end();
  }
}

async function resultOf(check: Check, trial: Trial): Promise<Result> {
  const { id, rule, isTimed = false } = check;
  let counted = 0;
  for (let tries = 1; ; tries += 1) {
    lateness.reset();
    const problem = await problemOf(check, trial);
    if (lateness.max < LATE_NS) counted += 1;
    if (problem === null) return { id, rule, problem, messages: [], lastWords: [] };
    const result = { id, rule, problem, ...trial.evidence };
    trial.end();
    if (!isTimed || counted === TIMED_TRIES || tries === LATE_TRIES_MAX) return result;
  }
}

async function problemOf(check: Check, trial: Trial): Promise<string | null> {
  try {
    await check.run(trial);
    trial.checkManners();
    return null;
  } catch (error) {
    if (error instanceof Broken) return error.message;
    throw error;
  }
}
