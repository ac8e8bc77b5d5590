/** The consequences listed when confirming a drain, resume or removal of agents. */
import { sumOf } from '../../../lib/sum.ts';
import type { Agent } from '../../api/shapes.ts';
import { plural } from '../../parts/wording.ts';
import { isGone } from './wording.ts';

export type Order = 'drain' | 'resume' | 'remove';

interface Consequence {
  readonly glyph: 'running' | 'draining' | 'pending' | 'leader' | 'dead';
  readonly tone?: 'warn' | 'bad';
  readonly text: string;
  readonly more?: string;
}

/** `agents` holds only the loaded agents, which may be fewer than `number`. */
export function consequencesOf(
  order: Order,
  { agents, number }: { readonly agents: readonly Agent[]; readonly number: number },
): readonly Consequence[] {
  const running = sumOf(agents, ({ running: each }) => each);
  const tasks = plural(running, 'task');
  const isOne = number === 1;
  switch (order) {
    case 'resume':
      return [{ glyph: 'running', text: `${isOne ? 'It accepts' : 'They accept'} new tasks again` }];
    case 'drain':
      return [
        running === 0
          ? { glyph: 'running', text: 'No tasks are running' }
          : { glyph: 'running', text: 'Running tasks are allowed to finish', more: tasks },
        {
          glyph: 'draining',
          text: `${isOne ? 'It accepts' : 'They accept'} no new tasks`,
          more: 'until resumed',
        },
      ];
    case 'remove':
      return [...lossesOf(agents, tasks), endOf(agents, isOne)];
  }
}

function lossesOf(agents: readonly Agent[], tasks: string): readonly Consequence[] {
  const isBusy = agents.some(({ running }) => running > 0);
  const leader = agents.find(({ is_leader: isLeader }) => isLeader);
  return [
    ...(isBusy
      ? ([
          {
            glyph: 'pending',
            text: 'Running tasks restart on other agents',
            more: `${tasks}; this does not use up their retries`,
          },
        ] as const)
      : []),
    ...(leader === undefined
      ? []
      : ([
          { glyph: 'leader', tone: 'warn', text: `${leader.agent_id} is the leader, so an election follows` },
        ] as const)),
  ];
}

function endOf(agents: readonly Agent[], isOne: boolean): Consequence {
  const more = isOne ? 'a new agent can reuse its id' : 'new agents can reuse their ids';
  if (agents.length > 0 && agents.every(isGone))
    return { glyph: 'dead', text: `${isOne ? 'It is' : 'They are'} removed from the list of agents`, more };
  const text = isOne ? 'Its process stops and cannot rejoin' : 'Their processes stop and cannot rejoin';
  return { glyph: 'dead', tone: 'bad', text, more };
}
