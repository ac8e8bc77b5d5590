/** The retries that discard something: everything, a message, or cancelled children. Each asks first. */
import type { Task, Workflow } from '../../api/shapes.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { useActing } from '../../parts/acting.ts';
import { plural } from '../../parts/wording.ts';
import { whyNot } from '../../state/session.ts';
import { time } from '../../state/shown.ts';
import { currentCallOf, isActor, type Call } from '../actor/calls.ts';
import { retryTask, type Retry } from './retrying.tsx';
import { callLabel } from '../../../domain/workflows/current-call.ts';

function Repair({
  task,
  isLeading = false,
  ...retry
}: Retry & { readonly task: Task; readonly isLeading?: boolean }) {
  const { isBusy, act } = useActing();
  return (
    <ActButton
      why={whyNot.value}
      isBusy={isBusy}
      tone={isLeading ? 'main' : ''}
      onPress={() => act((change) => retryTask(change, task, retry))}
    >
      {retry.name}
    </ActButton>
  );
}

export function isRepairable({ status, retry_advice: advice }: Task): boolean {
  return (
    time.value !== 'past' && (status === 'suspended' || (status === 'failed' && advice?.allows !== 'none'))
  );
}

const SKIP_DETAIL =
  'The actor keeps the state from before this call, and takes the next. Its undos run, the effects of its other steps stay, and its open children are cancelled.';

/** For a call that runs or waits. A failed or diverged actor has its `Repairs`. */
export function DropCall({ task, call: { number, type } }: { readonly task: Task; readonly call: Call }) {
  if (time.value === 'past' || task.ended_at !== null || task.diverged !== undefined) return null;
  return (
    <Repair
      task={task}
      request={{ skip: true, call: number }}
      name={`Drop ${callLabel({ number, type })}`}
      yes="Drop it"
      detail={
        task.status === 'running'
          ? `If it hangs, first restart its agent instead. ${SKIP_DETAIL}`
          : SKIP_DETAIL
      }
    />
  );
}

/** The alternatives to a plain Retry. `isLeading`: the page recommends a retry from the start. */
export function Repairs(props: {
  readonly task: Task;
  readonly workflow: Workflow;
  readonly isLeading?: boolean;
}) {
  const { task, workflow, isLeading = false } = props;
  if ((task.status !== 'failed' && task.diverged === undefined) || !isRepairable(task)) return null;
  // A retry from the start would discard an actor's state.
  if (isActor(task)) {
    const call = currentCallOf({ task, workflow });
    return (
      call !== undefined && (
        <Repair
          task={task}
          request={{ skip: true }}
          name={`Skip the call of ${call.type ?? ''}`}
          yes="Skip it"
          detail={SKIP_DETAIL}
        />
      )
    );
  }
  // A run that is partly undone takes only a plain retry, and one that is undone only `fresh`.
  const undoing = task.waiting?.undoing;
  if (undoing === 'begun') return null;
  const skip = undoing === undefined ? skipOf(task, workflow) : null;
  return (
    <>
      <Repair
        task={task}
        isLeading={isLeading}
        request={{ fresh: true }}
        name="Retry from the start"
        detail={`This discards ${plural(workflow.totals.saved, 'saved value')} and cancels its open children. Every step runs again.`}
      />
      {skip !== null && <Repair task={task} request={{ skip: true }} {...skip} />}
    </>
  );
}

/** Null unless `skip` would do more than a plain retry. It never offers to drop a child's result. */
function skipOf(task: Task, { messages, children }: Workflow): Pick<Retry, 'name' | 'detail'> | null {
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
  return {
    name: `Retry without message ${number}`,
    detail:
      'The task goes on as if that message had never been sent, and may wait for another. Do this only if the message itself is wrong: a plain retry keeps it.',
  };
}
