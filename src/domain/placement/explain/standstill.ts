/**
 * Diagnoses a queue that stands still: a ready task has waited ten minutes, and other tasks hold all that it could get. The cause is
 * read from the tasks that hold those slots now, so every reader of the state finds the same one.
 */
import { duration, MINUTE_MS } from '../../../lib/duration.ts';
import { runningRoleOf } from '../../base/actor-tasks.ts';
import { isListening } from '../../base/source.ts';
import { currentAttempt, type FleetState, type Member, type Task } from '../../base/state.ts';
import { waitsForHook } from '../../failure-hooks/announced-hooks.ts';
import { lingeringTasksOf } from '../../limits/lingering.ts';
import { groupOf, scopesOf, type Scoped } from '../../limits/scopes.ts';
import type { Hold } from '../../pauses/holds.ts';
import { pauseOfTask } from '../../pauses/pauses.ts';
import { lastRunOf, readySince } from '../../tasks/ready-since.ts';
import { mustRunAlone } from '../../tasks/running-alone.ts';
import type { PresentAbility } from '../eligibility/ability.ts';
import { withPreferences } from '../eligibility/preferences.ts';
import { requirementOf } from '../eligibility/requirement.ts';
import { takesNow } from '../eligibility/rules.ts';
import type { AgentId } from '../../base/ids.ts';
import { freeFor, shareSlots } from '../../base/slots.ts';

export const STANDSTILL_MS = 10 * MINUTE_MS;
/** Once this many holders of slots are known, the remaining agents are left out. */
const HOLDERS_MAX = 1_000;

/** For each cause, who holds the slots and what helps. `type` is the holders' type, in backticks. */
const causes = {
  hung: (type: string) => [
    `hung handlers of ${type}, which timed out or were cancelled`,
    'restart their agents, and make the handlers stop when their `signal` aborts',
  ],
  long: (type: string, more: string) => [
    `handlers of ${type} that have run for ${duration(STANDSTILL_MS)} or more`,
    `if they hang, cancel them and set \`runTimeoutMs\`; otherwise ${more}`,
  ],
  daemons: (type: string, more: string) => [`daemons of ${type}`, more],
  priority: (type: string, more: string) => [
    `tasks of ${type} with a higher priority`,
    `give both the same priority and a \`group\` each, or ${more}`,
  ],
  returning: (type: string, more: string) => [
    `woken or retried tasks of ${type}, which keep their age`,
    `give those a \`group\` of their own or let them return less often, or ${more}`,
  ],
  backlog: (type: string, more: string) => [
    `an older backlog of ${type}`,
    `give such a backlog a \`group\` or a lower priority, or ${more}`,
  ],
  turns: (type: string, more: string) => [
    `tasks of ${type} in other groups, which take turns with it`,
    `give it a higher priority, or ${more}`,
  ],
} satisfies Record<string, (type: string, more: string) => [holders: string, remedy: string]>;

type Cause = keyof typeof causes;

export interface Standstill {
  /** Ledger time since which the task has been ready, at the latest. */
  readonly since: number;
  /** What holds most of the slots, and the type of those tasks. */
  readonly cause: Cause;
  readonly type: string;
  /** The name of the `running` limit whose places are taken, or null if the agents are full. */
  readonly limit: string | null;
}

export interface StandstillFacts {
  readonly state: FleetState;
  /** Ledger time. */
  readonly now: number;
  readonly abilities: readonly PresentAbility[];
  /** The limits that hold the task. */
  readonly limits?: readonly Hold[] | undefined;
  /** A task that ended `STANDSTILL_MS` ago, or as little before that as can be found. Its attempts date the entries of that time. */
  readonly endedEarlier?: (() => Task | undefined) | undefined;
}

/** What uses a slot. A handler that has outlived its attempt has no `task`. */
interface Holder {
  readonly spec: Scoped;
  readonly task?: Task;
}

/** Whether the task alone leaves a standstill possible. This is cheap, and spares most tasks the diagnosis. */
export function mayStandStill(state: FleetState, task: Task, now: number): boolean {
  if (task.status !== 'pending' || now - readySince(state, task) < STANDSTILL_MS) return false;
  // These waits have explanations of their own.
  return (
    pauseOfTask(state, task.spec) === undefined && !waitsForHook(state, task.spec) && !mustRunAlone(task)
  );
}

export function standstillOf(task: Task, facts: StandstillFacts): Standstill | null {
  const { state, now, limits = [] } = facts;
  // The state does not say which tasks have used the starts of a rate limit.
  if (!mayStandStill(state, task, now) || limits.some(({ kind }) => kind === 'starts')) return null;
  const agents = capableAgents(task, facts);
  // Until an agent could take the task, it waited for an agent and not for its turn.
  if (!agents.some(({ since }) => now - since >= STANDSTILL_MS)) return null;
  const [hold] = limits;
  if (hold === undefined && agents.some((agent) => freeFor(agent, task.spec.type) > 0)) return null;
  const holders =
    hold === undefined
      ? holdersOn(state, agents, ({ type }, { profile }) => shareSlots(profile, type, task.spec.type))
      : holdersOn(state, state.members.values(), (spec) => scopesOf(spec).includes(hold.scope));
  const main = mainCause(task, holders, now);
  if (main === undefined) return null;
  // A limit that works through a backlog in order does what it was set for.
  const isOwnBacklog = main.cause === 'backlog' && main.type === task.spec.type;
  if (hold !== undefined && (main.cause === 'turns' || isOwnBacklog)) return null;
  const since = provenReadySince(task, holders, facts);
  if (now - since < STANDSTILL_MS) return null;
  return { ...main, since, limit: hold?.name ?? null };
}

