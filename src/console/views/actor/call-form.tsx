/** The form that calls a method of an actor, and shows its answer. */
import { useRef, useState } from 'preact/hooks';
import { parseJson } from '../../../lib/parse/json.ts';
import { Refusal, type Write } from '../../api/request.ts';
import type { Task, Workflow } from '../../api/shapes.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { useActing } from '../../parts/acting.ts';
import { Choices } from '../../parts/choices.tsx';
import { Field } from '../../parts/field.tsx';
import { Intention } from '../../parts/intention.ts';
import { Json } from '../../parts/json.tsx';
import { readJson } from '../../parts/json-text.ts';
import { clock } from '../../parts/wording.ts';
import { formOf, outlineOf, starterText } from '../../schemas/outline.ts';
import { useWarning } from '../../schemas/use-warning.ts';
import { useDefinition } from '../../state/definitions.ts';
import { whyNot } from '../../state/session.ts';
import { shownAt, time } from '../../state/shown.ts';

/** It has no answer if the call is stored, but its method has not ended in time. */
interface Response {
  readonly answer?: unknown;
  readonly number?: number;
}

/** The form's latest call, until its outcome is shown. */
interface OpenCall {
  readonly intention: Intention;
  readonly write: Write;
  readonly method: string;
  /** When it was first sent. */
  readonly at: number;
  /** Absent if the response was lost. */
  readonly number?: number | undefined;
  /** The page has listed it among the waiting calls. */
  wasListed?: boolean;
}

/** `of` names the call. */
type Shown = Response & { readonly of: string };

/** The field suggests the further methods. */
const BUTTONS_MAX = 20;
const WAIT_MS = 5_000;

/** Whether the call has ended with this error, or was never stored. After any other, it may still run. */
function isOutcome(error: unknown): boolean {
  if (!(error instanceof Refusal)) return false;
  // A failed actor keeps its calls for a retry.
  return error.reason === undefined ? [400, 404, 422].includes(error.status) : error.reason !== 'failed';
}

export function CallForm({ task, workflow }: { readonly task: Task; readonly workflow: Workflow }) {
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
    forget();
  };
  const [wrong, setWrong] = useState<string>();
  const [response, setResponse] = useState<Shown | null>(null);
  const { isBusy, problem, act, dismiss } = useActing();
  const forget = (): void => {
    setResponse(null);
    dismiss();
  };

  const open = useRef<OpenCall | null>(null);
  const isWaiting = workflow.messages.some(({ number }) => number === open.current?.number);
  if (open.current !== null && isWaiting) open.current.wasListed = true;
  // Once the page has shown that the call has ended, the same input is a new call.
  const hasEnded = open.current?.wasListed === true && !isWaiting;
  const call = (write: Write, name: string, earlier: OpenCall | null): void => {
    setResponse(null);
    act(async () => {
      const intention = new Intention(earlier?.intention ?? null);
      const repeated = earlier !== null && intention.repeats(...write) ? earlier : null;
      const current = { write, method: name, at: shownAt.value, ...repeated, intention };
      open.current = current;
      try {
        const got = await intention.send<Response>(...write);
        open.current = 'answer' in got ? null : { ...current, number: got.number };
        setResponse({
          ...got,
          of: repeated === null ? name : `the call of ${name} at ${clock(repeated.at, shownAt.value)}`,
        });
      } catch (error) {
        if (isOutcome(error)) open.current = null;
        throw error;
      }
    });
  };
  const submit = (event: Event): void => {
    event.preventDefault();
    const parsed = argument.trim() === '' ? ({ ok: true, value: undefined } as const) : parseJson(argument);
    setWrong(parsed.ok ? undefined : `The argument ${parsed.message}`);
    if (!parsed.ok || isBusy) return;
    const body = { method: method.trim(), argument: parsed.value };
    const path = `tasks/${task.task_id}/calls?timeout_ms=${WAIT_MS}`;
    call(['POST', path, body], body.method, hasEnded ? null : open.current);
  };
  const showOutcome = (): void => {
    if (open.current !== null) call(open.current.write, open.current.method, open.current);
  };
  const input = { method: method.trim(), argument: readJson(argument).value };
  const isRepeat = !hasEnded && JSON.stringify(open.current?.write[2]) === JSON.stringify(input);
  const message = JSON.stringify({ type: input.method, argument: input.argument });
  const equal = isRepeat
    ? undefined
    : workflow.messages.find(({ value }) => JSON.stringify(value) === message);
  // The answer of a call that has ended the actor stays in sight.
  const isOpen = task.ended_at === null;
  if (time.value === 'past' || (!isOpen && (response ?? problem) === null)) return null;
  return (
    <section class="region" aria-label="Call a method">
      <h2>Call a method</h2>
      {isOpen && (
        <form class="form send" onSubmit={submit} onInput={forget}>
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
          {equal !== undefined && (
            <p class="warn">Call {equal.number} has the same input, and is still waiting.</p>
          )}
        </form>
      )}
      <div class="call-answer" role="status">
        {problem !== null && <p class="bad message">{problem}</p>}
        {response !== null &&
          ('answer' in response ? (
            <>
              <p class="dim">Result of {response.of}</p>
              <Json value={response.answer} />
            </>
          ) : (
            <p>
              {hasEnded
                ? `Call ${response.number} has ended. `
                : `The call is stored as call ${response.number}, and has no reply yet. `}
              <button class="inline" onClick={showOutcome}>
                {hasEnded ? 'Show its outcome' : 'Wait for it'}
              </button>
            </p>
          ))}
      </div>
    </section>
  );
}
