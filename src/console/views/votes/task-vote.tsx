/** The address `votes/task-ID`, which a workflow knows before it asks. It leads to the task's open vote as soon as there is one. */
import { useEffect } from 'preact/hooks';
import { SUBJECT_LENGTH } from '../../../domain/votes/vote-title.ts';
import { isVoterOnly } from '../../api/request.ts';
import type { Page, Proposal, Task } from '../../api/shapes.ts';
import { useFetched } from '../../state/fetched.ts';
import { go, hrefOf } from '../../state/route.ts';
import { taskHref } from '../tasks/task-link.ts';
import { headingOfVote } from './subject.ts';
import { outcomeText } from './vote-list.tsx';

export const TASK_PREFIX = 'task-';

const path = 'consensus/proposals';

export function TaskVote({ task }: { readonly task: string }) {
  const query = { task, preview: SUBJECT_LENGTH };
  const open = useFetched<Page<Proposal>>(path, { ...query, inbox: true });
  const decided = useFetched<Page<Proposal>>(path, {
    ...query,
    status: 'decided',
    order: 'newest',
    limit: 5,
  });
  const all = open.data?.items ?? [];
  const own = all.filter((each) => each.awaits_caller === true);
  const choices = own.length > 0 ? own : all;
  // Among several votes the user must choose, since they would take any default for the one that was meant.
  const only = choices.length === 1 ? choices[0]?.proposal_id : undefined;
  useEffect(() => {
    if (only !== undefined) go({ id: only }, false);
  }, [only]);
  if (only !== undefined || (open.data ?? open.problem) === null) return null;
  return (
    <article class="region">
      <h1>
        {open.problem ??
          (all.length > 0
            ? 'This task has several open votes'
            : `This task has no open vote${isVoterOnly.value ? ' for you' : ''}`)}
      </h1>
      {open.data !== null && all.length === 0 && <Outlook id={task} />}
      {[...all, ...(decided.data?.items ?? [])].map((each) => (
        <p key={each.proposal_id}>
          <a class="accent" href={hrefOf({ view: 'votes', id: each.proposal_id })}>
            {headingOfVote(each).title}
          </a>{' '}
          <span class="dim">{each.status === 'open' ? 'open' : outcomeText(each)}</span>
        </p>
      ))}
    </article>
  );
}

/** Whether a vote is still to come. A voter may not read the task, and so cannot be told. */
function Outlook({ id }: { readonly id: string }) {
  const taskPath = isVoterOnly.value ? null : `tasks/${encodeURIComponent(id)}`;
  const { data: task, problem } = useFetched<Task>(taskPath, { previews: true });
  if (isVoterOnly.value)
    return (
      <p class="dim">It may have ended, or ask other people. If it asks you, this page shows the vote.</p>
    );
  if (task === null) return <p class="dim">{problem}</p>;
  const hasEnded = task.ended_at !== null && task.successor === undefined;
  return (
    <p class="dim">
      {hasEnded ? `It has ended as ${task.status}.` : 'If it opens one, this page shows it.'}{' '}
      <a class="accent" href={taskHref(id)}>
        View the task
      </a>
    </p>
  );
}
