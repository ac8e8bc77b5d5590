/** The panel of one row of the waterfall: its times and its values. */
import type { ComponentChildren } from 'preact';
import type { Task, Workflow } from '../../api/shapes.ts';
import { Json } from '../../parts/json.tsx';
import { Panel } from '../../parts/panel.tsx';
import { clock, clockWithMs, duration } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';
import { shownAt } from '../../state/shown.ts';
import { EventData } from '../machines/event-data.tsx';
import { instanceHref } from '../machines/route-id.ts';
import { Attempts } from '../tasks/attempts.tsx';
import { Failure } from '../tasks/failure.tsx';
import { Output, StepTries, StoredLogs } from '../tasks/output.tsx';
import { taskHref, titleOf } from '../tasks/task-link.ts';
import { Values } from '../tasks/task-panel.tsx';
import { ANSWER_ENVELOPE, answerIn, recipientTitle } from './answers.ts';
import { RowActions } from './row-actions.tsx';
import type { RunRow, Subject } from './rows.ts';
import { type Child, startedBy } from './run.ts';
import { RowIcon } from './waterfall.tsx';
import { failedStep } from '../../../domain/workflows/retry-consequences.ts';
import { KeptBallots, RecordedBallots } from '../votes/run-ballots.tsx';

type Fact = readonly [string, ComponentChildren];

export function RowPanel({ row, onClose }: { readonly row: RunRow; readonly onClose: () => void }) {
  const { label, kind, state, subject } = row;
  return (
    <Panel
      title={label}
      state={
        subject.kind !== 'more' && (
          <>
            <RowIcon row={row} /> {state}
            {kind !== '' && <span class="dim"> · {kind}</span>}
          </>
        )
      }
      facts={subject.kind === 'more' ? [] : factsOf(row)}
      footer={<RowActions row={row} />}
      onClose={onClose}
    >
      <Contents row={row} />
    </Panel>
  );
}

function factsOf({ from, to, state, undo, run: { task }, subject }: RunRow): Fact[] {
  const now = shownAt.value;
  const isOpen = state === 'running' || state === 'waiting';
  const time = clock(from, now) === clock(from, from) ? clockWithMs(from) : clock(from, now);
  const facts: Fact[] = [[to === null ? 'At' : 'Started', time]];
  if (to !== null) facts.push([isOpen ? 'So far' : 'Took', duration(to - from)]);
  if (undo !== undefined) facts.push(['Undo', undo]);
  if (subject.kind !== 'run')
    facts.push(['Part of', <Link href={taskHref(task.task_id)}>{titleOf(task)}</Link>]);
  return facts;
}

function Link({ href, children }: { readonly href: string; readonly children: ComponentChildren }) {
  return (
    <a class="accent" href={href}>
      {children}
    </a>
  );
}

function Part({ title, children }: { readonly title: string; readonly children: ComponentChildren }) {
  return (
    <section class="region">
      <h2>{title}</h2>
      {children}
    </section>
  );
}

function Contents({ row: { run, subject, key } }: { readonly row: RunRow }) {
  const { task } = run;
  switch (subject.kind) {
    case 'run':
      return <Attempts task={task} />;
    case 'step':
      return <Step task={task} workflow={run.workflow} of={subject} />;
    case 'try':
      return <Step task={task} workflow={run.workflow} of={{ ...subject, kind: 'step' }} />;
    case 'attempt':
      return <FailedAttempt task={task} number={subject.attempt} />;
    case 'child':
      return subject.child.kind === 'vote' ? <Vote of={subject.child} /> : <ChildTask of={subject.child} />;
    case 'message':
      return <Stored task={task} title="Message" query={{ message: String(subject.message.number) }} />;
    case 'event':
      return (
        <Part title="Event">
          <EventData task={task.task_id} of={subject.event} />
          <Link href={instanceHref(task, subject.event.number)}>Show it on the chart</Link>
        </Part>
      );
    case 'more':
      return (
        <p class="region">
          {key.endsWith(':more') ? (
            <Link href={instanceHref(task)}>View the whole history</Link>
          ) : (
            <Link href={hrefOf({ view: 'tasks', filter: { parent: task.task_id, status: 'all' } })}>
              List all children
            </Link>
          )}
        </p>
      );
  }
}

