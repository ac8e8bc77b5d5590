/** Shows what a vote would approve, and asks for confirmation before a ballot is sent. */
import { isVoterOnly, read } from '../../api/request.ts';
import type { Proposal, Task } from '../../api/shapes.ts';
import { ask } from '../../parts/question.tsx';
import { useFetched } from '../../state/fetched.ts';
import { isMoving } from '../../state/shown.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { Json } from '../../parts/json.tsx';
import { proposingTask } from '../../../domain/base/proposal.ts';
import { hrefOf } from '../../state/route.ts';
import { titleOf } from '../tasks/task-link.ts';
import type { Decision } from './ballot.ts';

const TITLE_MAX = 160;

const wording: Readonly<Record<Decision, { readonly verb: string; readonly yes: string }>> = {
  approve: { verb: 'Approve', yes: 'Confirm approval' },
  reject: { verb: 'Reject', yes: 'Confirm rejection' },
  abstain: { verb: 'Abstain on', yes: 'Confirm abstention' },
};

/** The task that waits for a vote. Empty for a vote without a task. The proposer of such a vote is the task's submitter, or the task itself if its type requires the vote. */
export function AwaitingTask({ task: id, proposer }: Pick<Proposal, 'task' | 'proposer'>) {
  // While another moment loads, the vote on display may name a task that did not exist then.
  const path = id === null || isMoving.value ? null : `tasks/${id}`;
  const { data: task } = useFetched<Task>(path, {}, { isConstant: true });
  return task === null ? null : <TaskFacts task={task} submitter={proposer} />;
}

/** What is shown of a task that waits for a vote. `from` is the API path of its whole payload, if that is not the task's. */
type TaskSummary = Pick<Task, 'task_id' | 'task_type' | 'target' | 'payload' | 'payload_preview'> & {
  readonly from?: string;
};

/** The data of a task's approval, as the leader writes it. */
interface ApprovalData extends Pick<Task, 'target' | 'payload'> {
  readonly type: string;
  readonly payloadPreview?: NonNullable<Task['payload_preview']>;
}

const pathOf = (id: string): string => `consensus/proposals/${encodeURIComponent(id)}`;

/** The task as its proposal describes it, for a user who may not read tasks. */
function taskIn({ proposal_id: id, task, data }: Proposal): TaskSummary | null {
  if (task === null || data === null) return null;
  const { type, target, payload, payloadPreview: preview } = data as ApprovalData;
  return {
    task_id: task,
    task_type: type,
    target,
    payload,
    ...(preview && { payload_preview: preview }),
    from: `${pathOf(id)}/payload`,
  };
}

/** What a vote is about, from its proposal alone. It reads the proposal again, since lists cut long data. */
export function VotersSubject({ id }: { readonly id: string }) {
  const { data: proposal } = useFetched<Proposal>(pathOf(id), {}, { isConstant: true });
  if (proposal === null || proposal.data === null) return null;
  const task = taskIn(proposal);
  if (task !== null) return <TaskFacts task={task} submitter={proposal.proposer} />;
  return (
    <div class="approval">
      <Json value={proposal.data} from={pathOf(id)} width={36} />
    </div>
  );
}

/** Who proposed a vote. A task is named and linked. */
export function Proposer({ name }: { readonly name: string }) {
  const id = proposingTask(name);
  const path = id === null || isVoterOnly.value || isMoving.value ? null : `tasks/${id}`;
  const { data: task } = useFetched<Task>(path, { previews: true, exact: true }, { isConstant: true });
  if (id === null) return <>{name}</>;
  if (isVoterOnly.value) return <>a task</>;
  return (
    <a class="accent" href={hrefOf({ view: 'tasks', id })}>
      {task === null ? 'a task' : titleOf(task)}
    </a>
  );
}

function TaskFacts({ task, submitter }: { readonly task: TaskSummary; readonly submitter: string }) {
  const { payload, payload_preview: preview, from = `tasks/${task.task_id}` } = task;
  const isOfType = proposingTask(submitter) === task.task_id;
  return (
    <div class="approval">
      <dl class="facts one">
        <dt>Type</dt>
        <dd>{task.task_type}</dd>
        <dt>Target</dt>
        <dd>{task.target ?? 'none'}</dd>
        <dt>{isOfType ? 'Required by' : 'Submitter'}</dt>
        <dd>{isOfType ? 'the definition of its type' : <Proposer name={submitter} />}</dd>
      </dl>
      {(payload !== null || preview !== undefined) && (
        <Json value={payload} preview={preview} from={from} width={36} />
      )}
    </div>
  );
}

/** The dialog is built from a fresh read of the proposal and its task, and does not change while it is open. */
export async function confirmBallot(
  id: string,
  decision: Decision,
  send: () => Promise<unknown>,
): Promise<void> {
  const path = pathOf(id);
  const proposal = await read<Proposal>(path);
  const { task: taskId, proposer, proposal_type: type, description, data } = proposal;
  const task = taskId === null || isVoterOnly.value ? taskIn(proposal) : await read<Task>(`tasks/${taskId}`);
  const name = task === null ? `${type} ${description}` : `${task.task_type} ${task.target ?? ''}`;
  const { verb, yes } = wording[decision];
  ask({
    title: `${verb} ${truncated(name.trim(), TITLE_MAX)}?`,
    ...(task === null
      ? {
          detail: (
            <>
              Proposed by <Proposer name={proposer} />
            </>
          ),
        }
      : {}),
    body:
      task === null ? (
        data !== null && <Json value={data} from={path} />
      ) : (
        <TaskFacts task={task} submitter={proposer} />
      ),
    yes,
    no: 'Go back',
    isGrave: decision === 'reject',
    act: send,
  });
}
