/** Offers to lower the version of a type's tasks, for a task that needs a version which no agent has. */
import { FIRST_VERSION } from '../../../domain/versions/versions.ts';
import { change } from '../../api/request.ts';
import type { Explanation, Task } from '../../api/shapes.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { ask } from '../../parts/question.tsx';
import { forbids } from '../../state/session.ts';
import { time } from '../../state/shown.ts';

export function LowerVersion({ task, why }: { readonly task: Task; readonly why: Explanation }) {
  if (why.missing_version === undefined || time.value === 'past') return null;
  const type = task.task_type;
  const version = why.missing_version.highest ?? FIRST_VERSION;
  const name = `Lower to version ${version}`;
  const question = {
    title: `Lower all tasks of ${type} to version ${version}?`,
    detail: `Do this after a rollback. Version ${version} then continues every open or failed task of this type, and reads what the newer code has stored or sent.`,
    yes: name,
    no: 'Leave them',
    command: `conclave lower-version ${type} ${version}`,
    act: () => change('POST', 'tasks/lower-version', { task_type: type, version }),
  };
  return (
    <div class="restarts">
      <ActButton why={forbids('admin')} onPress={() => ask(question)}>
        {name}
      </ActButton>
    </div>
  );
}
