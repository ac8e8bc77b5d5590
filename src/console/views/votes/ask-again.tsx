/** On the page of an expired vote: opens a new one for its task, if the fleet allows that. */
import type { Task } from '../../api/shapes.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { useActing } from '../../parts/acting.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';
import { whyNot } from '../../state/session.ts';
import { askingAgain, retryTask } from '../run/retrying.tsx';

export function AskAgain({ vote, taskId }: { readonly vote: string; readonly taskId: string }) {
  const { data: task } = useFetched<Task>(`tasks/${taskId}`, { previews: true });
  const { isBusy, problem, act } = useActing();
  if (task === null || task.proposal === null) return null;
  if (task.proposal !== vote)
    return (
      <p role="status">
        The question has been asked again.{' '}
        <a class="accent" href={hrefOf({ view: 'votes', id: task.proposal })}>
          View the new vote
        </a>
      </p>
    );
  if (task.retry_advice?.can_ask_again !== true) return null;
  return (
    <div class="restarts">
      <ActButton
        why={whyNot.value}
        isBusy={isBusy}
        tone="main"
        onPress={() => act((change) => retryTask(change, task, askingAgain))}
      >
        {askingAgain.name}
      </ActButton>
      {problem !== null && (
        <span class="bad" role="alert">
          {problem}
        </span>
      )}
    </div>
  );
}
