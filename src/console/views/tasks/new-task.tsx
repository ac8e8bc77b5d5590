/** The form that submits a task. It is prefilled from the latest task of the chosen type. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { OptionField } from '../../../domain/tasks/option-fields.ts';
import type { OptionName } from '../../../domain/tasks/options.ts';
import { read } from '../../api/request.ts';
import type { Page, Task } from '../../api/shapes.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { useCreating } from '../../parts/creating.ts';
import { Field } from '../../parts/field.tsx';
import { Panel } from '../../parts/panel.tsx';
import { whyNot } from '../../state/session.ts';
import { draftLike, emptyDraft, hintOf, optionFields, pathOf, requestOf, type TaskDraft } from './draft.ts';

/** The options that the form always shows. The others are folded away while they are empty. */
const common: readonly OptionName[] = ['target', 'priority', 'maxRetries', 'requiredCapabilities', 'delayMs'];
const commonFields = common.flatMap((name) => optionFields.filter(({ option }) => option === name));
const otherFields = optionFields.filter((field) => !commonFields.includes(field));

export function NewTask({ types }: { readonly types: readonly string[] }) {
  const [draft, setDraft] = useState(emptyDraft);
  const { isBusy, problems, refusal, onSubmit } = useCreating('tasks', 'task_id', () => requestOf(draft));
  const optionField = (field: OptionField) => {
    const path = pathOf(field);
    return (
      <Field
        key={path}
        name={field.label}
        hint={hintOf(field)}
        isNumber={field.value.kind === 'integer'}
        problem={problems[path]}
        value={draft.options[path] ?? ''}
        onChange={(value) =>
          setDraft((latest) => ({ ...latest, options: { ...latest.options, [path]: value } }))
        }
      />
    );
  };
  // Stays open once it has held a value, so that it does not close while the user clears a field.
  const hasOthers = useRef(false);
  hasOthers.current ||= otherFields.some((field) => (draft.options[pathOf(field)] ?? '') !== '');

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
  useLayoutEffect(() => typeField()?.focus(), []);
  return (
    <Panel
      title="New task"
      state={<span class="dim">Choose an existing type to prefill the form from its latest task.</span>}
    >
      <form ref={form} class="region form" onSubmit={onSubmit}>
        <Field
          name="Type"
          isRequired
          usual={types}
          problem={problems['task_type']}
          value={draft.type}
          onChange={chooseType}
        />
        {commonFields.slice(0, 1).map(optionField)}
        <Field
          name="Payload"
          hint="any JSON, given to the handler"
          lines={8}
          problem={problems['payload']}
          value={draft.payload}
          onChange={(payload) => setDraft((latest) => ({ ...latest, payload }))}
        />
        {commonFields.slice(1).map(optionField)}
        <details class="long" open={hasOthers.current}>
          <summary>More options</summary>
          <div class="form">{otherFields.map(optionField)}</div>
        </details>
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
        {refusal !== null && (
          <p class="bad long" role="alert">
            {refusal}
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
