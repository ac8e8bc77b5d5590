/** The messages that a run's schema has refused. Each is kept as a failed task, whose retry delivers it. */
import { refusedMessageTypeOf } from '../../../domain/base/refused-message.ts';
import type { Page, Task } from '../../api/shapes.ts';
import { Icon } from '../../parts/icon.tsx';
import { clock, count } from '../../parts/wording.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';
import { overview, shownAt } from '../../state/shown.ts';

const SHOWN = 5;

/** Newest first. */
export function useRefusedMessages({ task_id: id, task_type: taskType }: Task): Page<Task> | null {
  const type = refusedMessageTypeOf(taskType);
  const hasAny = overview.value?.status.tasks.by_type[type] !== undefined;
  const query = { type, text: id, status: 'failed', order: 'newest', limit: SHOWN };
  return useFetched<Page<Task>>(hasAny ? 'tasks' : null, query).data;
}

export function RefusedMessages({ of }: { readonly of: Page<Task> | null }) {
  if (of === null || of.items.length === 0) return null;
  const { items, total } = of;
  return (
    <section class="region" aria-label="Refused messages">
      <header>
        <h2>Refused messages</h2>
        <span>
          {(total ?? 0) > items.length
            ? `the latest ${items.length} of ${count(total ?? 0)}`
            : 'newest first'}
        </span>
      </header>
      <ol class="calls">
        {items.map(({ task_id: id, error, submitted_at: at }) => (
          <li key={id}>
            <Icon of="failed" tone="bad" />
            <a href={hrefOf({ view: 'tasks', id })}>{error?.message}</a>
            <span class="dim">{clock(at, shownAt.value)}</span>
          </li>
        ))}
      </ol>
    </section>
  );
}
