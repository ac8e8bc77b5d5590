/** Expands a task into one task for each agent that can run it. */
import { askedVersion, type VersionsOf } from '../../versions/versions.ts';
import type { AgentId } from '../../base/ids.ts';
import type { Member } from '../../base/state.ts';
import { abilityOf, hasVersion, isQualified } from './ability.ts';
import { notBeforeOf } from '../../tasks/create-task.ts';
import type { TaskRequest } from '../../tasks/task-spec.ts';
import { YEAR_MS } from '../../../lib/duration.ts';
import { isDaemon } from '../../base/daemon.ts';

/** Default for how long each task waits for its agent once it is due. The agent may never come back. */
const WAIT_MS = 600_000;

/** The most agents that a reply or a log line names. */
const NAMED_MAX = 50;

/** An agent that has the task's handler and capabilities, and gets no task. */
export interface LeftOutAgent {
  readonly agent: string;
  readonly reason: string;
}

interface MemberFacts {
  /** `alive`, or else the reason why the member takes no work, such as `suspect`. */
  readonly stateOf: (member: Member) => string;
  readonly versionsOf: VersionsOf;
}

/** Divides the members that have the task's handler and capabilities by whether they can run it now. `able` is sorted. */
export function qualifiedAgents(
  members: Iterable<Member>,
  task: TaskRequest,
  { stateOf, versionsOf }: MemberFacts,
): { readonly able: AgentId[]; readonly leftOut: LeftOutAgent[] } {
  const requirement = {
    type: task.type,
    capabilities: task.requiredCapabilities,
    version: askedVersion(task.options),
  };
  const able: AgentId[] = [];
  const leftOut: LeftOutAgent[] = [];
  for (const member of members) {
    const ability = { ...abilityOf(member.profile), versions: versionsOf(member) ?? undefined };
    if (!isQualified(ability, requirement)) continue;
    const [agent, state] = [member.id, stateOf(member)];
    if (state !== 'alive') leftOut.push({ agent, reason: state });
    else if (ability.isRetired === true) leftOut.push({ agent, reason: 'retired' });
    else if (!hasVersion(ability, requirement)) leftOut.push({ agent, reason: 'lower version' });
    else able.push(agent);
  }
  return { able: able.sort(), leftOut };
}

/** As in `bob (dead), cy (draining)`. Those that have left come last, since every deployment may add some. */
export function leftOutText(leftOut: readonly LeftOutAgent[]): string {
  const ordered = leftOut.toSorted((a, b) => Number(a.reason === 'left') - Number(b.reason === 'left'));
  const names = ordered.map(({ agent, reason }) => `${agent} (${reason})`);
  const rest = names.length > NAMED_MAX ? `, and ${names.length - NAMED_MAX} more` : '';
  return names.slice(0, NAMED_MAX).join(', ') + rest;
}

/** `at` is the ledger time of the submission. */
export function forEachAgent(task: TaskRequest, agents: readonly string[], at: number): TaskRequest[] {
  if (isDaemon(task)) return agents.map((agent) => ({ ...task, options: { ...task.options, agent } }));
  const delayMs = Math.ceil((notBeforeOf(task, at) ?? at) - at);
  const expiresMs = task.options?.expiresMs ?? Math.min(YEAR_MS, delayMs + WAIT_MS);
  return agents.map((agent) => ({ ...task, options: { ...task.options, agent, expiresMs } }));
}
