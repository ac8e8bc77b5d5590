/** A form field with its label, and a hint or the server's error. */
import { useId, useLayoutEffect, useRef, useState } from 'preact/hooks';

interface Props {
  readonly name: string;
  readonly value: string;
  readonly onChange: (value: string) => void;
  /** For example, `from 1 to 10`. */
  readonly hint?: string | undefined;
  readonly problem?: string | undefined;
  /** Unlike a problem, it does not keep the form from being sent. */
  readonly warning?: string | undefined;
  /** What applies while the field is empty. */
  readonly placeholder?: string | undefined;
  /** Makes the field a text area with this many visible lines. */
  readonly lines?: number;
  readonly isRequired?: boolean;
  readonly isNumber?: boolean;
  /** Suggested values. */
  readonly usual?: readonly string[] | undefined;
}

/** A text area grows with its text up to this height. */
const LINES_MAX = 10;

export function Field(props: Props) {
  const { name, value, onChange, hint, warning, placeholder, lines, isRequired, isNumber, usual } = props;
  const id = useId();
  const label = useRef<HTMLLabelElement>(null);
  // A problem is about the value with which the form was submitted.
  const [submitted, setSubmitted] = useState<string | null>(null);
  useLayoutEffect(() => {
    const form = label.current?.closest('form');
    const note = (): void => setSubmitted(value);
    form?.addEventListener('submit', note);
    return () => form?.removeEventListener('submit', note);
  }, [value]);
  const problem = (submitted ?? value) === value ? props.problem : undefined;
  const shared = {
    id,
    value,
    placeholder,
    required: isRequired === true,
    'aria-invalid': problem !== undefined,
    'aria-describedby': `${id}-more ${id}-warning`,
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      onChange(currentTarget.value),
  };
  return (
    <div class={`entry ${lines === undefined ? '' : 'long'}`}>
      <label ref={label} for={id}>
        {name}
      </label>
      <span class={`field ${problem === undefined ? '' : 'wrong'}`}>
        {lines === undefined ? (
          <input
            type="text"
            {...shared}
            {...(isNumber === true ? { inputMode: 'decimal' as const } : {})}
            {...(usual === undefined ? {} : { list: `${id}-usual` })}
          />
        ) : (
          <textarea
            {...shared}
            rows={Math.max(lines, Math.min(LINES_MAX, value.split('\n').length))}
            spellcheck={false}
          />
        )}
      </span>
      {usual !== undefined && (
        <datalist id={`${id}-usual`}>
          {usual.map((each) => (
            <option key={each} value={each} />
          ))}
        </datalist>
      )}
      <small id={`${id}-more`} class={problem === undefined ? '' : 'bad'}>
        {problem ?? hint}
      </small>
      <small id={`${id}-warning`} class="warn" aria-live="polite">
        {problem === undefined && warning}
      </small>
    </div>
  );
}
