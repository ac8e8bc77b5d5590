/** The detail panel of an agent: its state, running or lost tasks, recent attempts and capabilities. */
import { poolTexts } from '../../../domain/base/slots.ts';
import { withVersion } from '../../../domain/versions/version-text.ts';
import type { Agent, Page, Task } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { Nothing } from '../../parts/nothing.tsx';
import { Panel } from '../../parts/panel.tsx';
import { clock, duration, plural } from '../../parts/wording.ts';
import { SLOW_PAUSE_MS, useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';
import { shownAt, time } from '../../state/shown.ts';
import { AttentionAbout } from '../overview/attention.tsx';
import { restartsText } from '../tasks/standing.ts';
import { titleOf } from '../tasks/task-link.ts';
import { chosenAgent, AdminButton } from './admin-actions.tsx';
import { Silence, Standing } from './silence.tsx';
import { SHOWN_MS, SlotsDrawing } from './slots-drawing.tsx';
import { lostRuns, runsOf, sumOf, type Run } from './slots.ts';
import { isGone } from './wording.ts';

/** `row` is the list's data, shown until the agent itself has been fetched. */
export function AgentPanel({ id, row }: { readonly id: string; readonly row: Agent | undefined }) {
  const { data, problem } = useFetched<Agent>(`agents/${encodeURIComponent(id)}`);
  const agent = data ?? row;
  if (agent === undefined) return <Panel title={id} state={problem ?? '…'} />;
  const chosen = chosenAgent(agent);
  return (
    <Panel
      title={id}
      state={problem === null ? <Standing of={agent} hasGlyph /> : <span class="warn">{problem}</span>}
      actions={
        // Hide the actions if the agent cannot be fetched: it may have been removed.
        problem === null && (
          <>
            <AdminButton order={agent.state === 'draining' ? 'resume' : 'drain'} of={chosen} />
            <AdminButton order="remove" of={chosen} />
          </>
        )
      }
      facts={[
        ['Joined', clock(agent.joined_at, shownAt.value)],
        ['Completed', plural(agent.completed, 'task')],
        ...(isGone(agent) ? [] : [['Self-reported health', <Health key="health" of={agent} />] as const]),
        ['Priority', `${agent.priority}${agent.electable ? '' : ', not electable'}`],
      ]}
    >
      <AttentionAbout name={id} />
      {!isGone(agent) && <Pools of={agent} />}
      <Work of={agent} />
      <Abilities of={agent} />
    </Panel>
  );
}

function Health({ of }: { readonly of: Agent }) {
  if (of.health === null) return <>no heartbeat yet</>;
  return (
    <>
      {of.health.toFixed(2)},{' '}
      <span class="heard">
        <Silence of={of} /> ago
      </span>
    </>
  );
}

/** An agent that was given no `slots` has some for each kind of work, so a free one may not suit a waiting task. */
function Pools({ of: { pools } }: { readonly of: Agent }) {
  if (pools === undefined) return null;
  return (
    <section class="region" aria-label="Slots">
      <header>
        <h2>Slots in use</h2>
      </header>
      <ul>
        {pools.map(({ name, running, slots }) => (
          <li key={name}>
            {running} of {slots} for {poolTexts[name]}
          </li>
        ))}
      </ul>
    </section>
  );
}

const TASKS = 200;

function Work({ of }: { readonly of: Agent }) {
  const { agent_id: agent } = of;
  const now = shownAt.value;
  const running = useFetched<Page<Task>>('tasks', {
    agent,
    status: 'running',
    limit: TASKS,
    preview: 0,
  }).data;
  const newest = { order: 'newest', limit: TASKS, preview: 0 };
  const latest = useFetched<Page<Task>>('tasks', { agent, ...newest }).data;
  // A task that has failed here is usually retried elsewhere. Finding those takes a scan.
  const tried = useFetched<Page<Task>>(
    'tasks',
    { tried_on: agent, ...newest },
    { pauseMs: SLOW_PAUSE_MS },
  ).data;
  // A daemon may be older than all of those.
  const unfinished = useFetched<Page<Task>>(
    isGone(of) ? 'tasks' : null,
    { tried_on: agent, status: 'open', limit: TASKS, preview: 0 },
    { pauseMs: SLOW_PAUSE_MS },
  ).data;
  const known = new Map(
    [unfinished, tried, latest, running]
      .flatMap((page) => page?.items ?? [])
      .map((task) => [task.task_id, task]),
  );
  // A busy agent has more tasks in half an hour than are fetched, so start the drawing at the oldest fetched one.
  const firsts = [tried, latest].map((page) => page?.items[TASKS - 1]?.submitted_at ?? 0);
  const since = Math.max(now - SHOWN_MS, ...firsts);
  const runs = runsOf(agent, [...known.values()], since);
  // The scan is less recent than the other lists, so it says nothing about what runs now.
  const current = new Set([latest, running].flatMap((page) => page?.items ?? []));
  const open = runs.filter(({ task, to }) => to === null && current.has(task));
  const failure = runs.findLast(({ end }) => end === 'failed' || end === 'timedOut');
  return (
    <>
      {!isGone(of) && (
        <section class="region">
          <header>
            <h2>{time.value === 'past' ? 'Tasks running then' : 'Running tasks'}</h2>
            <span>
              {of.state === 'suspect' && open.length > 0 && 'reassigned if the agent is declared dead'}
            </span>
          </header>
          {open.length === 0 ? (
            <Nothing isKnown={latest !== null}>None</Nothing>
          ) : (
            <ol class="list">
              {open.map(({ task, from }) => (
                <Running key={task.task_id} task={task} age={now - from} />
              ))}
            </ol>
          )}
        </section>
      )}
      {isGone(of) && <Lost runs={lostRuns(of, [...known.values()])} />}
      {runs.length > 0 && (
        <section class="region">
          <header>
            <h2>Attempts</h2>
            <span>{sumOf(runs)}</span>
          </header>
          <SlotsDrawing runs={runs} span={{ from: since, to: now }} />
          {failure !== undefined && <LatestFailure agent={agent} run={failure} />}
        </section>
      )}
    </>
  );
}

function Lost({ runs }: { readonly runs: readonly Run[] }) {
  if (runs.length === 0) return null;
  return (
    <section class="region">
      <header>
        <h2>Lost tasks</h2>
      </header>
      <ol class="list">
        {runs.map(({ task, to }) => (
          <li key={task.task_id}>
            <Icon of="dead" tone="bad" />
            <p>
              <a class="accent" href={hrefOf({ view: 'tasks', id: task.task_id })}>
                {titleOf(task)}
              </a>
              <small>
                {time.value === 'past' ? 'then' : 'now'} {task.status.replace('_', ' ')}
              </small>
            </p>
            {to !== null && <time>{clock(to, shownAt.value)}</time>}
          </li>
        ))}
      </ol>
    </section>
  );
}

function LatestFailure({ agent, run: { task, from } }: { readonly agent: string; readonly run: Run }) {
  const { error } = task.attempts.find((each) => each.agent === agent && each.assigned_at === from) ?? {};
  return (
    <ol class="list">
      <li>
        <Icon of="failed" tone="bad" />
        <p>
          Latest failure: <a href={hrefOf({ view: 'tasks', id: task.task_id })}>{titleOf(task)}</a>
          <small>{error?.message}</small>
        </p>
        <span class="age">{duration(Math.max(0, shownAt.value - from), true)} ago</span>
      </li>
    </ol>
  );
}

function Running({ task, age }: { readonly task: Task; readonly age: number }) {
  const { task_id: id, attempt, progress } = task;
  const note = progress?.note ?? null;
  return (
    <li>
      <Icon of="running" />
      <p>
        <a href={hrefOf({ view: 'tasks', id })}>{titleOf(task)}</a>
        <small>
          {task.daemon === undefined
            ? `attempt ${attempt}`
            : `daemon, ${restartsText(task, shownAt.value) ?? 'no restart in the last hour'}`}
          {note !== null && `, ${note}`}
        </small>
      </p>
      <span class="age">
        {progress !== null && (
          <progress class="share" value={progress.share}>
            {Math.round(100 * progress.share)} %
          </progress>
        )}{' '}
        {duration(age, true)}
      </span>
    </li>
  );
}

function Abilities({ of }: { readonly of: Agent }) {
  const { capabilities, handles, labels, agent_id: id } = of;
  const can = handles.map((type) => (type === '*' ? 'any' : withVersion(type, of.versions)));
  const lines: readonly (readonly [string, string])[] = [
    ['Task types', can.join(', ') || 'none'],
    ['Capabilities', capabilities.join(', ') || 'none'],
    ...Object.entries(labels),
  ];
  return (
    <section class="region">
      <header>
        <h2>Profile</h2>
        <a href={hrefOf({ view: 'machines', id: 'agent', filter: { of: id } })}>View statechart</a>
      </header>
      <dl class="facts one">
        {lines.map(([name, value]) => (
          <>
            <dt>{name}</dt>
            <dd>{value}</dd>
          </>
        ))}
      </dl>
    </section>
  );
}