export function standstillText(standstill: Standstill): string {
  const { detail, remedy } = standstillParts(standstill);
  return `${detail}. To fix: ${remedy}`;
}

/** The cause and its remedy. */
export function standstillParts({ cause, type, limit }: Standstill): { detail: string; remedy: string } {
  const [what, more] =
    limit === null
      ? ['the slots', 'add agents or slots']
      : [`the places of the limit ${limit}`, 'raise the limit'];
  const [holders, remedy] = causes[cause](`\`${type}\``, more);
  return { detail: `${what} go to ${holders}`, remedy };
}

function capableAgents(task: Task, { state, abilities }: StandstillFacts): Member[] {
  const requirement = withPreferences(state, requirementOf(task), () => abilities);
  return abilities
    .filter((ability) => takesNow({ ...ability, isUnheard: false }, requirement))
    .flatMap(({ agents }) => [...agents])
    .filter((id) => (requirement.agent ?? id) === id)
    .flatMap((id) => state.members.get(id as AgentId) ?? [])
    .filter(({ status, apart }) => status === 'alive' && apart === null);
}

function holdersOn(
  state: FleetState,
  agents: Iterable<Member>,
  isMeant: (spec: Scoped, agent: Member) => boolean,
): Holder[] {
  const holders: Holder[] = [];
  for (const agent of agents) {
    for (const spec of lingeringTasksOf(state, agent)) if (isMeant(spec, agent)) holders.push({ spec });
    for (const id of agent.held) {
      const task = state.tasks.get(id) as Task;
      const usesSlot = runningRoleOf(task.spec) === undefined && !isListening(task.spec);
      if (usesSlot && isMeant(task.spec, agent)) holders.push({ spec: task.spec, task });
    }
    if (holders.length >= HOLDERS_MAX) break;
  }
  return holders;
}

/** The most frequent cause, and the most frequent type among the holders with that cause. */
function mainCause(
  waiting: Task,
  holders: readonly Holder[],
  now: number,
): Pick<Standstill, 'cause' | 'type'> | undefined {
  const found = holders.flatMap(({ spec: { type }, task }) => {
    const cause = task === undefined ? 'hung' : causeOf(waiting, task, now);
    return cause === null ? [] : { cause, type };
  });
  const ofCause = largestGroup(found, ({ cause }) => cause);
  return largestGroup(ofCause, ({ type }) => type)[0];
}

/** Why `holder` has a slot that `waiting` has not. Null if the order does not explain it, as when it began before `waiting` could. */
function causeOf(waiting: Task, holder: Task, now: number): Cause | null {
  if (holder.daemon !== undefined) return 'daemons';
  if (now - (currentAttempt(holder)?.assignedAt ?? now) >= STANDSTILL_MS) return 'long';
  if (holder.spec.priority !== waiting.spec.priority)
    return holder.spec.priority > waiting.spec.priority ? 'priority' : null;
  if (groupOf(holder.spec) !== groupOf(waiting.spec)) return 'turns';
  if (holder.ordinal > waiting.ordinal) return null;
  return lastRunOf(holder) === undefined ? 'backlog' : 'returning';
}

function largestGroup<T>(items: readonly T[], keyOf: (item: T) => string): readonly T[] {
  return [...Map.groupBy(items, keyOf).values()].sort((a, b) => b.length - a.length)[0] ?? [];
}

/**
 * The state has no time for the end of a backoff or for a manual retry, only the sequence of the entry that last changed the task. An
 * assignment has both a sequence and a time, so any later one proves that the task was ready by then.
 */
function provenReadySince(task: Task, holders: readonly Holder[], facts: StandstillFacts): number {
  const { state, endedEarlier } = facts;
  const since = readySince(state, task);
  const attempts = [...holders.map((holder) => holder.task), endedEarlier?.()].flatMap(
    (other) => other?.attempts ?? [],
  );
  const last = lastRunOf(task);
  // Messages change a durable task without ending its wait, so a later change says nothing about it.
  const isExact =
    task.durable === undefined
      ? last === undefined &&
        !attempts.some(({ attemptToken, assignedAt }) => attemptToken < task.changed && assignedAt > since)
      : last === undefined || (last.end === 'suspended' && task.durable.wokenAt >= (last.endedAt ?? 0));
  if (isExact) return since;
  const later = attempts.filter(({ attemptToken }) => attemptToken >= task.changed);
  return later.reduce((at, { assignedAt }) => Math.min(at, assignedAt), state.at);
}
