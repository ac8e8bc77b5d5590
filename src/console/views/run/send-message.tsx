/** The form that sends a task a message. */
import { useRef, useState } from 'preact/hooks';
import { isRecord } from '../../../domain/base/fields.ts';
import { parseJson } from '../../../lib/parse/json.ts';
import type { Task, Workflow } from '../../api/shapes.ts';
import { useActing } from '../../parts/acting.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { Choices } from '../../parts/choices.tsx';
import { Field } from '../../parts/field.tsx';
import { readJson } from '../../parts/json-text.ts';

import { formOf, messageTypesOf, outlineOf, starterFields, starterText } from '../../schemas/outline.ts';
import { useWarning } from '../../schemas/use-warning.ts';
import { useDefinition } from '../../state/definitions.ts';
import { whyNot } from '../../state/session.ts';
import { time } from '../../state/shown.ts';
import { eventOutcomeText, sendEvent, type Sent } from './sending.ts';

interface Props {
  readonly task: Task;
  readonly workflow: Workflow;
  /** The messages that its schema has refused. */
  readonly refused: readonly Task[];
}

/** The last message that the form has stored. */
interface Stored extends Sent {
  readonly text: string;
  readonly message: unknown;
  /** The refused messages that were listed before. */
  readonly known: readonly string[];
}

/** The form is folded away unless the task waits for a message of a certain type. */
export function SendMessage(props: Props) {
  const { task, workflow } = props;
  const { wake } = workflow;
  // It stays open while the task reads a message.
  const isOpen = useRef(false);
  isOpen.current ||= typeof wake?.messages === 'object' && wake.messages.length > 0;
  if (task.ended_at !== null || time.value === 'past') return null;
  return (
    <section class="region">
      <details open={isOpen.current}>
        <summary>Send it a message</summary>
        <SendForm {...props} />
      </details>
    </section>
  );
}

/** Until the user types, it suggests the message that the task waits for. A refused message comes back, to be corrected. */
function SendForm({ task, workflow: { wake, messages: unread }, refused }: Props) {
  const [typed, setTyped] = useState<string | null>(null);
  const [wrong, setWrong] = useState<string | null>(null);
  const [stored, setStored] = useState<Stored | null>(null);
  const { isBusy, problem, act } = useActing();
  const isInstance = task.waiting?.kind === 'machine';
  const isRefused = refused.some(
    ({ task_id: id, payload }) =>
      stored?.known.includes(id) === false && JSON.stringify(payload) === JSON.stringify(stored.message),
  );
  const isUnwanted = isRefused || stored?.is_ignored === true;
  const edit = (text: string): void => {
    setTyped(text);
    setStored(null);
  };

  const awaited = typeof wake?.messages === 'object' ? wake.messages[0] : undefined;
  const messages = useDefinition(task.task_type)?.schemas?.messages;
  const textFor = (type: string): string =>
    JSON.stringify({ type, ...starterFields(messages, type) }, null, 2);
  const suggested = awaited === undefined ? starterText(formOf(messages)) : textFor(awaited);
  const text = typed ?? (isUnwanted ? stored?.text : undefined) ?? suggested;
  const { value } = readJson(text);
  const type = isRecord(value) ? value['type'] : undefined;
  const schema = formOf(messages, type);
  const warning = useWarning(schema, value);
  const submit = (event: Event): void => {
    event.preventDefault();
    const parsed = parseJson(text);
    setWrong(parsed.ok ? null : `The message ${parsed.message}`);
    if (!parsed.ok) return;
    const [message, known] = [parsed.value, refused.map(({ task_id: id }) => id)];
    setTyped(text);
    setStored(null);
    act(async (change) => {
      const sent = await (isInstance
        ? sendEvent(change, task.task_id, message)
        : change<Sent>('POST', `tasks/${task.task_id}/messages`, { message }));
      setStored({ ...sent, text, message, known });
      setTyped(null);
    });
  };
  const outcomeText = (sent: Stored): string => {
    if (isInstance) return eventOutcomeText('the event', sent);
    if (isRefused) return `The task has refused message ${sent.number}`;
    const isUnread = unread.some(({ number }) => number === sent.number);
    return `Stored as message ${sent.number}${isUnread ? ', which the task has yet to read' : ''}`;
  };
  return (
    <form class="form send" onSubmit={submit}>
      <Choices
        label="Types that it takes"
        names={messageTypesOf(messages)}
        chosen={type}
        onChoose={(name) => edit(textFor(name))}
      />
      <Field
        name="Message"
        hint={`${(schema && outlineOf(schema)) ?? 'any JSON'}; the task keeps it until it reads it`}
        warning={warning}
        lines={2}
        problem={wrong ?? problem ?? undefined}
        value={text}
        onChange={edit}
      />
      <ActButton why={whyNot.value} isBusy={isBusy}>
        Send the message
      </ActButton>
      <p class={isUnwanted ? 'bad' : 'dim'} role="status">
        {stored !== null && outcomeText(stored)}
      </p>
    </form>
  );
}
