/**
 * Computes a fleet's overall health and the reasons for it from the given facts. `docs/reference/wire.md` describes the rules for
 * operators, under `status`.
 */
import { withFleetOption } from '../../lib/suggestions.ts';
import { versionLackText, versionRemedy } from '../versions/version-text.ts';
import { type Lack, tooLargeText } from '../placement/ability.ts';
import type { Requirement } from '../placement/pending-task.ts';
import { present } from '../../lib/tense.ts';
import { problemReason, type WorkProblem } from '../base/work-problems.ts';
import { featuresText } from '../formats/agent-features.ts';

export interface Health {
  readonly word: 'healthy' | 'degraded' | 'unhealthy';
  /** Most severe first. Empty if and only if the fleet is healthy. */
  readonly reasons: readonly string[];
}

export interface HealthFacts {
  /** The fleet's name, for the commands in remedies. Default `default`. */
  readonly fleet?: string;
  /** Why NATS or the ledger is unreachable, or null. If set, the other facts may be stale or a consequence of it. */
  readonly fault: string | null;
  /** Describes a second ledger of this fleet, if there is one. */
  readonly duplicate?: string | undefined;
  readonly hasLeader: boolean;
  /** Number of members, excluding those that left. */
  readonly known: number;
  readonly alive: number;
  readonly suspects: readonly string[];
  /** Suspects that send heartbeats but do not answer on their inbox. */
  readonly deaf: readonly string[];
  readonly dead: readonly string[];
  /** Electable agents that do not announce the fleet's ledger format. Default: none. */
  readonly outdated?: readonly string[];
  /** Average over the present members, 0–1, or null if there are none. */
  readonly averageHealth: number | null;
  /** Problems that the leader found to block work. Default: none. */
  readonly problems?: readonly WorkProblem[];
  readonly unmet: readonly Unmet[];
  /** Number of further unmet requirements that `unmet` omits. */
  readonly unmetMore: number;
}

/** A requirement of pending tasks that no present member can meet. */
export interface Unmet {
  readonly requirement: Requirement;
  /** Number of pending tasks with this requirement. */
  readonly tasks: number;
  readonly lack: Lack;
}

/** An average health below this makes the fleet unhealthy. */
const HEALTH_MIN = 0.3;
/** An average health below this makes the fleet degraded. */
const HEALTH_GOOD = 0.7;
/** Maximum number of reasons listed. If there are more, the last one counts the rest. */
const REASONS_MAX = 10;

export function fleetHealth(facts: HealthFacts): Health {
  const grave = [...graveReasons(facts)];
  const reasons = [
    ...grave,
    ...(facts.duplicate === undefined ? [] : [facts.duplicate]),
    ...(facts.problems ?? []).map(problemReason),
    ...mildReasons(facts),
  ];
  const word = grave.length > 0 ? 'unhealthy' : reasons.length > 0 ? 'degraded' : 'healthy';
  return { word, reasons: bounded(reasons, facts.unmetMore) };
}

/** The reason shown when the NATS server responds but JetStream does not. */
export const JETSTREAM_SILENT =
  "JetStream does not answer: turn it on if it is off (`jetstream {}` in the server's configuration), " +
  'or wait until its servers have elected a leader';

const LEDGER_UNUSABLE = 'the ledger cannot be used';

/** The reason that a process shows when it is connected and cannot use the ledger. */
export function ledgerFaultText(reason: string): string;
export function ledgerFaultText(reason: string | null): string | null;
export function ledgerFaultText(reason: string | null): string | null {
  return reason === null ? null : `${LEDGER_UNUSABLE}: ${reason}`;
}

/** Whether a status reason was produced by `ledgerFaultText`. */
export function isLedgerFault(reason: string): boolean {
  return reason.includes(LEDGER_UNUSABLE);
}

const NOBODY_LEADS = 'nobody leads';

/** The status reason that explains a missing or ineffective leader, or null if the cause lies with the agents. */
export function faultIn(status: {
  readonly hasLeader: boolean;
  readonly reasons: readonly string[];
}): string | null {
  const [first] = status.reasons;
  if (first === undefined || first === NOBODY_LEADS) return null;
  return status.hasLeader && !isLedgerFault(first) ? null : first;
}

