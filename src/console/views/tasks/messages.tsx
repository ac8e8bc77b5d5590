/** A task's unread messages, and the form that sends it one. */
import { useState } from 'preact/hooks';
import { listedMessages, messageLabel, valueLine } from '../../../domain/workflows/workflow-outline.ts';
import { parseJson } from '../../../lib/parse/json.ts';
import { change } from '../../api/request.ts';
import type { Task, Workflow } from '../../api/shapes.ts';
import { useActing } from '../../parts/acting.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { Field } from '../../parts/field.tsx';
import { useKeyOf } from '../../parts/request-key.ts';
import { clock, count } from '../../parts/wording.ts';
import { whyNot } from '../../state/session.ts';
import { shownAt, time } from '../../state/shown.ts';

const SHOWN = 10;

export function Messages({ task, workflow }: { readonly task: Task; readonly workflow: Workflow }) {
  const unread = listedMessages(workflow);
  const canSend = task.ended_at === null && time.value !== 'past';
  if (unread.length === 0 && !canSend) return null;
  return (
    <section class="region" aria-label="Messages">
      <header>
        <h2>Messages</h2>
        <span>
          {unread.length === 0 ? 'none' : count(unread.length)} unread
          {unread.length > SHOWN && `, the oldest ${SHOWN} shown`}
        </span>
      </header>
      <ol class="mailbox">
        {unread.slice(0, SHOWN).map((message) => (
          <li key={message.number}>
            <span class="dim">{message.number}</span>
            <b>{messageLabel(message)}</b>
            <code title={valueLine(message)}>{message.error?.message ?? valueLine(message)}</code>
            <span class="dim">{clock(message.at, shownAt.value)}</span>
          </li>
        ))}
      </ol>
      {canSend && <SendForm id={task.task_id} wake={workflow.wake} />}
    </section>
  );
}

/** Until the user types, it suggests the message that the task waits for. */
function SendForm({ id, wake }: { readonly id: string; readonly wake: Workflow['wake'] }) {
  const [typed, setTyped] = useState<string | null>(null);
  const [wrong, setWrong] = useState<string | null>(null);
  const [stored, setStored] = useState<number | null>(null);
  const { isBusy, problem, act } = useActing();
  const keyOf = useKeyOf();
  const awaited = typeof wake?.messages === 'object' ? wake.messages[0] : undefined;
  const text = typed ?? (awaited === undefined ? '' : JSON.stringify({ type: awaited }));
  const submit = (event: Event): void => {
    event.preventDefault();
    const parsed = parseJson(text);
    setWrong(parsed.ok ? null : `The message ${parsed.message}`);
    if (!parsed.ok) return;
    const body = { message: parsed.value };
    // The same text is a new message once the last one is known to be stored.
    const headers = { 'Idempotency-Key': keyOf({ body, stored }) };
    act(async () => {
      const receipt = await change<{ readonly number: number }>(
        'POST',
        `tasks/${id}/messages`,
        body,
        headers,
      );
      setStored(receipt.number);
      setTyped(null);
    });
  };
  return (
    <form class="form send" onSubmit={submit}>
      <Field
        name="Message"
        hint="any JSON; the task keeps it until it reads it"
        lines={2}
        problem={wrong ?? problem ?? undefined}
        value={text}
        onChange={setTyped}
      />
      <ActButton why={whyNot.value} isBusy={isBusy}>
        Send the message
      </ActButton>
      <p class="dim" role="status">
        {stored !== null && `Stored as message ${stored}`}
      </p>
    </form>
  );
}
