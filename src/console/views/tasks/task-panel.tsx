/** The detail panel of a plain task: its status and explanation, attempts, payload and result. The page of a run shares its parts. */
import { taskVersionText } from '../../../domain/versions/version-text.ts';
import type { ComponentChildren } from 'preact';
import { useLayoutEffect } from 'preact/hooks';
import { runningStepsText } from '../../../domain/workflows/running-steps-text.ts';
import type { Explanation, Task, Workflow } from '../../api/shapes.ts';
import { useActing } from '../../parts/acting.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { Icon } from '../../parts/icon.tsx';
import { Json } from '../../parts/json.tsx';
import { Panel } from '../../parts/panel.tsx';
import { ask } from '../../parts/question.tsx';
import { Sentence } from '../../parts/sentence.tsx';
import { clock, duration, count } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { go, hrefOf } from '../../state/route.ts';
import { whyNot } from '../../state/session.ts';
import { overview, shownAt } from '../../state/shown.ts';
import { Attempts } from './attempts.tsx';
import { impactOf, questionOf } from './bulk.ts';
import { Chances } from './chances.tsx';
import { Share } from './columns.tsx';
import { Failure } from './failure.tsx';
import { canChange, type Change } from './filter.ts';
import { TaskIndex } from './indexed-fields.tsx';
import { Output } from './output.tsx';
import { isStuck, lifetimeText, markOf, retriesText } from './standing.ts';
import { isRun, taskHref, titleOf } from './task-link.ts';
import { optionFacts } from '../../../domain/tasks/option-fields.ts';
import { snakeCase } from '../../../lib/snake-case.ts';
import { AttentionAbout } from '../overview/attention.tsx';
import { isActor } from '../actor/calls.ts';
import { instanceHref } from '../machines/route-id.ts';
import { PausesOfType, scopeText } from '../../parts/pausing.tsx';
import { RecipientLink } from './recipient-link.tsx';
import { Tags, tagsIn } from './tags.tsx';
import { askingAgain, isPlainRetryLeading, retryTask } from '../run/retrying.tsx';
import { carriedText } from '../../../domain/base/carried.ts';
import { SourceFacts, sourceOfTask, SourceProblems, SourceStanding } from './source-panel.tsx';
import { SubmitterLink } from './submitter.tsx';
import { read } from '../../api/request.ts';
import { LiftLimit } from '../schedules/lift-limit.tsx';
import { ownStatusLineOf } from './status-line.ts';
import { namesAndRest } from '../../../lib/name-list.ts';

/** `onRun` is called if the task turns out to need a page. */
export function TaskPanel({ id, onRun }: { readonly id: string; readonly onRun: () => void }) {
  const path = `tasks/${encodeURIComponent(id)}`;
  const { data: task, problem } = useFetched<Task>(path, { exact: true, previews: true });
  const { data: why } = useFetched<Explanation>(`${path}/explanation`);
  const source = sourceOfTask(id);
  const needsPage = task !== null && source === undefined && isRun(task);
  useLayoutEffect(() => {
    if (needsPage) onRun();
  }, [needsPage]);
  if (task === null || needsPage) return <Panel title="Task" state={problem ?? '…'} />;
  return (
    <Panel
      title={task.message_for === undefined ? titleOf(task) : task.task_type}
      state={source === undefined ? <Standing task={task} why={why} /> : <SourceStanding source={source} />}
      actions={<Actions task={task} why={why} />}
      facts={source === undefined ? factsOf(task) : []}
      footer={source && <SourceFacts source={source} />}
    >
      {source === undefined ? <AttentionAbout name={task.task_id} /> : <SourceProblems source={source} />}
      {task.ended_at === null && <PausesOfType type={task.task_type} />}
      <Holds limits={why?.limits} />
      <Attempts task={task} />
      <Failure error={task.error} task={task} />
      <Output key={id} task={task} />
      {why !== null && (
        <Chances task={task} why={why} isPending={task.status === 'pending' && why.limits === undefined} />
      )}
      <TaskIndex task={task} />
      {source === undefined && <Values task={task} />}
    </Panel>
  );
}

