/** The sections of the task panel for a task that waits: what wakes it, its steps, children and messages. */
import { OUTLINE_PREVIEW_LENGTH } from '../../../domain/workflows/workflow-outline.ts';
import { read, type Query } from '../../api/request.ts';
import type { Task, Workflow } from '../../api/shapes.ts';
import { Icon, type Glyph } from '../../parts/icon.tsx';
import { clock, count, duration } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { shownAt, time } from '../../state/shown.ts';
import { Children } from './children.tsx';
import { Messages } from './messages.tsx';
import { Repairs } from './repairs.tsx';
import { Steps } from './steps.tsx';

const query = { preview: OUTLINE_PREVIEW_LENGTH };

export function WorkflowSections({ task }: { readonly task: Task }) {
  const path = task.waiting === undefined ? null : `tasks/${task.task_id}/workflow`;
  const { data: workflow, problem } = useFetched<Workflow>(path, query, { reader: readAllPages });
  if (workflow === null) return problem === null ? null : <p class="region bad">{problem}</p>;
  return (
    <>
      {task.status === 'suspended' && <Wakes task={task} wake={workflow.wake} />}
      <Repairs task={task} workflow={workflow} />
      <Steps task={task} saved={workflow.saved} />
      <Children workflow={workflow} />
      <Messages task={task} workflow={workflow} />
    </>
  );
}

async function readAllPages(path: string, asked: Query, abort: AbortSignal): Promise<Workflow> {
  let whole = await read<Workflow>(path, asked, abort);
  while (whole.next_cursor !== null) {
    const page = await read<Workflow>(path, { ...asked, cursor: whole.next_cursor }, abort);
    whole = {
      ...page,
      saved: [...whole.saved, ...page.saved],
      messages: [...whole.messages, ...page.messages],
      children: [...whole.children, ...page.children],
    };
  }
  return whole;
}

/** A task that waits for its name has no wake condition, and its status says so. */
function Wakes({ task, wake }: { readonly task: Task; readonly wake: Workflow['wake'] }) {
  if (wake === null) return null;
  const conditions = conditionsOf(task, wake, shownAt.value);
  return (
    <section class="region">
      <header>
        <h2>{time.value === 'past' ? 'Waited for' : 'Waits for'}</h2>
        {conditions.length > 1 && <span>whichever comes first</span>}
      </header>
      <ul class="wakes">
        {conditions.map(([glyph, text]) => (
          <li key={glyph}>
            <Icon of={glyph} /> {text}
          </li>
        ))}
        {conditions.length === 0 && <li>Nothing: it can only be cancelled</li>}
      </ul>
    </section>
  );
}

function conditionsOf(
  { waiting }: Task,
  { at, messages = 'any', children = 'any' }: NonNullable<Workflow['wake']>,
  now: number,
): (readonly [Glyph, string])[] {
  const open = children === 'none' ? 0 : (waiting?.open_children ?? 0);
  const conditions: (readonly [Glyph, string])[] = [];
  if (open === 1) conditions.push(['pending', 'The end of its open child or vote']);
  if (open > 1)
    conditions.push([
      'pending',
      `The end of ${children === 'all' ? 'all' : 'one of'} ${count(open)} open children`,
    ]);
  if (messages === 'any') conditions.push(['message', 'Any message']);
  else if (messages.length > 0) conditions.push(['message', `A message of type ${messages.join(' or ')}`]);
  if (at !== undefined) conditions.push(['scheduled', `${clock(at, now)}, in ${duration(at - now)}`]);
  return conditions;
}
