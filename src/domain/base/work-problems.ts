/**
 * Reasons why work does not get done although the agents are alive. The leader finds them and publishes them in its
 * heartbeat, so every reader shows the same ones. They are never stored.
 */
import { namesAndRest } from '../../lib/name-list.ts';

/** What one of the leader's checks has found. */
export interface WorkFinding {
  /** The worst affected agent, task or task type. */
  readonly subject: string;
  /** The other things that it is about. The page of each shows it. */
  readonly names?: readonly string[];
  /** How many of them are affected. */
  readonly count: number;
  readonly text: string;
  readonly remedy: string;
}

/** At most one for each cause. */
export interface WorkProblem extends WorkFinding {
  /** A `LeaderCause` of `src/runtime/reads/findings/table.ts`, or a cause of a later release. */
  readonly cause: string;
}

/** The most problems that a heartbeat may have. */
export const PROBLEMS_MAX = 16;
/** Longest `text` and longest `remedy`, in characters. */
export const PROBLEM_TEXT_MAX = 1_024;
/** The most `names` that a problem has in a heartbeat. */
export const FINDING_NAMES_MAX = 32;

const NAMES_MAX = 5;

/** The leader's problem with this cause, if it has one. */
export function problemWith(cause: string, problems: readonly WorkProblem[]): WorkProblem | undefined {
  return problems.find((each) => each.cause === cause);
}

export function naming(finding: WorkFinding, more: readonly string[]): WorkFinding {
  return { ...finding, names: [...(finding.names ?? []), ...more] };
}

/** Formats the problem as an entry of a status's `reasons`. */
export function problemReason({ text, remedy }: Pick<WorkProblem, 'text' | 'remedy'>): string {
  return `${text}. To fix: ${remedy}`;
}

/** The first few names in backticks, and the number of the rest. */
export function nameList(names: readonly string[]): string {
  return namesAndRest(
    names.map((name) => `\`${name}\``),
    names.length,
    NAMES_MAX,
  );
}

/** A command to paste, in backticks. */
export function commandText(fleet: string, words: string): string {
  return `\`conclave ${words}${fleet === 'default' ? '' : ` --fleet ${fleet}`}\``;
}