export function Values({ task }: { readonly task: Task }) {
  const exact = `tasks/${task.task_id}?exact=true`;
  return (
    <>
      {task.result !== undefined && task.successor === undefined && (
        <section class="region">
          <header>
            <h2>Result</h2>
          </header>
          <Json value={task.result} preview={task.result_preview} from={exact} />
        </section>
      )}
      <section class="region">
        <header>
          <h2>{task.message_for === undefined ? 'Payload' : 'Refused message'}</h2>
          {task.result === undefined && task.message_for === undefined && (
            <span>no result{task.ended_at === null ? ' yet' : ''}</span>
          )}
        </header>
        <Json value={task.payload} preview={task.payload_preview} from={exact} />
      </section>
    </>
  );
}

export function Standing({ task, why }: { readonly task: Task; readonly why: Explanation | null }) {
  const { glyph, tone } = markOf(task, isStuck(task, overview.value));
  const text = lifetimeText(task, shownAt.value) ?? ownStatusLineOf(task, why, shownAt.value);
  return (
    <span class={tone === 'bad' ? 'bad' : ''}>
      <Icon of={glyph} tone={tone} /> <Sentence text={text} />
      {task.running_steps !== undefined && (
        <>
          , in {task.running_steps.total === 1 ? 'step' : 'steps'}{' '}
          <b>{runningStepsText(task.running_steps)}</b>
        </>
      )}
      {task.status === 'running' && task.progress !== null && <Share of={task.progress.share} />}
      {task.proposal !== null && (
        <>
          {' '}
          <a class="accent" href={hrefOf({ view: 'votes', id: task.proposal })}>
            View the vote
          </a>
        </>
      )}
      {task.successor !== undefined && (
        <>
          {' '}
          <a class="accent" href={taskHref(task.successor)}>
            View the successor
          </a>
        </>
      )}
    </span>
  );
}

type Fact = readonly [string, ComponentChildren];

export function factsOf(task: Task): readonly Fact[] {
  const { required_capabilities: required, run_timeout_ms: timeout, ended_at: endedAt } = task;
  const now = shownAt.value;
  const facts: Fact[] = [
    ['Id', <span class="id">{task.task_id}</span>],
    ['Priority', task.priority],
    ['Submitted', clock(task.submitted_at, now)],
  ];
  if (task.submitter !== undefined) facts.push(['Submitter', <SubmitterLink submitter={task.submitter} />]);
  // No agent runs the task that keeps a refused message.
  if (task.message_for === undefined)
    facts.push(['Retries', task.daemon === undefined ? retriesText(task.max_retries) : 'unlimited']);
  if (task.daemon !== undefined) facts.push(['Kind', 'daemon']);
  if (endedAt !== null)
    facts.push(['Ended', clock(endedAt, now)], ['Duration', duration(endedAt - task.submitted_at)]);
  if (task.waiting_ms !== undefined) facts.push(['Queue time', duration(task.waiting_ms)]);
  if (task.run_ms !== undefined) facts.push(['Ran', duration(task.run_ms)]);
  if (required.length > 0) facts.push(['Requires', <code>{required.join(', ')}</code>]);
  if (task.parent !== undefined)
    facts.push([
      'Parent',
      <a class="accent" href={taskHref(task.parent)}>
        View the parent
      </a>,
    ]);
  if (task.message_for !== undefined) facts.push(['Message for', <RecipientLink id={task.message_for} />]);
  if (task.predecessor !== undefined)
    facts.push([
      'Continues',
      <a class="accent" href={taskHref(task.predecessor)}>
        View the predecessor
      </a>,
    ]);
  if (task.failure_hook !== undefined) {
    const { id, status } = task.failure_hook;
    facts.push([
      'Failure hook',
      id === null ? (
        'due'
      ) : (
        <a class={status === 'failed' ? 'bad' : 'accent'} href={taskHref(id)}>
          {status}
        </a>
      ),
    ]);
  }
  if (task.tick !== undefined) {
    const { schedule } = task.tick;
    facts.push([
      'Schedule',
      <a class="accent" href={hrefOf({ view: 'schedules', id: schedule })}>
        {schedule}
      </a>,
    ]);
  }
  const version = taskVersionText(task.version, task.start_version, task.ran_version);
  if (version !== null) facts.push(['Version', version]);
  facts.push(['Statechart', <ChartLink task={task} />]);
  if (timeout !== null) facts.push(['Timeout', duration(timeout)]);
  facts.push(...optionFacts({ ...task, tags: undefined }, 'console', snakeCase));
  if (task.carried !== undefined) facts.push(['Carried', carriedText(task.carried)]);
  if (tagsIn(task).length > 0) facts.push(['Tags', <Tags task={task} />]);
  return facts;
}

const END_ACTOR = 'End and discard the state';

