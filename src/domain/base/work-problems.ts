/**
 * Reasons why work does not get done although the agents are alive. The leader finds them and publishes them in its
 * heartbeat, so every reader shows the same ones. They are never stored.
 */
import { namesAndRest } from '../../lib/name-list.ts';

export const workProblemCauses = [
  'hung_handlers',
  'starved_tasks',
  'failing_tasks',
  'fleet_full',
  'snapshots_failing',
  'overdue_schedules',
  'failing_schedules',
  'skipping_schedules',
  'clock_went_back',
  'value_stream',
] as const;

/** At most one for each cause. */
export interface WorkProblem {
  /** One of `workProblemCauses`, or a cause of a later release. */
  readonly cause: string;
  /** The worst affected agent or task type. */
  readonly subject: string;
  /** How many agents or task types are affected. */
  readonly count: number;
  readonly text: string;
  readonly remedy: string;
}

/** Longest `text` and longest `remedy`, in characters. */
export const PROBLEM_TEXT_MAX = 1_024;

const NAMES_MAX = 5;
const REMEDY_SEPARATOR = '. To fix: ';

/** Formats the problem as an entry of a status's `reasons`. */
export function problemReason({ text, remedy }: Pick<WorkProblem, 'text' | 'remedy'>): string {
  return `${text}${REMEDY_SEPARATOR}${remedy}`;
}

/** Whether an entry of `reasons` already says what to do. */
export function hasRemedy(reason: string): boolean {
  return reason.includes(REMEDY_SEPARATOR);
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
