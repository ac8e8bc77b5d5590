/** Expands a task into one task for each agent that can run it. */
import { askedVersion, type VersionsOf } from '../versions/versions.ts';
import type { AgentId } from '../base/ids.ts';
import type { Member } from '../base/state.ts';
import { abilityOf, hasVersion, isQualified } from './ability.ts';
import { notBeforeOf } from '../tasks/create-task.ts';
import type { TaskRequest } from '../tasks/task-spec.ts';
import { YEAR_MS } from '../../lib/duration.ts';

/** Default for how long each task waits for its agent once it is due. The agent may never come back. */
const WAIT_MS = 600_000;

/** The members that have the task's handler, capabilities and version, and are not retired, sorted by id. */
export function ableAgents(
  members: readonly Member[],
  task: TaskRequest,
  versionsOf?: VersionsOf,
): AgentId[] {
  const requirement = {
    type: task.type,
    capabilities: task.requiredCapabilities,
    version: askedVersion(task.options),
  };
  const able = members.filter((member) => {
    const ability = { ...abilityOf(member.profile), versions: versionsOf?.(member) ?? undefined };
    return (
      ability.isRetired !== true && isQualified(ability, requirement) && hasVersion(ability, requirement)
    );
  });
  return able.map(({ id }) => id).sort();
}

/** `at` is the ledger time of the submission. */
export function forEachAgent(task: TaskRequest, agents: readonly AgentId[], at: number): TaskRequest[] {
  const delayMs = Math.ceil((notBeforeOf(task, at) ?? at) - at);
  const expiresMs = task.options?.expiresMs ?? Math.min(YEAR_MS, delayMs + WAIT_MS);
  return agents.map((agent) => ({ ...task, options: { ...task.options, agent, expiresMs } }));
}