interface ActionsProps {
  readonly task: Task;
  readonly why: Explanation | null;
  readonly workflow?: Workflow;
}

export function Actions({ task, why, workflow }: ActionsProps) {
  const { isBusy, problem, act } = useActing();
  const path = `tasks/${task.task_id}`;
  const [flag, query] = isActor(task) ? [' --force', '?force=true'] : ['', ''];
  // After a restore, a run may have finished since the backup, so the operator chooses whether it cleans up.
  const isHeld = overview.value?.status.hold !== undefined && !isActor(task);
  const [cancelFlag, cancelQuery] = isHeld ? [' --cleanup', '?cleanup=true'] : [flag, query];
  const prepareCancel = async (): Promise<void> => {
    const { cleanup } = await read<Explanation>(`${path}/explanation`);
    const impact = {
      total: 1,
      ...impactOf([task], shownAt.value),
      cleanups: cleanup === undefined ? ('none' as const) : ('all' as const),
    };
    const command = `conclave cancel ${task.task_id}${cancelFlag}`;
    ask({
      ...questionOf('cancel', {
        impact,
        selected: 1,
        command,
        found: { actors: Number(isActor(task)), last_tries: cleanup?.last_tries ?? 0 },
      }),
      title: `Cancel ${titleOf(task)}?`,
      yes: 'Cancel the task',
      ...(isHeld && {
        detail:
          'The fleet is held after a restore. If this task finished after the backup, its cleanup undoes finished work: use “Force cancel” instead.',
      }),
      ...(isActor(task) && {
        title: `End ${titleOf(task)}?`,
        yes: END_ACTOR,
        no: 'Keep the actor',
        detail: 'Calls that have not begun a step go to a new actor of its name.',
      }),
      act: (change) => change('DELETE', `${path}${cancelQuery}`),
    });
  };
  const cancel = (): void => act(prepareCancel);
  const cancelChildren = (): void =>
    ask({
      title: `Cancel the children of ${titleOf(task)}?`,
      detail: 'The task stays failed, and can still be retried.',
      yes: 'Cancel its children',
      no: 'Keep them',
      command: `conclave cancel ${task.task_id}`,
      act: (change) => change('DELETE', path),
    });
  const force = (): void =>
    ask({
      title: `End ${titleOf(task)} now?`,
      points: [
        task.cleanup === undefined
          ? {
              glyph: 'cancelled',
              tone: 'warn',
              text: isStopping ? 'Its handler may still be running' : 'Nothing is undone',
            }
          : {
              glyph: 'cancelled',
              tone: 'warn',
              text: 'Its cleanup is cut short',
              more: 'so what it holds may not be released',
            },
      ],
      yes: 'End it now',
      no: isStopping ? 'Keep waiting' : 'Keep the task',
      command: `conclave cancel ${task.task_id} --force`,
      act: (change) => change('DELETE', `${path}?force=true`),
    });
  const steps = task.unfinished?.steps ?? [];
  const finish = (): void =>
    ask({
      title: `Finish ${titleOf(task)}?`,
      detail:
        steps.length === 0
          ? 'Its cleanup continues.'
          : `This runs ${namesAndRest(steps)}, and the steps that follow, although the run was cancelled.`,
      yes: 'Finish it',
      no: 'Leave it',
      command: `conclave retry ${task.task_id} --finish`,
      act: (change) => change('POST', `${path}/retry`, { finish: true }),
    });
  const dismiss = (): void =>
    ask({
      title: `Dismiss ${titleOf(task)}?`,
      detail: 'It no longer counts as unfinished, and cannot be finished afterwards.',
      yes: 'Dismiss it',
      no: 'Leave it',
      command: `conclave cancel ${task.task_id} --force`,
      act: (change) => change('DELETE', `${path}?force=true`),
    });
  const remove = (): void =>
    ask({
      title: `Delete ${task.task_type} ${task.name ?? task.target ?? ''}?`,
      detail: `Its ${isActor(task) ? 'state, calls' : 'payload, result, steps'}, output and history are removed. This cannot be undone.`,
      yes: 'Delete the task',
      no: 'Keep it',
      command: `conclave delete ${task.task_id}${flag}`,
      act: (change) => change('POST', `${path}/delete${query}`).then(() => go({ id: null })),
    });
  const isInstance = (task.waiting?.states.length ?? 0) > 0;
  const isStopping = task.cleanup !== undefined || task.status === 'cancelling';
  const advice = task.retry_advice;
  const isPaused = task.can_retry_now === true;
  const retry = (): void =>
    act((change) =>
      retryTask(change, task, { request: isPaused ? { now: true } : {}, name: `Retry ${titleOf(task)}` }),
    );
  // Cancelling a failed task stops only its children, unless it is an actor or has a cleanup to run.
  const endsIfCancelled = task.status === 'failed' && (isActor(task) || why?.cleanup !== undefined);
  const button = (how: Change, name: string, press: () => void, isLeading = false) =>
    (canChange(how, task.status) ||
      (how === 'retry' ? task.diverged !== undefined || isPaused : endsIfCancelled)) && (
      <ActButton why={whyNot.value} isBusy={isBusy} tone={isLeading ? 'main' : ''} onPress={press}>
        {name}
      </ActButton>
    );
  return (
    <>
      {problem !== null && (
        <span class="bad" role="alert">
          {problem}
        </span>
      )}
      {advice?.allows === 'any' && task.parent !== undefined && (
        <a class="button" href={taskHref(task.parent)}>
          Open the parent
        </a>
      )}
      {!isStopping &&
        button('cancel', isActor(task) ? END_ACTOR : isHeld ? 'Cancel and clean up' : 'Cancel', cancel)}
      {(isStopping || ((isHeld || isInstance) && canChange('cancel', task.status))) && (
        <ActButton why={whyNot.value} isBusy={isBusy} tone={isStopping ? 'danger' : ''} onPress={force}>
          Force cancel
        </ActButton>
      )}
      {task.status === 'failed' &&
        why !== null &&
        !endsIfCancelled &&
        (task.waiting?.open_children ?? 0) > 0 && (
          <ActButton why={whyNot.value} isBusy={isBusy} onPress={cancelChildren}>
            Cancel its children
          </ActButton>
        )}
      {advice?.can_ask_again === true &&
        button('retry', askingAgain.name, () => act((change) => retryTask(change, task, askingAgain)), true)}
      {(advice?.allows ?? 'any') === 'any' &&
        button('retry', isPaused ? 'Retry now' : 'Retry', retry, isPlainRetryLeading(task, workflow))}
      {task.unfinished !== undefined && (
        <>
          <ActButton why={whyNot.value} isBusy={isBusy} onPress={finish}>
            Finish
          </ActButton>
          <ActButton why={whyNot.value} isBusy={isBusy} onPress={dismiss}>
            Dismiss
          </ActButton>
        </>
      )}
      {task.ended_at !== null && task.successor === undefined && (
        <ActButton why={whyNot.value} isBusy={isBusy} onPress={remove}>
          Delete
        </ActButton>
      )}
    </>
  );
}

