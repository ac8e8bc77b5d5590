/** On the page of an ended run: leads to the newer one that has its name. */
import type { Page, Task } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { SLOW_PAUSE_MS, useFetched } from '../../state/fetched.ts';
import { isActor } from '../actor/calls.ts';
import { taskHref } from '../tasks/task-link.ts';

export function Namesake({ task }: { readonly task: Task }) {
  const { task_id: id, task_type: type, name } = task;
  // A successor has a link of its own.
  const mayBeReplaced = task.ended_at !== null && name !== undefined && task.successor === undefined;
  const query = { type, name, order: 'newest', limit: 1, preview: 0 };
  const { data } = useFetched<Page<Task>>(mayBeReplaced ? 'tasks' : null, query, { pauseMs: SLOW_PAUSE_MS });
  const [newest] = data?.items ?? [];
  if (
    !mayBeReplaced ||
    newest === undefined ||
    newest.task_id === id ||
    newest.submitted_at < task.submitted_at
  )
    return null;
  const noun = isActor(task) ? 'actor' : 'run';
  return (
    <p role="status">
      <Icon of="attention" tone="warn" /> This page shows an earlier {noun} with this name.{' '}
      <a class="accent" href={taskHref(newest.task_id)}>
        View the latest {noun}
      </a>
    </p>
  );
}
