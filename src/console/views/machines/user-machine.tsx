/** A user's statechart, with the number of instances in each state or with one instance. */
import { useMemo, useState } from 'preact/hooks';
import type { Page, Statechart, Task, Workflow } from '../../api/shapes.ts';
import { Nothing } from '../../parts/nothing.tsx';
import { count, duration, plural } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { at, hrefOf, route } from '../../state/route.ts';
import { overview, shownAt } from '../../state/shown.ts';
import { Canvas } from './canvas.tsx';
import { diagramOf, isOfChild, type Diagram } from './diagram.ts';
import { History, MissingEvent } from './history.tsx';
import { HISTORY_PAGE, useHistory } from './history-pages.ts';
import { instanceOf, positionAfter, takenMoves, timersByState, versionOf } from './instance.ts';
import { InstanceAside, timeLeft } from './instance-aside.tsx';
import { useLast } from './last.ts';
import { labelsOf, Offers, Section, SelectedState, timeOf } from './machine-aside.tsx';
import { OFFERED } from './offers.ts';
import { showsOnlyTransitions } from './only-transitions.tsx';
import { routeIdOf } from './route-id.ts';
import { PausesOfType } from '../../parts/pausing.tsx';

type LinkTo = (change: Readonly<Record<string, string>>) => string;

/** Events that are listed at first. */
const LISTED = 50;

/** Give each type its own `key`. */
export function UserMachine({ type }: { readonly type: string }) {
  const { filter } = route.value;
  const of = filter['of'] ?? null;
  const path = of === null ? null : `tasks/${encodeURIComponent(of)}`;
  const task = useFetched<Task>(path, { previews: true }).data;
  const { data: workflow, problem: noInstance } = useFetched<Workflow>(path && `${path}/workflow`, {
    limit: 200,
  });
  const listed = workflow?.saved.find(({ kind }) => kind === 'machine');
  // A list has only the preview of a large state.
  const isLarge = listed?.preview !== undefined;
  const whole = useFetched<Workflow>(isLarge ? `${path ?? ''}/workflow` : null, { value: 'machine' }).data;
  const saved = (isLarge ? whole?.saved[0] : listed)?.value;
  const version = useLast(of === null || workflow !== null ? { number: versionOf(saved) } : null)?.number;
  const { data: current, problem } = useFetched<Statechart>(`statecharts/${encodeURIComponent(type)}`, {
    version: version ?? filter['version'],
  });
  // The drawing stays, with its zoom, while another moment or version loads.
  const chart = useLast(current);
  const shape = useMemo(() => chart?.shape ?? null, [chart?.digest]);
  const diagram = useMemo(
    () => shape && diagramOf({ chart: shape, name: type, isCounted: true, isUsers: true }),
    [shape],
  );
  const instance = useMemo(() => shape && instanceOf(saved, shape), [saved, shape]);
  const [length, setLength] = useState(LISTED);
  const until = at.value === null ? null : (overview.value?.at ?? null);
  const { data: history, problem: noHistory } = useHistory(
    of,
    Math.max(length, HISTORY_PAGE),
    until,
    showsOnlyTransitions(),
  );
  const events = useMemo(
    () => history?.entries.filter((each) => each.at <= (until ?? Infinity)) ?? [],
    [history, until],
  );
  const event = events.find(({ number }) => String(number) === filter['event']);
  const position = useMemo(() => {
    if (workflow === null || instance === null || diagram === null) return null;
    const isPartial = events.at(-1)?.number !== 1 && instance.moves.at(-1)?.from.length !== 0;
    if (event !== undefined) return { ...positionAfter(diagram, events, event), isPartial };
    const ofChildren = instance.machines.flatMap(({ states }) => states);
    return {
      states: [...workflow.states, ...new Set(ofChildren)],
      moves: [...instance.moves, ...takenMoves(diagram, events)],
      visited: until === null ? (history?.visited ?? []) : [],
      isPartial,
      hasFailed: workflow.status === 'failed',
    };
  }, [workflow, instance, diagram, events, event]);
  const linkTo: LinkTo = (change) =>
    hrefOf({ view: 'machines', id: routeIdOf(type), filter: { ...filter, ...change } });
  if (diagram === null || instance === null) {
    return (
      <section class="canvas">
        <h1>{type}</h1>
        <Nothing isKnown={chart !== null} problem={problem}>
          This chart cannot be drawn: its shape was too large to store, or is invalid.
        </Nothing>
      </section>
    );
  }
  const states = current?.states ?? [];
  const selected =
    diagram.nodes.has(filter['state'] ?? '') && filter['state'] !== '' ? (filter['state'] ?? null) : null;
  const timers =
    workflow === null || hasEnded(workflow) || event !== undefined
      ? []
      : timersByState(diagram, position?.states ?? [], instance.timers);
  return (
    <>
      <section class="canvas">
        <h1>
          {of === null ? type : <a href={linkTo({ of: '', state: '', event: '' })}>{type}</a>}{' '}
          {workflow?.name ?? of}
        </h1>
        <p>
          {workflow !== null && event === undefined && (
            <Now {...{ diagram, workflow }} since={task?.entered_at} />
          )}
          {event !== undefined && (
            <>
              <b class="accent">{labelsOf(diagram, event.to)}</b> at {timeOf(event)}
              {' · '}
              <a class="accent" href={linkTo({ event: '' })}>
                Show the latest state
              </a>
            </>
          )}
          {of === null && current !== null && <Totals of={current} />}
          <span class="dim">{problem ?? noInstance ?? noHistory}</span>
        </p>
        {history !== null && event === undefined && filter['event'] !== undefined && (
          <MissingEvent {...{ history, events }} onLoad={setLength} />
        )}
        <Canvas
          name={type}
          noun="instance"
          counts={
            new Map(
              of === null ? states.map((each) => [each.state, each.open + each.failed + each.completed]) : [],
            )
          }
          failures={new Map(of === null ? states.map((each) => [each.state, each.failed]) : [])}
          timers={new Map([...timers].map(([state, timer]) => [state, timeLeft(timer)]))}
          hrefOf={(state) => linkTo({ state: state === selected ? '' : state })}
          {...{ diagram, position, selected }}
        />
      </section>
      <aside>
        <PausesOfType type={type} />
        {selected !== null && <SelectedState diagram={diagram} id={selected} close={linkTo({ state: '' })} />}
        {workflow !== null && selected === null && (
          <InstanceAside {...{ diagram, task, workflow, instance }}>
            {history !== null && history.total > 0 && (
              <History
                task={workflow.task_id}
                selected={event}
                onMore={() => setLength(length + HISTORY_PAGE)}
                {...{ diagram, history, events, length }}
              />
            )}
          </InstanceAside>
        )}
        {current !== null && (selected === null ? of === null : !isOfChild(selected)) && (
          <Instances chart={current} {...{ diagram, selected, linkTo }} />
        )}
        {current !== null && of === null && current.versions.length > 1 && (
          <Versions of={current} linkTo={linkTo} />
        )}
      </aside>
    </>
  );
}

