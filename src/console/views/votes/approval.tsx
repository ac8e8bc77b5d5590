/** Shows what a vote would approve, and asks for confirmation before a ballot is sent. */
import { signal } from '@preact/signals';
import { Fragment } from 'preact';
import { proposingTask } from '../../../domain/base/proposal.ts';
import { APPROVAL_TYPE } from '../../../domain/votes/vote-title.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { isVoterOnly, read, Refusal, Unconfirmed } from '../../api/request.ts';
import type { Proposal, Task } from '../../api/shapes.ts';
import { Json } from '../../parts/json.tsx';
import { ask } from '../../parts/question.tsx';
import { capitalised, clock } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';
import { isMoving, shownAt } from '../../state/shown.ts';
import { titleOf } from '../tasks/task-link.ts';
import type { Decision } from './ballot.ts';
import { headingOfVote } from './subject.ts';
import { SubmitterLink } from '../tasks/submitter.tsx';

const TITLE_MAX = 160;

const wording: Readonly<Record<Decision, { readonly verb: string; readonly yes: string }>> = {
  approve: { verb: 'Approve', yes: 'Confirm approval' },
  reject: { verb: 'Reject', yes: 'Confirm rejection' },
  abstain: { verb: 'Abstain on', yes: 'Confirm abstention' },
};

/** What the leader records as the proposer of a caller without a name. */
const unnamedProposers: ReadonlySet<string> = new Set(['client', 'http', 'mcp']);

/** What is shown of a task that waits for a vote. */
type TaskSummary = Pick<Task, 'task_type' | 'target' | 'payload' | 'payload_preview'>;

/** The data of a task's approval, as the leader writes it. */
interface ApprovalData extends Pick<Task, 'target' | 'payload'> {
  readonly type: string;
  readonly payloadPreview?: NonNullable<Task['payload_preview']>;
}

const pathOf = (id: string): string => `consensus/proposals/${encodeURIComponent(id)}`;

/** The task as its proposal describes it. */
function taskIn({ task, data }: Proposal): TaskSummary | null {
  if (task === null || data === null) return null;
  const { type, target, payload, payloadPreview: preview } = data as ApprovalData;
  return { task_type: type, target, payload, ...(preview && { payload_preview: preview }) };
}

/** A proposal has only the start of a large payload. A user who may read the task is shown more. */
function taskToRead(proposal: Proposal | null): string | null {
  const isCut = proposal !== null && taskIn(proposal)?.payload_preview !== undefined;
  return isCut && !isVoterOnly.value ? `tasks/${proposal.task ?? ''}` : null;
}

/** The proposal with its whole data, which lists cut. Null until it has been read. */
export function useWholeProposal(id: string): Proposal | null {
  // While another moment loads, the vote on display may not have existed then.
  return useFetched<Proposal>(isMoving.value ? null : pathOf(id), {}, { isConstant: true }).data;
}

export function Subject({ id }: { readonly id: string }) {
  const proposal = useWholeProposal(id);
  return proposal === null ? null : <SubjectOf proposal={proposal} />;
}

/** `proposal` must have its whole data. */
export function SubjectOf({ proposal }: { readonly proposal: Proposal }) {
  const { data: task } = useFetched<Task>(taskToRead(proposal), {}, { isConstant: true });
  return <Facts proposal={proposal} task={task ?? taskIn(proposal)} />;
}

function Facts({ proposal, task }: { readonly proposal: Proposal; readonly task: TaskSummary | null }) {
  const path = pathOf(proposal.proposal_id);
  const { payload = proposal.data, payload_preview: preview } = task ?? {};
  const facts = Object.entries({
    Type: task?.task_type,
    Name: proposal.task_name,
    Target: task?.target,
    Submitter: proposal.submitter && <SubmitterLink submitter={proposal.submitter} />,
  }).filter(([, value]) => (value ?? '') !== '');
  const isEmpty = preview === undefined && ['null', '{}', '""'].includes(JSON.stringify(payload));
  // The type alone would only repeat the title, unless that is a description.
  const hasFacts = facts.length > (task !== null && headingOfVote(proposal).subject === '' ? 1 : 0);
  if (!hasFacts && isEmpty) return null;
  return (
    <div class="approval">
      {hasFacts && (
        <dl class="facts one">
          {facts.map(([name, value]) => (
            <Fragment key={name}>
              <dt>{name}</dt>
              <dd>{value}</dd>
            </Fragment>
          ))}
        </dl>
      )}
      {!isEmpty && (
        <Json value={payload} preview={preview} from={task === null ? path : `${path}/payload`} width={36} />
      )}
    </div>
  );
}

