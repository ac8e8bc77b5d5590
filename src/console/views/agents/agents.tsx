/** The list of agents, with unhealthy ones first. */
import { useEffect, useState } from 'preact/hooks';
import type { Agent, Page } from '../../api/shapes.ts';
import { Chips, Search } from '../../parts/filters.tsx';
import { Icon } from '../../parts/icon.tsx';
import { LongList, type Column } from '../../parts/long-list.tsx';
import { Nothing } from '../../parts/nothing.tsx';
import { SelectionBar } from '../../parts/selection.tsx';
import { Squares } from '../../parts/squares.tsx';
import { countTicks, noTicks } from '../../parts/ticks.ts';
import { useFetched } from '../../state/fetched.ts';
import { usePages } from '../../state/pages.ts';
import { go, hrefOf, route } from '../../state/route.ts';
import { overview } from '../../state/shown.ts';
import { AgentPanel } from './agent-panel.tsx';
import { chosenBy, AdminButton } from './admin-actions.tsx';
import { Silence, Standing } from './silence.tsx';
import { glyphOf, isGone, sharedBy, toneOf } from './wording.ts';

const columns: readonly Column<Agent>[] = [
  {
    head: 'Agent',
    width: 152,
    wanted: 320,
    cell: (agent) => (
      <>
        <Icon of={glyphOf(agent)} tone={toneOf(agent)} />
        {isGone(agent) ? <s>{agent.agent_id}</s> : agent.agent_id}
      </>
    ),
  },
  { head: 'State', width: 184, cell: (agent) => <Standing of={agent} /> },
  {
    head: 'Slots',
    width: 104,
    cell: (agent) => <Squares filled={agent.running} total={agent.slots} isGone={isGone(agent)} />,
  },
  {
    head: 'Load',
    width: 56,
    isNumber: true,
    cell: (agent) => (isGone(agent) ? '' : agent.load.toFixed(2)),
  },
  { head: 'Capabilities', cell: ({ capabilities }) => capabilities.join(', ') },
  {
    head: 'Labels',
    width: 152,
    cell: ({ labels }) => <span class="dim">{Object.values(labels).join(', ')}</span>,
  },
  { head: 'Last heard', width: 88, isNumber: true, cell: (agent) => <Silence of={agent} /> },
];

/** Beside the panel, which has the agent's profile. */
const fewerColumns = columns.filter(({ head }) => head !== 'Labels');

const idOf = ({ agent_id: id }: Agent): string => id;

export function Agents() {
  const { id, filter } = route.value;
  const { state = '', text } = filter;
  const query = {
    ...(state === 'full' ? { full: true } : { state }),
    text,
    first: 'troubled',
  };
  const agents = usePages<Agent>('agents', query, idOf);
  const [ticks, setTicks] = useState(noTicks);
  // Clear the selection when the query changes, so that it cannot apply to a different list.
  useEffect(() => setTicks(noTicks), [agents.key]);
  const total = agents.total ?? agents.rows.length;
  const chosen = chosenBy(ticks, { rows: agents.rows, total, filter: query });
  return (
    <div class="sheet listing tasks">
      <div class="agents">
        <h1 class="sr">Agents</h1>
        <div class="filters">
          <Search placeholder="Search by id, capability or label (zone:lon)" />
        </div>
        <States />
        {agents.rows.length === 0 ? (
          <Nothing class="none" isKnown={agents.isEmpty === true} problem={agents.problem}>
            No matching agents.{' '}
            <a class="accent" href={hrefOf({ view: 'agents' })}>
              Show all
            </a>
          </Nothing>
        ) : (
          <LongList
            key={agents.key}
            name="Agents"
            rows={agents.rows}
            keyOf={idOf}
            columns={id === null ? columns : fewerColumns}
            total={agents.total}
            open={id}
            onOpen={(agent) => go({ id: agent.agent_id })}
            ticks={ticks}
            onTick={setTicks}
            onSee={agents.see}
          />
        )}
        <SelectionBar
          number={countTicks(ticks, total)}
          detail={ticks.isAll ? '' : sharedBy(chosen.agents)}
          onTick={setTicks}
        >
          <AdminButton order="drain" of={chosen} />
          <AdminButton order="resume" of={chosen} />
          <AdminButton order="remove" of={chosen} />
        </SelectionBar>
      </div>
      {id !== null && <AgentPanel key={id} id={id} row={agents.rows.find((each) => idOf(each) === id)} />}
    </div>
  );
}

function States() {
  const full = useFetched<Page<Agent>>('agents', { full: true, limit: 1 }).data?.total;
  const counts = overview.value?.status.agents;
  const states = [
    ['alive', 'Alive'],
    ['suspect', 'Suspect'],
    ['draining', 'Draining'],
    ['dead', 'Dead'],
    ['left', 'Left'],
  ] as const;
  const choices = [
    { value: '', name: 'All', number: counts === undefined ? null : counts.total + counts.left },
    ...states.map(([value, name]) => ({ value, name, number: counts?.[value] ?? null })),
    { value: 'full', name: 'Full', number: full ?? null },
  ];
  return <Chips name="State" field="state" choices={choices} />;
}