function hasEnded({ status }: Workflow): boolean {
  return status === 'completed' || status === 'failed' || status === 'cancelled';
}

function Totals({ of: { open, failed, completed } }: { readonly of: Statechart }) {
  return (
    <>
      <b>{plural(open, 'open instance')}</b>
      {failed > 0 && <b class="bad">, {count(failed)} failed</b>}
      {completed > 0 && `, ${count(completed)} completed`}
    </>
  );
}

function Now(props: {
  readonly diagram: Diagram;
  readonly workflow: Workflow;
  readonly since: number | undefined;
}) {
  const { diagram, workflow, since } = props;
  const { states, status, task_id: id } = workflow;
  // A machine without child states lists none, even after it has saved its start.
  const unnamed = workflow.totals.saved > 0 ? 'its only state' : 'not started';
  return (
    <>
      {hasEnded(workflow) && <b class={status === 'failed' ? 'bad' : ''}>{status} in </b>}
      <b class="accent">{states.length === 0 ? unnamed : labelsOf(diagram, states)}</b>
      {since !== undefined && !hasEnded(workflow) && ` for ${duration(shownAt.value - since)}`}
      {' · '}
      <a class="accent" href={hrefOf({ view: 'tasks', id })}>
        View its timeline
      </a>
    </>
  );
}

interface InstancesProps {
  readonly chart: Statechart;
  readonly diagram: Diagram;
  readonly selected: string | null;
  readonly linkTo: LinkTo;
}

/** One list each for the failed, the open and the completed instances, of the chart or of the selected state. */
function Instances(props: InstancesProps) {
  const { chart, selected } = props;
  const counts = selected === null ? chart : chart.states?.find(({ state }) => state === selected);
  const groups = (['failed', 'open', 'completed'] as const).filter((group) => (counts?.[group] ?? 0) > 0);
  if (counts === undefined || groups.length === 0)
    return (
      <Section title="Instances">
        <p class="dim">{selected === null ? 'None.' : 'None in this state.'}</p>
      </Section>
    );
  return (
    <>
      {groups.map((status) => (
        <Group key={status} {...props} status={status} total={counts[status]} />
      ))}
    </>
  );
}

function Group({
  chart,
  diagram,
  selected,
  linkTo,
  status,
  total,
}: InstancesProps & { readonly status: string; readonly total: number }) {
  const filter = { type: chart.task_type, status, state: selected ?? '' };
  const limit = status === 'open' ? OFFERED : OFFERED / 3;
  const { data } = useFetched<Page<Task>>('tasks', { ...filter, order: 'newest', limit, preview: 0 });
  const offers = data?.items.map(({ task_id: id, name, waiting }) => ({
    id,
    name: name ?? id,
    note: labelsOf(diagram, waiting?.states ?? []),
  }));
  return (
    <Offers
      title={`${count(total)} ${status}`}
      of={offers ?? null}
      open={route.value.filter['of'] ?? null}
      hrefOf={(id) => linkTo({ of: id, state: '', version: '', event: '' })}
      all={<a href={hrefOf({ view: 'tasks', filter })}>View in Tasks</a>}
    />
  );
}

function Versions({
  of: { versions, version },
  linkTo,
}: {
  readonly of: Statechart;
  readonly linkTo: LinkTo;
}) {
  return (
    <Offers
      title="Versions"
      of={versions.toReversed().map((each) => ({ id: String(each), name: `version ${each}`, note: '' }))}
      open={String(version)}
      hrefOf={(id) => linkTo({ version: id })}
    />
  );
}