function Step(props: {
  readonly task: Task;
  readonly workflow: Workflow;
  readonly of: Extract<Subject, { kind: 'step' }>;
}) {
  const { task, workflow } = props;
  const { step, child } = props.of;
  if (child?.kind === 'child') return <ChildTask of={child} />;
  const started = startedBy(step);
  if (started !== null) return <OtherTask id={started} />;
  if (props.of.attempt !== undefined) return <FailedAttempt task={task} number={props.of.attempt} />;
  const record = workflow.saved.find(({ name }) => name === step.name);
  if (record?.kind === 'request') return <Request task={task} record={record} />;
  const isAsk = record?.kind === 'ask';
  const isFailure = record?.kind === 'failure';
  // The record of an open step or wait holds only bookkeeping.
  const hasValue = record !== undefined && record.kind !== 'sleep' && (step.state === 'done' || isFailure);
  const until = step.kind === 'sleep' && step.state === 'waiting' ? (record?.took_ms ?? null) : null;
  const name = isFailure ? (record.step ?? step.name) : step.name;
  return (
    <>
      {failedStep(task) === step.name && <Failure error={task.error} />}
      {child !== undefined && <Vote of={child} />}
      {until !== null && <Part title="Sleeps until">{clock(step.startedAt + until, shownAt.value)}</Part>}
      {step.kind === 'step' && <StepTries task={task} saved={workflow.saved} step={name} />}
      {/* An old record has only the step's latest error. */}
      {record?.kind === 'try' &&
        record.errors === undefined &&
        step.state !== 'failed' &&
        step.summary !== '' && <Part title="Latest try">{step.summary}</Part>}
      {hasValue && isAsk && child?.details === undefined && (
        <RecordedBallots task={task.task_id} name={name} />
      )}
      {hasValue && !isAsk && (
        <Stored
          task={task}
          title={isFailure ? 'Error' : step.kind === 'receive' ? 'Message' : 'Result'}
          query={{ value: step.name }}
          field={step.kind === 'call' ? 'outcomes' : undefined}
        />
      )}
    </>
  );
}

function Request({ task, record }: { readonly task: Task; readonly record: Workflow['saved'][number] }) {
  const { name, recipient, mark } = record;
  const answer = answerIn(record);
  return (
    <>
      {recipient !== undefined && (
        <Part title="Recipient">
          <Link href={taskHref(recipient.id)}>{recipientTitle(recipient)}</Link>
        </Part>
      )}
      {failedStep(task) === name && <Failure error={task.error} />}
      {(answer !== null || mark === 'refused') && <Answer task={task} name={name} />}
    </>
  );
}

function Answer({ task, name }: { readonly task: Task; readonly name: string }) {
  const path = `tasks/${task.task_id}/workflow`;
  const { data, problem } = useFetched<Workflow>(path, { value: name, preview: VALUE_LENGTH });
  const record = data?.saved[0];
  if (record === undefined) return <p class="region dim">{problem ?? '…'}</p>;
  const { value, preview } = record;
  const answer = answerIn(record);
  return (
    <Part title="Answer">
      {answer?.isReply === false ? (
        <p class="bad message">{answer.line}</p>
      ) : (
        <Json
          value={(value as { readonly value?: unknown } | null)?.value ?? null}
          preview={preview && { ...preview, text: preview.text.replace(ANSWER_ENVELOPE, '') }}
          from={`${path}?value=${encodeURIComponent(name)}`}
        />
      )}
    </Part>
  );
}

function FailedAttempt({ task, number }: { readonly task: Task; readonly number: number }) {
  const attempts = task.attempts.filter(({ attempt }) => attempt === number);
  return (
    <>
      <Failure error={attempts[0]?.error ?? undefined} />
      <StoredLogs attempts={attempts} />
    </>
  );
}

/** A saved value or an unread message. `field`: the part of the value that is meant for people, if it has it. */
function Stored(props: {
  readonly task: Task;
  readonly title: string;
  readonly query: Readonly<Record<string, string>>;
  readonly field?: string | undefined;
}) {
  const { task, title, query, field = '' } = props;
  const path = `tasks/${task.task_id}/workflow`;
  const { data, problem } = useFetched<Workflow>(path, { ...query, preview: VALUE_LENGTH });
  const item = data?.saved[0] ?? data?.messages[0];
  const value = item?.value ?? null;
  const part = field === '' ? undefined : (value as Readonly<Record<string, unknown>> | null)?.[field];
  return (
    <Part title={title}>
      {data === null ? (
        <p class="dim">{problem ?? '…'}</p>
      ) : (
        <Json
          value={part ?? value}
          preview={item?.preview}
          from={`${path}?${new URLSearchParams(query).toString()}`}
        />
      )}
    </Part>
  );
}

/** A longer value is shown by its beginning, with a link. */
const VALUE_LENGTH = 20_000;

function Vote({ of: { id, status, details } }: { readonly of: Child }) {
  const deadline = details?.deadline_at ?? null;
  return (
    <>
      <Part title="Vote">
        <p>{details?.name}</p>
        {status === 'open' && deadline !== null ? (
          <p>
            Waits for {details?.awaited.join(', ')} until {clock(deadline, shownAt.value)}
          </p>
        ) : (
          <p>{status}</p>
        )}
        {details !== undefined && <Link href={hrefOf({ view: 'votes', id })}>View the vote</Link>}
      </Part>
      {details !== undefined && <KeptBallots id={id} />}
    </>
  );
}

function ChildTask({ of: { id, details } }: { readonly of: Child }) {
  return details === undefined ? (
    <p class="region dim">This task is no longer kept.</p>
  ) : (
    <OtherTask id={id} />
  );
}

function OtherTask({ id }: { readonly id: string }) {
  const { data: task, problem } = useFetched<Task>(`tasks/${id}`, { previews: true });
  if (task === null) return <p class="region dim">{problem ?? '…'}</p>;
  return (
    <>
      <p class="region">
        <Link href={taskHref(id)}>Open {titleOf(task)}</Link>
      </p>
      <Failure error={task.error} task={task} />
      <Output task={task} />
      <Values task={task} />
    </>
  );
}
