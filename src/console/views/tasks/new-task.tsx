/** The form that submits a task. It is prefilled from the latest task of the chosen type. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import { change, read } from '../../api/request.ts';
import type { Page, Task, Problems } from '../../api/shapes.ts';
import { useActing } from '../../parts/acting.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { Field } from '../../parts/field.tsx';
import { Panel } from '../../parts/panel.tsx';
import { useKeyOf } from '../../parts/request-key.ts';
import { go } from '../../state/route.ts';
import { whyNot } from '../../state/session.ts';
import { draftLike, emptyDraft, requestOf, type TaskDraft } from './draft.ts';

export function NewTask({ types }: { readonly types: readonly string[] }) {
  const [draft, setDraft] = useState(emptyDraft);
  const [wrong, setWrong] = useState<Problems>({});
  const { isBusy, problem, fields, act } = useActing();
  const keyOf = useKeyOf();
  const problems = { ...fields, ...wrong };
  const bind = (name: Exclude<keyof TaskDraft, 'isVotedOn'>) => ({
    value: draft[name],
    onChange: (value: string) => setDraft((latest) => ({ ...latest, [name]: value })),
  });

  const form = useRef<HTMLFormElement>(null);
  const typeField = (): HTMLInputElement | null | undefined => form.current?.querySelector('input');
  const given = useRef(emptyDraft);
  const chooseType = (type: string): void => {
    setDraft((latest) => ({ ...latest, type }));
    if (!types.includes(type)) return;
    void latestOf(type).then((task) => {
      // Do not prefill once the user has moved to another field.
      if (task === undefined || document.activeElement !== typeField()) return;
      const like = draftLike(task);
      const before = given.current;
      // Do not overwrite the user's edits.
      setDraft((latest) => (isSame(latest, { ...before, type }) ? like : latest));
      given.current = like;
    });
  };
  const submit = (): void => {
    const { body, problems: found } = requestOf(draft);
    setWrong(found);
    if (Object.keys(found).length > 0) return;
    act(async () => {
      const { task_id: id } = await change<Pick<Task, 'task_id'>>('POST', 'tasks', body, {
        'Idempotency-Key': keyOf(body),
      });
      go({ id });
    });
  };
  useLayoutEffect(() => typeField()?.focus(), []);
  const isUnnamed = problem !== null && Object.keys(fields).length === 0;
  return (
    <Panel
      title="New task"
      state={
        <span class="dim">Choose a type that the fleet knows, and the form begins like its latest task.</span>
      }
    >
      <form
        ref={form}
        class="region form"
        onSubmit={(event) => {
          event.preventDefault();
          submit();
        }}
      >
        <Field
          name="Type"
          isRequired
          usual={types}
          problem={problems['task_type']}
          value={draft.type}
          onChange={chooseType}
        />
        <Field
          name="Target"
          hint="what it is done to; the list finds it"
          problem={problems['target']}
          {...bind('target')}
        />
        <Field
          name="Payload"
          hint="any JSON, given to the handler"
          lines={8}
          problem={problems['payload']}
          {...bind('payload')}
        />
        <Field
          name="Priority"
          hint="1 to 10; 10 goes first"
          isNumber
          problem={problems['priority']}
          {...bind('priority')}
        />
        <Field
          name="Retries"
          hint="how often it is tried again"
          isNumber
          problem={problems['max_retries']}
          {...bind('retries')}
        />
        <Field
          name="Capabilities"
          hint="an agent needs all of them: gpu, linux"
          problem={problems['required_capabilities']}
          {...bind('capabilities')}
        />
        <Field
          name="Not before"
          hint="seconds from now"
          isNumber
          problem={problems['delay_ms']}
          {...bind('delay')}
        />
        <label class="entry long">
          <span>
            <input
              class="tick"
              type="checkbox"
              checked={draft.isVotedOn}
              onChange={({ currentTarget }) => setDraft({ ...draft, isVotedOn: currentTarget.checked })}
            />{' '}
            The fleet has to approve it
          </span>
        </label>
        {isUnnamed && (
          <p class="bad long" role="alert">
            {problem}
          </p>
        )}
        <ActButton tone="main" why={whyNot.value} isBusy={isBusy}>
          Submit the task
        </ActButton>
      </form>
    </Panel>
  );
}

function isSame(one: TaskDraft, other: TaskDraft): boolean {
  return JSON.stringify(one) === JSON.stringify(other);
}

async function latestOf(type: string): Promise<Task | undefined> {
  const { items } = await read<Page<Task>>('tasks', { type, order: 'newest', limit: 1 });
  return items[0];
}
