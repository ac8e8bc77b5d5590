/** The form with which an operator sends an event to an instance. */
import { useState } from 'preact/hooks';
import { parseJson } from '../../../lib/parse/json.ts';
import { ActButton } from '../../parts/act-button.tsx';
import { useActing } from '../../parts/acting.ts';
import { Choices } from '../../parts/choices.tsx';
import { Field } from '../../parts/field.tsx';

import { formOf, outlineOf, starterFields } from '../../schemas/outline.ts';
import { useWarning } from '../../schemas/use-warning.ts';
import { useDefinition } from '../../state/definitions.ts';
import { whyNot } from '../../state/session.ts';
import { eventOutcomeText, sendEvent, type Sent } from '../run/sending.ts';
import { Section } from './machine-aside.tsx';

interface Props {
  readonly task: string;
  readonly taskType: string;
  /** The events that the instance handles in its current state. */
  readonly accepted: readonly string[];
}

export function SendEvent({ task, taskType, accepted }: Props) {
  const [type, setType] = useState('');
  // Null until the user has edited the fields.
  const [typed, setTyped] = useState<string | null>(null);
  const name = type.trim();
  const events = useDefinition(taskType)?.schemas?.messages;
  const starter = starterFields(events, name);
  const data = typed ?? (Object.keys(starter).length === 0 ? '' : JSON.stringify(starter, null, 2));
  const fields = fieldsOf(data);
  const schema = name === '' ? undefined : formOf(events, name);
  const warning = useWarning(schema, typeof fields === 'string' ? undefined : { ...fields, type: name });
  const choose = (chosen: string): void => {
    // Fields that were typed for another event's schema would not fit.
    if (events !== undefined && chosen !== name) setTyped(null);
    setType(chosen);
    forget();
  };
  const [wrong, setWrong] = useState<{ readonly type?: string; readonly data?: string }>({});
  const [sent, setSent] = useState<(Sent & { readonly name: string }) | null>(null);
  const { isBusy, problem, act, dismiss } = useActing();
  const forget = (): void => {
    setSent(null);
    dismiss();
  };

  const send = (): void => {
    setWrong({
      ...(name === '' ? { type: 'Choose or type an event.' } : {}),
      ...(typeof fields === 'string' ? { data: fields } : {}),
    });
    if (name === '' || typeof fields === 'string') return;
    setSent(null);
    act(async (change) => {
      const outcome = await sendEvent(change, task, { ...fields, type: name });
      setSent({ ...outcome, name });
      if (outcome.is_ignored === true) return;
      setType('');
      setTyped(null);
    });
  };
  const isIgnored = name !== '' && !accepted.includes(name);
  return (
    <Section title="Send an event">
      <form
        class="send"
        onInput={forget}
        onSubmit={(event) => {
          event.preventDefault();
          send();
        }}
      >
        <Choices label="Events that this state handles" names={accepted} chosen={type} onChoose={choose} />
        <Field
          name="Event"
          value={type}
          onChange={setType}
          problem={wrong.type}
          hint={isIgnored ? 'The current state has no transition of this name.' : ''}
        />
        {(type !== '' || data !== '') && (
          <Field
            name="Fields"
            value={data}
            onChange={setTyped}
            lines={2}
            problem={wrong.data}
            hint={(schema && outlineOf(schema, 'type')) ?? 'optional, as a JSON object'}
            warning={warning}
          />
        )}
        <div>
          <ActButton why={whyNot.value} isBusy={isBusy} tone="main">
            Send
          </ActButton>
          <p role="status" class={problem !== null ? 'bad' : sent?.is_ignored === true ? 'warn' : 'dim'}>
            {problem ?? (sent && eventOutcomeText(sent.name, sent))}
          </p>
        </div>
      </form>
    </Section>
  );
}

/** The event's other fields, or what is wrong with the text. */
function fieldsOf(text: string): object | string {
  if (text.trim() === '') return {};
  const parsed = parseJson(text);
  if (!parsed.ok) return parsed.message;
  const { value } = parsed;
  return typeof value === 'object' && value !== null && !Array.isArray(value)
    ? value
    : 'must be an object, such as {"level": 3}';
}
