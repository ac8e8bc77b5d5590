/** The retries that discard something: everything, a message, or a step with what followed it. Each asks first. */
import type { Discards } from '../../../domain/base/events.ts';
import { shellQuoted } from '../../../lib/suggestions.ts';
import { change } from '../../api/request.ts';
import type { Task, Workflow } from '../../api/shapes.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { ask } from '../../parts/question.tsx';
import { plural } from '../../parts/wording.ts';
import { whyNot } from '../../state/session.ts';
import { time } from '../../state/shown.ts';

interface RepairProps {
  readonly task: Task;
  readonly request: Discards;
  readonly name: string;
  readonly detail: string;
}

function Repair({ task, request, name, detail }: RepairProps) {
  const { task_id: id } = task;
  const flag =
    request.from === undefined ? Object.keys(request).join('') : `from ${shellQuoted(request.from)}`;
  const question = {
    title: `${name}?`,
    detail,
    yes: name,
    no: 'Leave it',
    command: `conclave retry ${id} --${flag}`,
    act: () => change('POST', `tasks/${id}/retry`, request),
  };
  return (
    <ActButton why={whyNot.value} onPress={() => ask(question)}>
      {name}
    </ActButton>
  );
}

function isRepairable({ status, retry_advice: advice }: Task): boolean {
  return (
    time.value !== 'past' && (status === 'suspended' || (status === 'failed' && advice?.allows !== 'none'))
  );
}

/** The alternatives to the panel's Retry. */
export function Repairs({ task, workflow }: { readonly task: Task; readonly workflow: Workflow }) {
  if (task.status !== 'failed' || !isRepairable(task)) return null;
  const needsRestart = task.retry_advice?.allows === 'restart';
  const hasSteps = workflow.saved.some(({ kind }) => kind !== 'machine');
  const hints = [
    needsRestart ? '' : 'Retry keeps what is saved, and retries the failed children that the task waits for.',
    hasSteps ? 'Open a step to retry from there.' : '',
  ];
  const skip = skipOf(task, workflow);
  return (
    <section class="region">
      <p class="dim">{hints.join(' ').trim()}</p>
      <div class="restarts">
        <Repair
          task={task}
          request={{ fresh: true }}
          name="Retry from the start"
          detail={`This discards ${plural(workflow.totals.saved, 'saved value')} and cancels its open children. Every step runs again.`}
        />
        {skip !== null && <Repair task={task} request={{ skip: true }} {...skip} />}
      </div>
    </section>
  );
}

/** Null unless `skip` would do more than a plain retry. It never offers to drop a child's result. */
function skipOf(task: Task, { messages, children }: Workflow): Pick<RepairProps, 'name' | 'detail'> | null {
  const blame = task.attempts.at(-1)?.blame;
  if (task.error?.name === 'ChildFailed') {
    const unread = new Set(messages.map(({ key }) => key));
    const statuses = new Map(children.map(({ key, status }) => [key, status]));
    const hasCancelled = [...unread].some((key) => statuses.get(key ?? '') === 'cancelled');
    if (!hasCancelled || blame?.is_stored === true) return null;
    return {
      name: 'Retry with new children',
      detail:
        'The children that were cancelled are submitted again, and start from the beginning. The others keep their work.',
    };
  }
  const number = blame === undefined ? messages[0]?.number : blame.message;
  const isEnd = messages.some((each) => each.number === number && each.kind !== 'sent');
  if (number === undefined || isEnd) return null;
  return { name: `Retry without message ${number}`, detail: 'The task never reads that message.' };
}

/** `step` is a row of the task's steps. */
export function RetryFrom({
  task,
  step,
}: {
  readonly task: Task;
  readonly step: { readonly name: string; readonly kind: string };
}) {
  if (!isRepairable(task) || step.kind === 'machine') return null;
  const from = step.name;
  return (
    <div class="restarts">
      <Repair
        task={task}
        request={{ from }}
        name="Retry from this step"
        detail={`${from} and every step that ended after it run again, with new keys. Their children are cancelled and submitted again, and their messages are read again.`}
      />
    </div>
  );
}
