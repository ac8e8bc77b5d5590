/** The form that sends a task a message. */
import { useState } from 'preact/hooks';
import { parseJson } from '../../../lib/parse/json.ts';
import { change } from '../../api/request.ts';
import type { Task, Workflow } from '../../api/shapes.ts';
import { useActing } from '../../parts/acting.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { Field } from '../../parts/field.tsx';
import { useKeyOf } from '../../parts/request-key.ts';
import { whyNot } from '../../state/session.ts';
import { time } from '../../state/shown.ts';

/** The form is folded away unless the task waits for a message of a certain type. */
export function SendMessage({ task, wake }: { readonly task: Task; readonly wake: Workflow['wake'] }) {
  if (task.ended_at !== null || time.value === 'past') return null;
  return (
    <section class="region">
      <details open={typeof wake?.messages === 'object' && wake.messages.length > 0}>
        <summary>Send it a message</summary>
        <SendForm id={task.task_id} wake={wake} />
      </details>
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
