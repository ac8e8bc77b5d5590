/** Leads from a refused message to the task that it was sent to. */
import { taskHref } from './task-link.ts';

export function RecipientLink({ id }: { readonly id: string }) {
  return (
    <a class="accent" href={taskHref(id)}>
      View the recipient
    </a>
  );
}
