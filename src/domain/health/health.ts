/**
 * How a fleet does as a whole, and why: SPEC §6. Pure; what it is judged by is given. The rules and what they mean
 * for an operator are in `docs/reference/wire.md` under `status`.
 */
import { canHandle, canTake, isQualified, type Ability } from '../placement/ability.ts';
import type { Requirement } from '../placement/waiting.ts';
import { present } from '../../lib/tense.ts';
import { problemReason, type WorkProblem } from './work-problems.ts';

export interface Health {
  readonly word: 'healthy' | 'degraded' | 'unhealthy';
  /** In plain words, the worst first; empty exactly if it is healthy. */
  readonly reasons: readonly string[];
}

export interface HealthFacts {
  /** Why what follows may be old, or comes to pass: NATS or the ledger cannot be reached. Null: they can. */
  readonly trouble: string | null;
  /** Describes a second ledger of this fleet, if there is one. */
  readonly duplicate?: string | undefined;
  readonly hasLeader: boolean;
  /** Members without those that left. */
  readonly known: number;
  readonly alive: number;
  readonly suspects: readonly string[];
  /** Suspect, too: they beat and do not answer their inbox. */
  readonly deaf: readonly string[];
  readonly dead: readonly string[];
  /** Electable agents that do not announce the fleet's ledger format. Default: none. */
  readonly outdated?: readonly string[];
  /** 0–1, of the members present; null: nobody is. */
  readonly averageHealth: number | null;
  /** Why work does not get done, as the leader finds. Default: none. */
  readonly problems?: readonly WorkProblem[];
  readonly unmet: readonly Unmet[];
  /** How many more such kinds of work there are: `unmet` may name only the first. */
  readonly unmetMore: number;
}

/** What pending tasks ask for and no present member could ever give. */
export interface Unmet {
  readonly requirement: Requirement;
  /** Pending tasks that ask for it. */
  readonly tasks: number;
  readonly lack: Lack;
}

export type Lack =
  | { readonly kind: 'handler' }
  | { readonly kind: 'capability'; readonly capability: string }
  /** Qualified agents are present, but their servers take at most `maxPayload` bytes. */
  | { readonly kind: 'size'; readonly maxPayload: number }
  /** Somebody has each of it, nobody has all. */
  | { readonly kind: 'together' };

/** Below it the fleet is unhealthy. */
const HEALTH_MIN = 0.3;
/** Below it the fleet is degraded. */
const HEALTH_GOOD = 0.7;
/** Reasons that are listed; the last one counts the rest. */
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

/** What stands in the way of a task with this requirement; null: one of the abilities suffices for it. */
export function lackOf(requirement: Requirement, abilities: Iterable<Ability>): Lack | null {
  let isHandled = false;
  let maxPayload = -1;
  let missing = requirement.capabilities;
  for (const ability of abilities) {
    if (canTake(ability, requirement)) return null;
    if (isQualified(ability, requirement)) maxPayload = Math.max(maxPayload, ability.maxPayload ?? 0);
    isHandled ||= canHandle(ability, requirement.type);
    missing = missing.filter((each) => !ability.capabilities.has(each));
  }
  if (maxPayload >= 0) return { kind: 'size', maxPayload };
  const [capability] = missing;
  if (capability !== undefined) return { kind: 'capability', capability };
  return { kind: isHandled ? 'together' : 'handler' };
}

/** The NATS server answers, and its JetStream does not. */
export const JETSTREAM_SILENT =
  "JetStream does not answer: turn it on if it is off (`jetstream {}` in the server's configuration), " +
  'or wait while its servers choose a leader';

const LEDGER_UNUSABLE = 'the ledger cannot be used';

/** The reason that a process shows when it is connected and cannot use the ledger. */
export function ledgerTrouble(reason: string): string;
export function ledgerTrouble(reason: string | null): string | null;
export function ledgerTrouble(reason: string | null): string | null {
  return reason === null ? null : `${LEDGER_UNUSABLE}: ${reason}`;
}

/** Whether a reason of a status is one of these. */
export function isLedgerTrouble(reason: string): boolean {
  return reason.includes(LEDGER_UNUSABLE);
}

const NOBODY_LEADS = 'nobody leads';

/** Why nobody leads, or to no avail, as the reasons of a status say; null: they name no cause outside the agents. */
export function troubleIn(status: {
  readonly hasLeader: boolean;
  readonly reasons: readonly string[];
}): string | null {
  const [first] = status.reasons;
  if (first === undefined || first === NOBODY_LEADS) return null;
  return status.hasLeader && !isLedgerTrouble(first) ? null : first;
}

function* graveReasons({ trouble, hasLeader, known, alive, averageHealth }: HealthFacts): Iterable<string> {
  if (trouble !== null) yield trouble;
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
}: HealthFacts): Iterable<string> {
  for (const id of dead) yield `${id} is dead`;
  for (const id of suspects) yield `${id} is suspect`;
  for (const id of deaf) yield `${id} is suspect: it beats, but does not answer its inbox`;
  for (const id of outdated) yield outdatedReason(id);
  if (averageHealth !== null && averageHealth >= HEALTH_MIN && averageHealth < HEALTH_GOOD) {
    yield averageReason(averageHealth, HEALTH_GOOD);
  }
  for (const each of unmet) yield unmetReason(each);
}

export function outdatedReason(id: string): string {
  return `${id} cannot be a standby in the fleet's ledger format: upgrade it, or remove its formatMax setting`;
}

/** Rounded down, so that what is below the bound does not look as if it were on it. */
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
    case 'size':
      return `${what} of type \`${type}\` ${needs} ${tooLargeText(requirement, lack.maxPayload)}`;
    case 'together':
      return `${what} of type \`${type}\` ${needs} ${quoted(capabilities)}, and no agent that handles the type ${has} all of it`;
  }
}

export function tooLargeText(requirement: Requirement, maxPayload: number): string {
  return (
    `a max_payload of ${requirement.maxPayload ?? 0} bytes, and the NATS servers of the capable agents take at most ` +
    `${maxPayload}: raise it there, or start an agent on another server`
  );
}

function quoted(names: readonly string[]): string {
  return names.map((name) => `\`${name}\``).join(', ');
}

/** `others`: reasons that are not among them. */
function bounded(reasons: readonly string[], others: number): readonly string[] {
  if (reasons.length + others <= REASONS_MAX) return reasons;
  const shown = reasons.slice(0, REASONS_MAX - 1);
  return [...shown, `and ${reasons.length + others - shown.length} more`];
}
