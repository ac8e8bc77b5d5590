/** A task's tags. Each leads to all tasks that have it. */
import type { Task } from '../../api/shapes.ts';
import { hrefOf } from '../../state/route.ts';

export function tagsIn({ tags = [], inherited_tags: inherited = [] }: Task): readonly string[] {
  return [...new Set([...inherited, ...tags])];
}

export function Tags({ task }: { readonly task: Task }) {
  return (
    <span class="task-tags">
      {tagsIn(task).map((tag) => (
        <a
          key={tag}
          href={hrefOf({ view: 'tasks', id: null, filter: { tag, status: 'all' } })}
          title={task.tags?.includes(tag) === true ? tag : `${tag} (inherited)`}
        >
          {tag}
        </a>
      ))}
    </span>
  );
}
