/** The page of a run: where it stands and why, its waterfall, and its values. An actor's has its state and calls, and the waterfall of the current one. */
import { useCallback, useMemo, useState } from 'preact/hooks';
import type { Query } from '../../api/request.ts';
import type { Explanation, Workflow } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { Json } from '../../parts/json.tsx';
import { Nothing } from '../../parts/nothing.tsx';
import { useFetched } from '../../state/fetched.ts';
import { useKeys } from '../../state/keys.ts';
import { go, hrefOf, route } from '../../state/route.ts';
import { shownAt } from '../../state/shown.ts';
import { CallForm } from '../actor/call-form.tsx';
import { CallHistory, CurrentCall, LatestEvents, Reminders, WaitingCalls } from '../actor/call-lists.tsx';
import { currentCallOf, isActor, runOfCall } from '../actor/calls.ts';
import { RejectedCalls } from '../actor/rejections.tsx';
import { useLast } from '../machines/last.ts';
import { instanceHref } from '../machines/route-id.ts';
import { AttentionAbout } from '../overview/attention.tsx';
import { Chances } from '../tasks/chances.tsx';
import { TaskIndex } from '../tasks/indexed-fields.tsx';
import { Output } from '../tasks/output.tsx';
import { Actions, factsOf, Holds, Standing, Values } from '../tasks/task-panel.tsx';
import { BlockerChances, Failed, Waiting } from './cause.tsx';
import { Namesake } from './namesake.tsx';
import { RefusedMessages, useRefusedMessages } from './refused-messages.tsx';
import { RowPanel } from './row-panel.tsx';
import { rowsOf, type RunRow } from './rows.ts';
import { originOf, type RunTree } from './run.ts';
import { Diverged } from './diverged.tsx';
import { RunLoader } from './run-loader.ts';
import { SendMessage } from './send-message.tsx';
import { useTryStarts } from './try-starts.ts';
import { Waterfall } from './waterfall.tsx';
import { PausesOfType } from '../../parts/pausing.tsx';

const select = (row: string): void => go({ filter: { ...route.value.filter, row } }, false);

function shownRowsOf(run: RunTree, view: Parameters<typeof rowsOf>[1]): RunRow[] {
  if (!isActor(run.task)) return rowsOf(run, view);
  const call = currentCallOf(run);
  if (call === undefined) return [];
  return rowsOf(runOfCall(run, call), view).map((row) =>
    row.subject.kind === 'run' ? { ...row, label: call.type ?? '', kind: 'call' } : row,
  );
}

/** Give each run its own `key`. */
export function RunPage({ id }: { readonly id: string }) {
  const loader = useMemo(() => new RunLoader(), []);
  const [choices, setChoices] = useState<ReadonlyMap<string, boolean>>(new Map());
  const reader = (_: string, { at }: Query, abort: AbortSignal) =>
    loader.load(id, { moment: { at }, abort, choices });
  const { data, problem } = useFetched<RunTree>(id, { choices: JSON.stringify([...choices]) }, { reader });
  const { data: why } = useFetched<Explanation>(`tasks/${encodeURIComponent(id)}/explanation`);
  const last = useLast(data);
  const run = data === null && problem !== null ? null : last;
  const now = shownAt.value;
  const recorded = useMemo(
    () => (run === null ? [] : shownRowsOf(run, { now, choices })),
    [run, now, choices],
  );
  const rows = useTryStarts(recorded);
  const onFold = useCallback(
    ({ key, foldKey = key, isUnfolded }: RunRow) =>
      setChoices((before) => new Map(before).set(foldKey, isUnfolded !== true)),
    [],
  );
  useKeys({ Escape: () => go({ id: null, filter: { ...route.value.filter, row: '' } }) });
  const open = rows.find(({ key }) => key === route.value.filter['row']);
  if (run === null)
    return (
      <div class="region">
        <Back />
        <h1 class="sr">Task</h1>
        <Nothing isKnown={false} problem={problem} />
      </div>
    );
  const { task, workflow } = run;
  const call = currentCallOf(run);
  // The log of what has failed comes first. It is below the timeline, which it would move when it arrives.
  const loud = task.status === 'failed' ? originOf(run).task : null;
  return (
    <div class="sheet run">
      <article>
        <Heading run={run} why={why} problem={problem} />
        {task.ended_at === null && <PausesOfType type={task.task_type} />}
        <AttentionAbout name={task.task_id} />
        <div class="beside">
          {call !== undefined && <CurrentCall run={run} call={call} />}
          {isActor(task) && <RejectedCalls task={task} />}
          {task.status === 'failed' && <Failed run={run} rows={rows} />}
          {task.diverged !== undefined && <Diverged run={run} of={task.diverged} />}
          {task.status === 'suspended' && task.diverged === undefined && rows.length > 0 && (
            <Waiting run={run} why={why} />
          )}
          <Holds limits={why?.limits} />
          {why !== null && (
            <Chances
              task={task}
              why={why}
              isPending={task.status === 'pending' && why.limits === undefined}
            />
          )}
          <BlockerChances of={why?.blockers} />
        </div>
        {rows.length > 0 && (
          <Waterfall
            rows={rows}
            recorded={recorded}
            open={open?.key ?? null}
            onOpen={({ key }) => select(key)}
            onFold={onFold}
          />
        )}
        {loud !== null && (
          <div class="beside">
            <Output key={loud.task_id} task={loud} />
          </div>
        )}
        {isActor(task) ? (
          <div class="beside actor">
            <div>
              <Context
                id={task.task_id}
                title={task.ended_at === null || task.status === 'failed' ? 'State' : 'Last state'}
              />
              <TaskIndex task={task} />
              <CallForm task={task} workflow={workflow} />
              <LatestEvents id={task.task_id} />
              {loud !== task && <Output task={task} />}
            </div>
            <div>
              <WaitingCalls run={run} />
              <Reminders run={run} />
              <CallHistory id={task.task_id} isIndexed={task.index !== undefined} />
            </div>
          </div>
        ) : (
          <div class="beside">
            {loud !== task && <Output task={task} />}
            {task.waiting?.kind === 'machine' && <Context id={task.task_id} title="Context" />}
            <TaskIndex task={task} />
            <Values task={task} />
            <Messages run={run} />
          </div>
        )}
      </article>
      {open !== undefined && <RowPanel key={open.key} row={open} onClose={() => select('')} />}
    </div>
  );
}

