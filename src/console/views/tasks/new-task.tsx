/** The form that submits a task. Its payload starts from the type's schema, and it sends only the options that the user fills in. */
import { useLayoutEffect, useRef, useState } from 'preact/hooks';
import type { OptionField } from '../../../domain/tasks/option-fields.ts';
import type { OptionName } from '../../../domain/tasks/options.ts';
import { read } from '../../api/request.ts';
import type { Page, Task, TaskType, TaskTypes } from '../../api/shapes.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { useCreating } from '../../parts/creating.ts';
import { Field } from '../../parts/field.tsx';
import { readJson } from '../../parts/json-text.ts';
import { Panel } from '../../parts/panel.tsx';
import { formOf, outlineOf, starterText } from '../../schemas/outline.ts';
import { useWarning } from '../../schemas/use-warning.ts';
import { useDefinition } from '../../state/definitions.ts';
import { useFetched } from '../../state/fetched.ts';
import { hrefOf } from '../../state/route.ts';
import { whyNot } from '../../state/session.ts';
import { defaultOf, draftLike, emptyDraft, hintOf, optionFields, pathOf, requestOf } from './draft.ts';

/** The options that the form always shows. The others are folded away while they are empty. */
const common: readonly OptionName[] = ['target', 'priority', 'maxRetries', 'requiredCapabilities', 'delayMs'];
const commonFields = common.flatMap((name) => optionFields.filter(({ option }) => option === name));
const otherFields = optionFields.filter((field) => !commonFields.includes(field));

const TYPES_MAX = 500;
const once = { isConstant: true };

/** `used`: the types of the retained tasks. */
export function NewTask({ types: used }: { readonly types: readonly string[] }) {
  const [draft, setDraft] = useState(emptyDraft);
  const listed = useFetched<TaskTypes>('types', { limit: TYPES_MAX, schemas: false }, once).data?.types ?? [];
  const types = [...new Set([...used, ...listed.map(({ task_type: type }) => type)])].sort();
  const type = types.includes(draft.type.trim()) ? draft.type.trim() : null;
  const definition = useDefinition(type);
  const latest = useFetched<Page<Task>>(type && 'tasks', { type, order: 'newest', limit: 1 }, once).data
    ?.items[0];
  // Null until the user has edited the payload.
  const [typed, setTyped] = useState<string | null>(null);
  const schema = formOf(definition?.schemas?.payload);
  const payload = typed ?? starterText(schema);
  const warning = useWarning(schema, payload.trim() === '' ? null : readJson(payload).value);
  const { isBusy, problems, refusal, existing, onSubmit, onInput } = useCreating(
    'tasks',
    'task_id',
    () => requestOf({ ...draft, payload }),
    holderOf,
  );
  const copy = (task: Task): void => {
    const like = draftLike(task);
    setDraft(like);
    setTyped(like.payload);
  };
  const optionField = (field: OptionField) => {
    const path = pathOf(field);
    return (
      <Field
        key={path}
        name={field.label}
        hint={hintOf(field, definition?.defaults)}
        placeholder={defaultOf(field, definition?.defaults)}
        isNumber={field.value.kind === 'integer'}
        problem={problems[path]}
        value={draft.options[path] ?? ''}
        onChange={(value) =>
          setDraft((before) => ({ ...before, options: { ...before.options, [path]: value } }))
        }
      />
    );
  };
  // Stays open once it has held a value, so that it does not close while the user clears a field.
  const hasOthers = useRef(false);
  hasOthers.current ||= otherFields.some((field) => (draft.options[pathOf(field)] ?? '') !== '');

  const form = useRef<HTMLFormElement>(null);
  useLayoutEffect(() => form.current?.querySelector('input')?.focus(), []);
  return (
    <Panel title="New task" state={<span class="dim">{noteOf(definition)}</span>}>
      <form ref={form} class="region form" onSubmit={onSubmit} onInput={onInput}>
        <Field
          name="Type"
          isRequired
          usual={types}
          problem={problems['task_type']}
          value={draft.type}
          onChange={(text) => setDraft((before) => ({ ...before, type: text }))}
        />
        {commonFields.slice(0, 1).map(optionField)}
        <Field
          name="Payload"
          hint={(schema && outlineOf(schema)) ?? 'any JSON, passed to the handler'}
          warning={warning}
          lines={8}
          problem={problems['payload']}
          value={payload}
          onChange={setTyped}
        />
        {latest !== undefined && (
          <button type="button" class="button long" onClick={() => copy(latest)}>
            Copy the latest task of this type
          </button>
        )}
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
        {existing !== null && (
          <p class="warn long" role="alert">
            No task was created, because{' '}
            <a class="accent" href={hrefOf({ view: 'tasks', id: existing })}>
              an open task has this name
            </a>
            . It keeps its own payload.
          </p>
        )}
        <ActButton tone="main" why={whyNot.value} isBusy={isBusy}>
          Submit the task
        </ActButton>
      </form>
    </Panel>
  );
}

async function holderOf(body: object): Promise<string | undefined> {
  const { task_type: type, name } = body as { readonly task_type: string; readonly name?: string };
  if (name === undefined) return undefined;
  const { items } = await read<Page<Task>>('tasks', {
    type,
    name,
    status: 'open',
    order: 'newest',
    limit: 1,
    preview: 0,
    consistent: true,
  });
  return items[0]?.task_id;
}

function noteOf(definition: TaskType | null): string {
  const approval = definition?.has_approval === true ? ' The type declares an approval.' : '';
  return definition?.defaults === 'computed'
    ? `An option left empty gets the default that the type computes from the payload.${approval}`
    : `An option left empty gets the type's default.${approval}`;
}
