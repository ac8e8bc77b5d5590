/** The form that calls a method of an actor, and shows its answer. */
import { useState } from 'preact/hooks';
import { parseJson } from '../../../lib/parse/json.ts';
import { change, Refusal } from '../../api/request.ts';
import type { Task } from '../../api/shapes.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { useActing } from '../../parts/acting.ts';
import { Choices } from '../../parts/choices.tsx';
import { Field } from '../../parts/field.tsx';
import { Json } from '../../parts/json.tsx';
import { readJson } from '../../parts/json-text.ts';
import { useKeyOf } from '../../parts/request-key.ts';
import { formOf, outlineOf, starterText } from '../../schemas/outline.ts';
import { useWarning } from '../../schemas/use-warning.ts';
import { useDefinition } from '../../state/definitions.ts';
import { whyNot } from '../../state/session.ts';
import { time } from '../../state/shown.ts';

/** It has no answer if the call is stored, but its method has not ended in time. */
interface Response {
  readonly answer?: unknown;
}

/** The field suggests the further methods. */
const BUTTONS_MAX = 20;
const WAIT_MS = 5_000;
/** These statuses say that the method has thrown, or that the call was invalid. After any other, it may still run. */
const REJECTIONS = [400, 422];

export function CallForm({ task }: { readonly task: Task }) {
  const [method, setMethod] = useState('');
  // Null until the user has edited the argument.
  const [typed, setTyped] = useState<string | null>(null);
  const { methods, schemas } = useDefinition(task.task_type) ?? {};
  const schema = formOf(new Map(Object.entries(schemas?.methods ?? {})).get(method.trim()));
  const argument = typed ?? starterText(schema);
  const warning = useWarning(schema, readJson(argument).value);
  const isUnknown = methods?.some((each) => each.startsWith(method.trim())) === false;
  const choose = (name: string): void => {
    if (name === method) return;
    setMethod(name);
    setTyped(null);
    setWrong(undefined);
  };
  const [wrong, setWrong] = useState<string>();
  const [response, setResponse] = useState<Response | null>(null);
  const [answered, setAnswered] = useState(0);
  const { isBusy, problem, act } = useActing();
  const keyOf = useKeyOf();
  const submit = (event: Event): void => {
    event.preventDefault();
    const parsed = argument.trim() === '' ? ({ ok: true, value: undefined } as const) : parseJson(argument);
    setWrong(parsed.ok ? undefined : `The argument ${parsed.message}`);
    if (!parsed.ok || isBusy) return;
    const body = { method: method.trim(), argument: parsed.value };
    // Until a call has its answer, the same input repeats its key, so that the method cannot run twice.
    const headers = { 'Idempotency-Key': keyOf({ body, answered }) };
    setResponse(null);
    act(async () => {
      try {
        const got = await change<Response>(
          'POST',
          `tasks/${task.task_id}/calls?timeout_ms=${WAIT_MS}`,
          body,
          headers,
        );
        setResponse(got);
        if ('answer' in got) setAnswered(answered + 1);
      } catch (error) {
        if (error instanceof Refusal && REJECTIONS.includes(error.status)) setAnswered(answered + 1);
        throw error;
      }
    });
  };
  // The answer of a call that has ended the actor stays in sight.
  const isOpen = task.ended_at === null;
  if (time.value === 'past' || (!isOpen && (response ?? problem) === null)) return null;
  return (
    <section class="region" aria-label="Call a method">
      <h2>Call a method</h2>
      {isOpen && (
        <form class="form send" onSubmit={submit}>
          <Choices
            label="What the actor offers"
            names={methods?.slice(0, BUTTONS_MAX) ?? []}
            chosen={method}
            onChoose={choose}
          />
          <Field
            name="Method"
            isRequired
            usual={methods}
            warning={isUnknown ? 'Its agents announce no such method.' : undefined}
            value={method}
            onChange={setMethod}
          />
          <Field
            name="Argument"
            hint={(schema && outlineOf(schema)) ?? 'any JSON, or nothing'}
            warning={warning}
            lines={2}
            problem={wrong}
            value={argument}
            onChange={setTyped}
          />
          <ActButton why={whyNot.value} isBusy={isBusy}>
            Call
          </ActButton>
        </form>
      )}
      <div class="call-answer" role="status">
        {problem !== null && <p class="bad message">{problem}</p>}
        {response !== null &&
          ('answer' in response ? (
            <>
              <p class="dim">Result</p>
              <Json value={response.answer} />
            </>
          ) : (
            <p>
              The call is stored, and has no answer yet. Press Call with the same input to wait for it again.
            </p>
          ))}
      </div>
    </section>
  );
}
