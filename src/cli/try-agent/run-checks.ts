/** Runs the checks in sequence. The agent process is reused until a check fails or needs a new one. */
import { monitorEventLoopDelay } from 'node:perf_hooks';
import { recordChecks } from './record-checks.ts';
import { Broken, Trial, type TrialOptions } from './trial.ts';
import type { Check } from './check.ts';
import { featureChecks } from './feature-checks.ts';
import { arrivalChecks, endingChecks } from './membership-checks.ts';
import type { ShownMessage } from './scripted-leader.ts';
import { workChecks } from './work-checks.ts';

/** All checks, in the order of their ids. */
export const checks: readonly Check[] = [
  ...arrivalChecks,
  ...workChecks,
  ...endingChecks,
  ...featureChecks,
  ...recordChecks,
];

/** The result of one check. */
export interface Result {
  readonly id: string;
  readonly rule: string;
  /** The violation, or null if the check passed. */
  readonly problem: string | null;
  /** Why the check does not apply to this agent, if it does not. */
  readonly skipped?: string;
  /** The messages exchanged. Empty if the check passed. */
  readonly messages: readonly ShownMessage[];
  /** The agent's last lines of output. Empty if the check passed. */
  readonly lastWords: readonly string[];
}

/** Tries of a timed check. A try during which this process itself lagged does not count. */
const TIMED_TRIES = 3;
const LATE_TRIES_MAX = 10;
const LATE_NS = 50e6;
const lateness = monitorEventLoopDelay({ resolution: 10 });

/** Stops at a failed check in which the agent sent no message at all. */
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
    if (problem !== null && typeof problem !== 'string')
      return { id, rule, problem: null, ...problem, messages: [], lastWords: [] };
    if (lateness.max < LATE_NS) counted += 1;
    if (problem === null) return { id, rule, problem, messages: [], lastWords: [] };
    const result = { id, rule, problem, ...trial.evidence };
    trial.end();
    if (!isTimed || counted === TIMED_TRIES || tries === LATE_TRIES_MAX) return result;
  }
}

/** Why the check does not apply, or null. */
async function lackOf({ needs }: Check, trial: Trial): Promise<string | null> {
  if (needs === undefined) return null;
  await trial.joined();
  const heartbeat = await trial.until('send a heartbeat', () => trial.leader.heartbeats.at(-1));
  if (needs.feature !== undefined && heartbeat.value.features?.includes(needs.feature) !== true)
    return `it does not announce the feature ${needs.feature}`;
  return trial.join.profile.handles.includes(needs.type) ? null : `it does not handle the type ${needs.type}`;
}

async function problemOf(check: Check, trial: Trial): Promise<string | { readonly skipped: string } | null> {
  try {
    const lacking = await lackOf(check, trial);
    if (lacking !== null) return { skipped: lacking };
    await check.run(trial);
    trial.checkManners();
    return null;
  } catch (error) {
    if (error instanceof Broken) return error.message;
    throw error;
  }
}
