/** The consequences listed when confirming a drain, resume or removal of agents. */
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
  const running = agents.reduce((sum, { running: each }) => sum + each, 0);
  const tasks = plural(running, 'task');
  const isOne = number === 1;
  switch (order) {
    case 'resume':
      return [{ glyph: 'running', text: `${isOne ? 'It takes' : 'They take'} new tasks again` }];
    case 'drain':
      return [
        running === 0
          ? { glyph: 'running', text: 'Nothing runs there now' }
          : { glyph: 'running', text: 'What runs there goes on to its end', more: tasks },
        {
          glyph: 'draining',
          text: `${isOne ? 'It takes' : 'They take'} no new task`,
          more: 'until somebody resumes',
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
            text: 'What runs there begins again elsewhere',
            more: `${tasks}; the lost attempts do not count`,
          },
        ] as const)
      : []),
    ...(leader === undefined
      ? []
      : ([
          { glyph: 'leader', tone: 'warn', text: `${leader.agent_id} leads: another one is elected` },
        ] as const)),
  ];
}

function endOf(agents: readonly Agent[], isOne: boolean): Consequence {
  const more = isOne ? 'a new one with its id can join' : 'new ones with their ids can join';
  if (agents.length > 0 && agents.every(isGone))
    return { glyph: 'dead', text: `The fleet forgets ${isOne ? 'it' : 'them'}`, more };
  const text = isOne ? 'Its process ends and cannot come back' : 'Their processes end and cannot come back';
  return { glyph: 'dead', tone: 'bad', text, more };
}
