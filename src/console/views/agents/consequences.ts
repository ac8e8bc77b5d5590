/** The consequences listed when confirming a drain, resume or removal of agents. */
import { sumOf } from '../../../lib/sum.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import type { Agent, Drained } from '../../api/shapes.ts';
import { count, plural } from '../../parts/wording.ts';
import { isGone } from './wording.ts';

export type Order = 'drain' | 'resume' | 'remove';

interface Consequence {
  readonly glyph: 'running' | 'draining' | 'pending' | 'leader' | 'dead';
  readonly tone?: 'warn' | 'bad';
  readonly text: string;
  readonly more?: string;
}

/** `agents` holds only the loaded agents, which may be fewer than `number`. `forecast` is null if it could not be read. */
export function consequencesOf(
  order: Order,
  { agents, number }: { readonly agents: readonly Agent[]; readonly number: number },
  forecast?: Drained | null,
): readonly Consequence[] {
  const running = sumOf(agents, ({ running: each }) => each);
  const tasks = plural(running, 'task');
  const isOne = number === 1;
  switch (order) {
    case 'resume':
      return [{ glyph: 'running', text: `${isOne ? 'It accepts' : 'They accept'} new tasks again` }];
    case 'drain':
      return [
        ...unhandledPoints(forecast),
        ...daemonPoints(forecast),
        ...taskPoints(running, forecast?.total ?? 0),
        {
          glyph: 'draining',
          text: `${isOne ? 'It accepts' : 'They accept'} no new tasks`,
          more: 'until resumed or restarted',
        },
      ];
    case 'remove':
      return [...unhandledPoints(forecast), ...lossesOf(agents, tasks), endOf(agents, isOne)];
  }
}

function unhandledPoints(forecast: Drained | null | undefined): Consequence[] {
  const types = (forecast?.unhandled_types ?? []).map((type) => (type === '*' ? 'every type' : type));
  if (types.length === 0) return [];
  const text = `No other live agent handles ${namesAndRest(types)}:`;
  return [{ glyph: 'pending', tone: 'bad', text, more: 'such tasks will wait until one does' }];
}

function daemonPoints(forecast: Drained | null | undefined): Consequence[] {
  if (forecast === null)
    return [
      {
        glyph: 'pending',
        tone: 'warn',
        text: 'Any daemons stop at once',
        more: 'and wait until another agent has a free slot',
      },
    ];
  if (forecast === undefined || forecast.total === 0) return [];
  const { total, without_slot: withoutSlot, paused, daemons } = forecast;
  const names = namesAndRest(
    daemons.map(({ task_type: type, name }) => name ?? type),
    total,
  );
  const some = (number: number): string => (total === 1 ? 'It' : `${count(number)} of them`);
  const points: (Consequence | false)[] = [
    {
      glyph: 'pending',
      tone: 'warn',
      text: `${plural(total, 'daemon')} ${total === 1 ? 'stops' : 'stop'} at once:`,
      more: names,
    },
    withoutSlot > 0 && {
      glyph: 'dead',
      tone: 'bad',
      text: `${some(withoutSlot)} will find no slot`,
      more: 'until an agent that can take them has a free one',
    },
    paused > 0 && {
      glyph: 'dead',
      tone: 'bad',
      text: `${some(paused)} will not start again`,
      more: 'until their work is resumed',
    },
    withoutSlot + paused === 0 && {
      glyph: 'running',
      text: `Other agents have a free slot for ${total === 1 ? 'it' : 'each'}`,
    },
  ];
  return points.filter((point) => point !== false);
}

function taskPoints(running: number, daemons: number): Consequence[] {
  if (running <= daemons) return daemons === 0 ? [{ glyph: 'running', text: 'No tasks are running' }] : [];
  const text = `${daemons === 0 ? 'Running' : 'Other'} tasks are allowed to finish:`;
  return [{ glyph: 'running', text, more: plural(running - daemons, 'task') }];
}

function lossesOf(agents: readonly Agent[], tasks: string): readonly Consequence[] {
  const isBusy = agents.some(({ running }) => running > 0);
  const leader = agents.find(({ is_leader: isLeader }) => isLeader);
  return [
    ...(isBusy
      ? ([
          {
            glyph: 'pending',
            text: 'Running tasks restart on other agents:',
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