/** The link from a task to its statechart: its machine's if it is an instance, otherwise that of every task. */
function ChartLink({ task }: { readonly task: Task }) {
  const { kind, states = [] } = task.waiting ?? {};
  const lifecycle = hrefOf({ view: 'machines', id: 'task', filter: { of: task.task_id } });
  return (
    <a class="accent" href={kind === 'machine' ? instanceHref(task) : lifecycle}>
      {kind === 'machine' ? states.join(', ') || 'its machine' : 'task lifecycle'}
    </a>
  );
}

/** The limits that hold a task, and when each will have capacity. */
export function Holds({ limits = [] }: { readonly limits: Explanation['limits'] | undefined }) {
  if (limits.length === 0) return null;
  const now = shownAt.value;
  return (
    <section class="region">
      <header>
        <h2>Held by {limits.length === 1 ? 'a limit' : 'limits'}</h2>
        <a href={hrefOf({ view: 'limits' })}>All limits</a>
      </header>
      <ol class="list">
        {limits.map(({ name, scope, kind, used, max, room_at: roomAt }) => (
          <li key={`${name} ${kind}`}>
            <Icon of={kind === 'running' ? 'running' : 'scheduled'} />
            <p>
              {scopeText(scope)}: {count(used)} of {count(max)}{' '}
              {kind === 'running' ? 'running' : 'starts used'}
              <small>
                {roomAt === null
                  ? `room when ${used > max ? `${count(used - max + 1)} of them end` : 'one of them ends'}`
                  : `room at ${clock(roomAt, now)}, in ${duration(roomAt - now)}`}
                {scope !== name && `; set by ${name}`}
              </small>
            </p>
            <LiftLimit name={name} />
          </li>
        ))}
      </ol>
    </section>
  );
}