function Messages({ run: { task, workflow } }: { readonly run: RunTree }) {
  const refused = useRefusedMessages(task);
  return (
    <>
      <SendMessage task={task} workflow={workflow} refused={refused?.items ?? []} />
      <RefusedMessages of={refused} />
    </>
  );
}

function Back() {
  const { view, filter } = route.value;
  return (
    <a class="back" href={hrefOf({ view, filter: { ...filter, row: '' } })}>
      <Icon of="back" /> {view === 'actors' ? 'Actors' : 'Tasks'}
    </a>
  );
}

/** These facts say nothing about an actor's calls. */
const notOfActors: ReadonlySet<string> = new Set(['Queue time', 'Statechart']);

function Heading(props: {
  readonly run: RunTree;
  readonly why: Explanation | null;
  readonly problem: string | null;
}) {
  const { run, why, problem } = props;
  const name = run.task.name ?? run.task.target ?? '';
  const { task } = run;
  return (
    <section class="region">
      <Back />
      <div class="title">
        <div>
          <h1>
            {name === '' ? (
              task.task_type
            ) : (
              <>
                <a class="dim" href={hrefOf({ view: 'types', id: task.task_type })}>
                  {task.task_type}
                </a>{' '}
                {name}
              </>
            )}
            {isActor(task) && <small class="kind-of-run">actor</small>}
          </h1>
          <p>
            <Standing task={task} why={why} /> {problem !== null && <span class="bad">{problem}</span>}
          </p>
          <Namesake task={task} />
        </div>
        <div class="pair">
          {task.waiting?.kind === 'machine' && (
            <a class="button" href={instanceHref(task)}>
              Chart and history
            </a>
          )}
          <Actions task={task} why={why} workflow={run.workflow} />
        </div>
      </div>
      <dl class="run-facts">
        {factsOf(task)
          .filter(([label]) => label !== 'Name' && !(isActor(task) && notOfActors.has(label)))
          .map(([label, value]) => (
            <div key={label}>
              <dt>{label}</dt>
              <dd>{value}</dd>
            </div>
          ))}
      </dl>
    </section>
  );
}

/** A larger state is only linked, since it is read again whenever the fleet changes. */
const STATE_LENGTH = 65_536;

function Context({ id, title }: { readonly id: string; readonly title: string }) {
  const path = `tasks/${id}/workflow`;
  const saved = useFetched<Workflow>(path, { value: 'machine', preview: STATE_LENGTH }).data?.saved[0];
  if (saved === undefined) return null;
  const { snapshot } = (saved.value ?? {}) as { readonly snapshot?: { readonly context?: unknown } | null };
  return (
    <section class="region" aria-label={title}>
      <h2>{title}</h2>
      <Json
        value={snapshot?.context ?? null}
        preview={saved.preview && { ...saved.preview, text: '' }}
        from={`${path}?value=machine`}
      />
    </section>
  );
}