/** Who asks, such as `isolate_host, proposed by alice at 14:02`. */
export function Origin({ proposal }: { readonly proposal: Proposal }) {
  const { proposal_type: type, description, proposer, task } = proposal;
  const isOfType = task !== null && proposingTask(proposer) === task;
  // The title of a vote without a task and a description begins with its type.
  const hasType = task === null ? description !== '' : type !== APPROVAL_TYPE;
  const verb = isOfType ? 'required by the definition of its type, asked' : 'proposed';
  return (
    <>
      {hasType ? `${type}, ${verb}` : capitalised(verb)}
      {!isOfType && !unnamedProposers.has(proposer) && (
        <>
          {' by '}
          <Proposer name={proposer} />
        </>
      )}
      {` at ${clock(proposal.opened_at, shownAt.value)}`}
    </>
  );
}

/** Who proposed a vote. A task is named and linked. */
function Proposer({ name }: { readonly name: string }) {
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

const IN_DOUBT = 'Your ballot was not confirmed, but it may still be counted.';
/** The proposal of the latest ballot whose outcome is unknown. */
const inDoubt = signal<string | null>(null);

/** Show it beside the buttons of a ballot. */
export function BallotDoubt({ id }: { readonly id: string }) {
  return (
    inDoubt.value === id && (
      <p class="warn" role="status">
        {IN_DOUBT}
      </p>
    )
  );
}

function tooLateText({ status }: Proposal): string {
  return `This ballot was not counted: the vote has ended as ${status}.`;
}

async function notCounted(id: string, cause: Refusal): Promise<Error> {
  const now = await read<Proposal>(pathOf(id)).catch(() => null);
  const hasEnded = now !== null && now.status !== 'open';
  return new Error(hasEnded ? tooLateText(now) : `This ballot was not counted: ${cause.message}`, { cause });
}

/** The dialog is built from a fresh read of the proposal, and does not change while it is open. */
export async function confirmBallot(
  id: string,
  ballot: { readonly decision: Decision; readonly voter?: string; readonly reason?: string },
  onCast: () => void = () => undefined,
): Promise<void> {
  const { decision } = ballot;
  const proposal = await read<Proposal>(pathOf(id));
  if (proposal.status !== 'open') throw new Error(tooLateText(proposal));
  const taskPath = taskToRead(proposal);
  const task = taskPath === null ? taskIn(proposal) : await read<Task>(taskPath);
  // A submitter may write any description, so the question names the task itself.
  const { title } = headingOfVote(task === null ? proposal : { ...proposal, description: '' });
  const { verb, yes } = wording[decision];
  ask({
    title: `${verb} ${truncated(title, TITLE_MAX).replace(/\?$/, '')}?`,
    detail: <Origin proposal={proposal} />,
    body: <Facts proposal={proposal} task={task} />,
    yes,
    no: 'Go back',
    isGrave: decision === 'reject',
    act: async (change) => {
      try {
        await change('POST', `${pathOf(id)}/ballots`, ballot);
      } catch (cause) {
        if (cause instanceof Refusal && cause.status < 500) throw await notCounted(id, cause);
        if (!(cause instanceof Unconfirmed || cause instanceof Refusal)) throw cause;
        inDoubt.value = id;
        throw new Unconfirmed(IN_DOUBT, { cause });
      }
      if (inDoubt.value === id) inDoubt.value = null;
      onCast();
    },
  });
}
