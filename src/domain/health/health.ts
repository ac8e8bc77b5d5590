/** Applies the table of reasons to the facts about a fleet. `docs/reference/health.md` describes the rules for operators. */
import { present, type InTense } from '../../lib/tense.ts';
import { sumOf } from '../../lib/sum.ts';
import { problemReason } from '../base/work-problems.ts';
import {
  causes,
  reasonTable,
  type HealthCause,
  type HealthFinding,
  type HealthFacts,
  type ReasonRow,
} from './reasons.ts';

export interface Health {
  readonly word: 'healthy' | 'degraded' | 'unhealthy';
  /** Most severe first. Empty if and only if the fleet is healthy. */
  readonly reasons: readonly string[];
  /** The distinct causes, in the same order. It also has those whose reasons were only counted. */
  readonly causes: readonly HealthCause[];
}

/** A cause that holds. */
export interface Reason extends Pick<ReasonRow, 'health' | 'page'> {
  readonly cause: HealthCause;
  /** Never empty. */
  readonly findings: readonly HealthFinding[];
  /** The number of further occurrences. */
  readonly omitted: number;
}

/** Maximum number of reasons that a status lists. If there are more, the last one counts the rest. */
const REASONS_MAX = 10;

export function fleetHealth(facts: HealthFacts): Health {
  const reasons = reasonsFor(facts, present);
  const texts = reasons
    .flatMap(({ findings }) => findings)
    .map(({ text, remedy }) => (remedy === undefined ? text : problemReason({ text, remedy })));
  return {
    word: reasons[0]?.health ?? 'healthy',
    reasons: bounded(
      texts,
      sumOf(reasons, ({ omitted }) => omitted),
    ),
    causes: reasons.map(({ cause }) => cause),
  };
}

/** The causes that hold, most severe first. */
export function reasonsFor(facts: HealthFacts, verb: InTense): Reason[] {
  const reasons = causes.flatMap((cause) => reasonOf(cause, facts, verb) ?? []);
  return [
    ...reasons.filter(({ health }) => health === 'unhealthy'),
    ...reasons.filter(({ health }) => health === 'degraded'),
  ];
}

function reasonOf(cause: HealthCause, facts: HealthFacts, verb: InTense): Reason | null {
  const row: ReasonRow = reasonTable[cause];
  const findings =
    'find' in row
      ? row.find(facts, verb)
      : (facts.problems ?? [])
          .filter((problem) => problem.cause === cause)
          .map((problem) => ({ text: problem.text, remedy: problem.remedy, ...row.link?.(problem) }));
  if (findings.length === 0) return null;
  const omitted = 'find' in row ? (row.omitted?.(facts) ?? 0) : 0;
  return { cause, health: row.health, page: row.page, findings, omitted };
}

/** Truncates to `REASONS_MAX`. `others` is the number of further reasons that are not in the list. */
function bounded(reasons: readonly string[], others: number): readonly string[] {
  if (reasons.length + others <= REASONS_MAX) return reasons;
  const shown = reasons.slice(0, REASONS_MAX - 1);
  return [...shown, `and ${reasons.length + others - shown.length} more`];
}
