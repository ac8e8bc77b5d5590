/** Describes the agents from which placement keeps the tasks of a type. */
import { nameList } from '../../../domain/base/work-problems.ts';
import type { FailingAgent } from '../../../domain/placement/choice/failing/failing-agent.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { DETAIL_MAX, type Occurrence, type WorkSight } from './finding.ts';

/** The agents that fail one type share a finding. The page of an agent has one for that agent alone. */
export function failingAgents({ failingAgents: all, about }: WorkSight, areExcluded: boolean): Occurrence[] {
  const meant = all.filter(
    ({ agent, type, isExcluded }) => isExcluded === areExcluded && [undefined, agent, type].includes(about),
  );
  return Array.from(Map.groupBy(meant, ({ type }) => type).values(), (group) => {
    const { agent, type, error, since, excludedAt } = group[0] as FailingAgent;
    const agents = group.map((each) => each.agent);
    const isOne = agents.length === 1;
    const what = areExcluded
      ? `${isOne ? 'is' : 'are'} excluded from`
      : `${isOne ? 'keeps' : 'keep'} failing tasks of`;
    return {
      // The trouble is the type's if several agents have it, and an exclusion is from one type.
      subject: isOne && !areExcluded ? agent : type,
      names: [type, ...agents],
      text: `${isOne ? 'agent' : 'agents'} ${nameList(agents)} ${what} \`${type}\``,
      detail: truncated(error, DETAIL_MAX),
      since: excludedAt ?? since,
      ...(isOne ? { id: agent } : { view: 'tasks', filter: { status: 'open', type } }),
    };
  });
}