function* graveReasons({ fault, hasLeader, known, alive, averageHealth }: HealthFacts): Iterable<string> {
  if (fault !== null) yield fault;
  if (!hasLeader) yield NOBODY_LEADS;
  if (known === 0) yield 'there are no agents';
  else if (alive === 0) yield 'no agent is alive';
  else if (alive < known / 2) yield `only ${alive} of ${known} agents are alive`;
  if (averageHealth !== null && averageHealth < HEALTH_MIN) yield averageReason(averageHealth, HEALTH_MIN);
}

function* mildReasons({
  suspects,
  deaf,
  dead,
  outdated = [],
  averageHealth,
  unmet,
  fleet = 'default',
}: HealthFacts): Iterable<string> {
  for (const id of dead) yield `${id} is dead`;
  for (const id of suspects) yield `${id} is suspect`;
  for (const id of deaf) yield `${id} is suspect: it sends heartbeats, but does not answer its inbox`;
  for (const id of outdated) yield outdatedReason(id);
  if (averageHealth !== null && averageHealth >= HEALTH_MIN && averageHealth < HEALTH_GOOD) {
    yield averageReason(averageHealth, HEALTH_GOOD);
  }
  for (const each of unmet) {
    const [text, remedy] = [unmetReason(each), unmetRemedy(each, fleet)];
    yield remedy === null ? text : problemReason({ text, remedy });
  }
}

/** Null if the reason says what to do. */
export function unmetRemedy({ requirement, lack }: Unmet, fleet: string): string | null {
  if (lack.kind !== 'version') return null;
  return withFleetOption(versionRemedy(requirement.type, lack.needed, lack.highest), fleet);
}

export function outdatedReason(id: string): string {
  return `${id} cannot be a standby in the fleet's ledger format: upgrade it, or remove its formatMax setting`;
}

/** Rounds down, so that a value below the threshold is never displayed as equal to it. */
function averageReason(average: number, bound: number): string {
  return `average health is ${Math.floor(average * 100) / 100}, below ${bound}`;
}

export function unmetReason({ requirement, tasks, lack }: Unmet, verb = present): string {
  const { type, capabilities } = requirement;
  const one = tasks === 1;
  const what = `${tasks} pending ${one ? 'task' : 'tasks'}`;
  const needs = verb(one ? 'needs' : 'need', 'needed');
  const has = verb('has', 'had');
  switch (lack.kind) {
    case 'capability':
      return `${what} ${needs} \`${lack.capability}\`, which no agent ${has}`;
    case 'handler':
      return `${what} ${verb(one ? 'is' : 'are', one ? 'was' : 'were')} of type \`${type}\`, which no agent ${verb('handles', 'handled')}`;
    case 'agent':
      return `${what} of type \`${type}\` ${needs} agent \`${lack.agent}\`, which ${verb('is', 'was')} away or unable to run ${one ? 'it' : 'them'}`;
    case 'size':
      return `${what} of type \`${type}\` ${needs} ${tooLargeText(requirement, lack.maxPayload)}`;
    case 'feature':
      return `${what} of type \`${type}\` ${needs} an agent that accepts ${featuresText(lack.features)}: upgrade one`;
    case 'version':
      return `${what} of type \`${type}\` ${needs} ${versionLackText(lack.needed, lack.highest, has)}`;
    case 'together':
      return `${what} of type \`${type}\` ${needs} ${quoted(capabilities)}, and no agent that handles the type ${has} all of it`;
  }
}

function quoted(names: readonly string[]): string {
  return names.map((name) => `\`${name}\``).join(', ');
}

/** Truncates to `REASONS_MAX`. `others` is the number of further reasons that are not in the list. */
function bounded(reasons: readonly string[], others: number): readonly string[] {
  if (reasons.length + others <= REASONS_MAX) return reasons;
  const shown = reasons.slice(0, REASONS_MAX - 1);
  return [...shown, `and ${reasons.length + others - shown.length} more`];
}
