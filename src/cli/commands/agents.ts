/** `conclave agents`: lists the fleet's agents as the leader sees them. */
import { withVersion } from '../../domain/versions/version-text.ts';
import { given } from '../../domain/base/fields.ts';
import { duration } from '../../lib/duration.ts';
import type { Command } from 'commander';
import type { AgentFilter, AgentView } from '../../index.ts';
import { memberStates } from '../../domain/base/statuses.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { rounded, tableOf, type Cell } from '../output/output.ts';
import { colors } from '../output/styled.ts';
import { name, oneOf } from '../input/values.ts';

export function addAgents(program: Command): void {
  program
    .command('agents')
    .description('list agents')
    .option('--state <state>', `one of ${memberStates.join(', ')}`, oneOf('state', memberStates))
    .option('--capability <name>', 'only agents with this capability', name('capability', 'type'))
    .action(onFleet(list));
}

async function list({ fleet, print, warnOfUnknown }: Connected, options: AgentFilter): Promise<void> {
  const { state, capability } = options;
  const agents = await fleet.agents(given({ state, capability }));
  if (agents.length === 0) await warnOfUnknown({ capability });
  // The agents of `conclave up` have this label, so that a person can find the process to kill.
  const hasPids = agents.some(({ labels }) => labels['pid'] !== undefined);
  const titles = [
    'id',
    'state',
    'leads',
    ...(hasPids ? ['pid'] : []),
    'score',
    'priority',
    'health',
    'load',
    'slots',
    'done',
    'last seen',
    'capabilities',
    'handles',
  ];
  const rows = byId(agents).map((agent) => rowOf(agent, hasPids));
  print(agents, () => (agents.length === 0 ? 'no agents' : tableOf(titles, rows)));
}

function byId(agents: readonly AgentView[]): AgentView[] {
  return [...agents].sort((a, b) => a.id.localeCompare(b.id, 'en', { numeric: true }));
}

function rowOf(agent: AgentView, hasPids: boolean): Cell[] {
  const { id, state, isLeader, score, priority, health, load, running, slots, completed, heardMsAgo } = agent;
  return [
    id,
    coloured(agent.retired === true ? `${state}, retired` : state),
    isLeader ? 'leader' : agent.electable ? '' : 'never',
    ...(hasPids ? [agent.labels['pid'] ?? null] : []),
    rounded(score),
    priority,
    health === null ? null : rounded(health),
    rounded(load),
    agent.pools?.map((pool) => `${pool.running}/${pool.slots} ${pool.name}`).join(', ') ??
      `${running}/${slots}`,
    completed,
    heardMsAgo === null ? null : `${duration(heardMsAgo)} ago`,
    agent.capabilities.join(', '),
    agent.handles.map((type) => withVersion(type, agent.versions)).join(', '),
  ];
}

function coloured(state: string): Cell {
  if (state === 'alive') return colors.green(state);
  return state.startsWith('dead') ? colors.red(state) : colors.yellow(state);
}
