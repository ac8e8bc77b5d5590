/** Short descriptions of an agent's state. */
import type { Agent } from '../../api/shapes.ts';
import { count, duration } from '../../parts/wording.ts';

export const isGone = ({ state }: Pick<Agent, 'state'>): boolean => state === 'dead' || state === 'left';

/** The name of its icon. */
export function glyphOf({
  state,
  is_leader: isLeader,
}: Pick<Agent, 'state' | 'is_leader'>): Agent['state'] | 'leader' {
  return state === 'alive' && isLeader ? 'leader' : state;
}

export function toneOf({ state, is_leader: isLeader }: Pick<Agent, 'state' | 'is_leader'>): string {
  if (state === 'suspect') return 'warn';
  if (state === 'dead') return 'bad';
  if (state === 'left') return 'dim';
  return isLeader ? 'accent' : '';
}

/** `silentMs` is the time since the last heartbeat, or null if there was none. */
export function noteOf(agent: Agent, silentMs: number | null): string {
  const { state, suspicion, running, slots, is_leader: isLeader } = agent;
  switch (state) {
    case 'suspect':
      if (suspicion === 'inbox') return 'not responding';
      return silentMs === null ? 'no heartbeat yet' : `no heartbeat for ${duration(silentMs)}`;
    case 'draining':
      return running === 0 ? 'draining' : `draining, ${running} to finish`;
    case 'alive':
      return `${isLeader ? 'leader' : 'alive'}${agent.retired === true ? ', retired' : ''}${running >= slots ? ', full' : ''}`;
    case 'dead':
    case 'left':
      return state;
  }
}

/** What several agents have in common, such as `both suspect, both in zone lon`, or an empty string. */
export function sharedBy(agents: readonly Pick<Agent, 'state' | 'labels'>[]): string {
  const [first] = agents;
  if (first === undefined || agents.length === 1) return '';
  const all = agents.length === 2 ? 'both' : 'all';
  const parts = agents.every(({ state }) => state === first.state) ? [`${all} ${first.state}`] : [];
  for (const [name, value] of Object.entries(first.labels))
    if (agents.every(({ labels }) => labels[name] === value)) parts.push(`${all} in ${name} ${value}`);
  return parts.join(', ');
}

/** `agent_7`, or `3 agents`. */
export function namesOf(ids: readonly string[]): string {
  return ids.length === 1 ? (ids[0] ?? '') : `${count(ids.length)} agents`;
}
