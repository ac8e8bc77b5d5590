/** Applies the table of findings to a fleet. `docs/reference/health.md` describes the rules for operators. */
import { problemReason } from '../../../domain/base/work-problems.ts';
import { sumOf } from '../../../lib/sum.ts';
import { present, type InTense } from '../../../lib/tense.ts';
import type { Occurrence, HealthFacts, WorkSight } from './finding.ts';
import { codes, findingTable, isCause } from './table.ts';
import type { FindingCode, FindingRow, HealthCause } from './table.ts';

export interface Health {
  readonly word: 'healthy' | 'degraded' | 'unhealthy';
  /** Most severe first. Empty if and only if the fleet is healthy. */
  readonly reasons: readonly string[];
  /** The distinct causes, in the same order. It also has those whose reasons were only counted. */
  readonly causes: readonly HealthCause[];
}

export interface FleetFinding extends Occurrence {
  readonly code: FindingCode;
  readonly severity: FindingRow['severity'];
}

const severities = ['unhealthy', 'degraded', 'attention'] as const;
const bySeverity = severities.flatMap((each) => codes.filter((code) => findingTable[code].severity === each));

/** Maximum number of reasons that a status lists. If there are more, the last one counts the rest. */
const REASONS_MAX = 10;

export function fleetHealth(facts: HealthFacts): Health {
  const findings = findingsOf(facts, present);
  const texts = findings.map(({ text, remedy }) =>
    remedy === undefined ? text : problemReason({ text, remedy }),
  );
  const causes = [...new Set(findings.map(({ code }) => code))].filter(isCause);
  const [worst] = causes;
  const omitted = sumOf(causes, (cause) => omittedOf(cause, facts));
  return {
    word: worst === undefined ? 'healthy' : findingTable[worst].severity,
    reasons: bounded(texts, omitted),
    causes,
  };
}

/** Most severe first. Without `sight`, only those that affect the health. */
export function findingsOf(facts: HealthFacts, verb: InTense, sight?: WorkSight): FleetFinding[] {
  const about = sight?.about;
  const findings: FleetFinding[] = [];
  for (const code of bySeverity) {
    const row: FindingRow = findingTable[code];
    const found =
      row.severity === 'attention'
        ? sight && uncovered(row.look(sight), row.coveredBy ?? [], findings, about)
        : (row.find?.(facts, verb) ??
          facts.problems
            ?.filter(({ cause }) => cause === code)
            .map((problem) => ({ ...problem, ...row.link?.(problem) })));
    for (const each of found ?? []) findings.push({ ...each, code, severity: row.severity });
  }
  return about === undefined ? findings : findings.filter((each) => namesOf(each).includes(about));
}

/** Everything that a finding is about, its subject first. */
export function namesOf({ subject, names = [], id, filter }: Occurrence): string[] {
  return [...new Set([subject, ...names, id, filter?.type])].filter((name) => name !== undefined);
}

/** The number of further findings with this code, which are only counted. */
export function omittedOf(code: FindingCode, facts: HealthFacts): number {
  const row: FindingRow = findingTable[code];
  return row.severity === 'attention' ? 0 : (row.omitted?.(facts) ?? 0);
}

/** The leader's finding describes only its subject, so on the page of any other thing it covers nothing. */
function uncovered(
  found: readonly Occurrence[],
  by: readonly string[],
  graver: readonly FleetFinding[],
  about: string | undefined,
): readonly Occurrence[] {
  const covering = graver.filter(({ code, subject }) => by.includes(code) && (about ?? subject) === subject);
  const covered = new Set<string | undefined>(covering.flatMap(namesOf));
  return found.filter(({ subject }) => !covered.has(subject));
}

/** Truncates to `REASONS_MAX`. `others` is the number of further reasons that are not in the list. */
function bounded(reasons: readonly string[], others: number): readonly string[] {
  if (reasons.length + others <= REASONS_MAX) return reasons;
  const shown = reasons.slice(0, REASONS_MAX - 1);
  return [...shown, `and ${reasons.length + others - shown.length} more`];
}
