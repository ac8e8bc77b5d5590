/** The results of a run, and their formatting. */
import type { AuditFigures } from './audit.ts';
import type { BankFigures } from './bank.ts';
import type { Check } from './finding.ts';
import type { LoadFigures } from './load.ts';
import type { FailOver } from './recorder.ts';

export interface Report {
  readonly seed: string;
  readonly minutes: number;
  /** Why the run used loopback; null if it used namespaces. */
  readonly loopbackBecause: string | null;
  readonly tasksPerSecond: number;
  readonly agents: number;
  readonly natsVersion: string;
  readonly load: LoadFigures;
  readonly bank: BankFigures;
  readonly audit: AuditFigures;
  readonly faults: Readonly<Record<string, number>>;
  readonly failOvers: readonly FailOver[];
  /** Why agents exited on their own and were restarted. */
  readonly agentEnds: Readonly<Record<string, number>>;
  /** The time from the end of each round until a new request was acknowledged. The longest is null if one never was. */
  readonly recoveries: { readonly count: number; readonly longestMs: number | null };
  /** From the end of the last fault until a request was acknowledged that began after it; null: it never was. */
  readonly leaderAfterMs: number | null;
  /** From then until nothing was open any more and all agents had the same entries; null: they never had. */
  readonly restAfterMs: number | null;
  /** Entries that were compared on three replicas. */
  readonly slotsCompared: number;
  readonly checks: readonly Check[];
}

/** The time limit for having a leader after a round of faults, excluding later rounds. */
export const LEADER_AFTER_MS_MAX = 15_000;

export const problemsOf = ({ checks }: Report): readonly string[] =>
  checks.flatMap(({ name, found, evidence }) =>
    found === 0 ? [] : [`${found} ${name}: ${evidence.join('; ')}`],
  );

export const isLeaderInTime = ({ leaderAfterMs, recoveries }: Report): boolean =>
  recoveries.count > 0 &&
  [leaderAfterMs, recoveries.longestMs].every((ms) => ms !== null && ms <= LEADER_AFTER_MS_MAX);

/** The fleet must be available at least half of the time, however long the faults were. */
export const isMostlyAtWork = ({ load }: Pick<Report, 'load'>): boolean =>
  load.secondsAtWork >= load.seconds / 2;

/** Markdown that is also readable in a terminal. */
export function textOf(report: Report): string {
  const { load, bank, audit, faults, agentEnds, recoveries } = report;
  const { tasks, outcomes, decisions } = load.calls;
  const network =
    report.loopbackBecause === null
      ? 'each process in a network namespace of its own'
      : `on the loopback, without cuts between servers and full disks (no namespaces: ${report.loopbackBecause})`;
  return `Seed \`${report.seed}\`, ${report.minutes} minutes of faults, three nats-servers ${report.natsVersion} (R3, \`sync_interval: always\`),
${report.agents} agents, ${network}.

${table(
  ['figure', ''],
  [
    ['tasks per second, due', report.tasksPerSecond],
    ['tasks offered', tasks.asked],
    ['tasks acknowledged', tasks.answered],
    ['tasks per second, acknowledged', Math.round(tasks.answered / load.seconds)],
    ['tasks skipped because too many were outstanding', load.heldBack],
    ['seconds in which tasks were acknowledged', `${load.secondsAtWork} of ${Math.round(load.seconds)}`],
    ['tasks in the ledger', audit.submitted],
    ['tasks ended', audit.ended],
    ['outcomes told', outcomes.answered],
    ['attempts that handlers began', audit.started],
    ['requests that instances answered', audit.answered],
    ['transfers between actors, confirmed', bank.confirmed],
    ['transfers rejected', bank.rejected],
    ['transfers repeated with their idempotency key', bank.askedAgain],
    ['messages with answers that were lost', `${bank.lost} of ${bank.sent}`],
    ['messages with answers that arrived twice', bank.doubled],
    ["the bank's sum, before and after", `${bank.openingSum}, ${bank.closingSum}`],
    ['workflows completed', audit.workflows],
    ['workflows with large values completed', audit.archives],
    ['tasks that moved to the value stream', audit.movedOut],
    ['runs and keys archived, and recalled', `${audit.archived}, ${audit.recalled}`],
    ['proposals opened, including approvals', audit.proposalsOpened],
    ['proposals decided', audit.proposalsDecided],
    ['decisions told', decisions.answered],
    ['calls refused or timed out', listed(load.refused)],
    ['terms', audit.terms],
    ['entries', audit.entries],
    ['agents that ended by themselves', listed(agentEnds)],
    ['rounds followed by a recovery probe', recoveries.count],
    ['longest recovery, excluding later faults', seconds(recoveries.longestMs)],
    ['time to a leader after the last fault', seconds(report.leaderAfterMs)],
    ['time from then until idle', seconds(report.restAfterMs)],
    ['entries compared on three replicas', report.slotsCompared],
  ],
)}

${table(
  ['fault', 'struck', 'time to a new leader after a leader fault'],
  Object.entries(faults)
    .sort(([a], [b]) => (a < b ? -1 : 1))
    .map(([verb, count]) => [verb, count, spread(timesOf(report, verb))]),
)}

${table(
  ['check', 'found'],
  report.checks.map(({ name, found }) => [name, found]),
)}
`;
}

function table(headings: readonly string[], rows: readonly (readonly (string | number)[])[]): string {
  const row = (cells: readonly (string | number)[]): string => `| ${cells.join(' | ')} |`;
  return [row(headings), row(headings.map(() => '---')), ...rows.map(row)].join('\n');
}

function listed(counts: Readonly<Record<string, number>>): string {
  const all = Object.entries(counts).map(([what, count]) => `${what} ${count}`);
  return all.length === 0 ? 'none' : all.join(', ');
}

const timesOf = ({ failOvers }: Report, verb: string): readonly number[] =>
  failOvers.filter((each) => each.verb === verb).map(({ ms }) => ms);

const seconds = (ms: number | null): string => (ms === null ? 'never' : `${(ms / 1_000).toFixed(1)} s`);

function spread(all: readonly number[]): string {
  const sorted = [...all].sort((a, b) => a - b);
  const median = sorted[Math.floor(sorted.length / 2)];
  if (median === undefined) return '';
  return `${sorted.length}: median ${seconds(median)}, longest ${seconds(sorted.at(-1) ?? null)}`;
}
