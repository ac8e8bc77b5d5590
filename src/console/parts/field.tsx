/** A form field with its label, and a hint or the server's error. */
import { useId } from 'preact/hooks';

interface Props {
  readonly name: string;
  readonly value: string;
  readonly onChange: (value: string) => void;
  /** For example, `from 1 to 10`. */
  readonly hint?: string;
  readonly problem?: string | undefined;
  /** Makes the field a text area with this many visible lines. */
  readonly lines?: number;
  readonly isRequired?: boolean;
  readonly isNumber?: boolean;
  /** Suggested values. */
  readonly usual?: readonly string[];
}

export function Field({ name, value, onChange, hint, problem, lines, isRequired, isNumber, usual }: Props) {
  const id = useId();
  const shared = {
    id,
    value,
    required: isRequired === true,
    'aria-invalid': problem !== undefined,
    'aria-describedby': `${id}-more`,
    onInput: ({ currentTarget }: { readonly currentTarget: { readonly value: string } }) =>
      onChange(currentTarget.value),
  };
  return (
    <div class={`entry ${lines === undefined ? '' : 'long'}`}>
      <label for={id}>{name}</label>
      <span class={`field ${problem === undefined ? '' : 'wrong'}`}>
        {lines === undefined ? (
          <input
            type="text"
            {...shared}
            {...(isNumber === true ? { inputMode: 'decimal' as const } : {})}
            {...(usual === undefined ? {} : { list: `${id}-usual` })}
          />
        ) : (
          <textarea {...shared} rows={lines} spellcheck={false} />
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
    </div>
  );
}
