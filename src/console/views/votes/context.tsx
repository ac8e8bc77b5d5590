/** The sidebar of a vote: its waiting task, and earlier votes on the same type of task. */
import type { Explanation, Page, Proposal, Task } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { duration } from '../../parts/wording.ts';
import { SLOW_PAUSE_MS, useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';
import { shownAt } from '../../state/shown.ts';
import { barsOf } from './shares.ts';
import { markOf, openedText } from './vote-list.tsx';
import { markOf as markOfTask } from '../tasks/standing.ts';
import { titleOf } from '../tasks/task-link.ts';
import { headingOfVote } from './subject.ts';
import { SUBJECT_LENGTH } from '../../../domain/votes/vote-title.ts';
import { isVoterOnly } from '../../api/request.ts';

/** Number of earlier votes listed. */
const BEFORE = 5;

export function Context({ proposal }: { readonly proposal: Proposal }) {
  const { proposal_id: like, task, status } = proposal;
  const query = { like, status: 'decided', order: 'newest', limit: BEFORE, preview: SUBJECT_LENGTH };
  const before =
    useFetched<Page<Proposal>>('consensus/proposals', query, { pauseMs: SLOW_PAUSE_MS }).data?.items ?? [];
  return (
    <>
      {task !== null && !isVoterOnly.value && <Waiting id={task} isOpen={status === 'open'} />}
      {before.length > 0 && (
        <section class="region">
          <header>
            <h2>Earlier votes</h2>
          </header>
          <ol class="list">
            {before.map((each) => (
              <Before key={each.proposal_id} proposal={each} />
            ))}
          </ol>
        </section>
      )}
    </>
  );
}

function Waiting({ id, isOpen }: { readonly id: string; readonly isOpen: boolean }) {
  const { data: task } = useFetched<Task>(`tasks/${id}`);
  const { data: why } = useFetched<Explanation>(isOpen ? `tasks/${id}/explanation` : null);
  if (task === null) return null;
  const { glyph, tone } = markOfTask(task, false);
  const able =
    why?.agents.filter(({ can_take: canTake }) => canTake).map(({ agent_id: agent }) => agent) ?? [];
  return (
    <section class="region">
      <header>
        <h2>{isOpen ? 'Task awaiting approval' : 'Task'}</h2>
      </header>
      <ol class="list">
        <li>
          <Icon of={isOpen ? 'ballot' : glyph} tone={isOpen ? 'accent' : tone} />
          <p>
            <a href={hrefOf({ view: 'tasks', id })}>{titleOf(task)}</a>
            <small>
              {isOpen ? `priority ${task.priority}${ableText(able)}` : task.status.replace('_', ' ')}
            </small>
          </p>
          <span class="age">{duration(shownAt.value - task.submitted_at, true)}</span>
        </li>
      </ol>
    </section>
  );
}

/** Names up to two agents, and otherwise gives their number. */
function ableText(agents: readonly string[]): string {
  if (agents.length === 0) return '; no agent can run it now';
  return `; ${agents.length > 2 ? `${agents.length} agents` : agents.join(' and ')} can run it`;
}

function Before({ proposal }: { readonly proposal: Proposal }) {
  const { proposal_id: id, status } = proposal;
  const { glyph } = markOf(status);
  const { title, subject } = headingOfVote(proposal);
  // The segment with the most weight.
  const [most] = (barsOf(proposal)[0]?.segments ?? []).toSorted((a, b) => b.weight - a.weight);
  return (
    <li>
      <Icon of={glyph} />
      <p>
        <a href={hrefOf({ view: 'votes', id })}>{title}</a>
        {subject !== '' && <small class="subject">{subject}</small>}
        <small>
          {status}
          {most !== undefined && status !== 'withdrawn' && `: ${most.text}`}
        </small>
        <small>{openedText(proposal)}</small>
      </p>
    </li>
  );
}
