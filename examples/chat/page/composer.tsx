/** The form for a new or a changed question. Enter sends it, and Shift+Enter begins a line. */
import { useState, type KeyboardEvent, type ReactNode, type SubmitEvent } from 'react';

interface Props {
  readonly label: string;
  readonly action: string;
  readonly initial?: string;
  readonly takesFiles?: boolean;
  readonly onSubmit: (text: string, files: FileList | undefined) => void;
  /** Further buttons. */
  readonly children: ReactNode;
}

export function Composer({
  label,
  action,
  initial = '',
  takesFiles = false,
  onSubmit,
  children,
}: Props): ReactNode {
  const [text, setText] = useState(initial);
  const [fileName, setFileName] = useState<string>();
  const isEmpty = text.trim() === '';
  const submit = (event: SubmitEvent<HTMLFormElement>): void => {
    event.preventDefault();
    if (isEmpty) return;
    onSubmit(text, event.currentTarget.querySelector('input')?.files ?? undefined);
    event.currentTarget.reset();
    setText('');
    setFileName(undefined);
  };
  return (
    <form onSubmit={submit}>
      <textarea
        aria-label={label}
        placeholder="Ask about an order"
        autoFocus
        value={text}
        onChange={({ target }) => setText(target.value)}
        onKeyDown={submitOnEnter}
      />
      <div className="row">
        {takesFiles && (
          <label className="attach quiet">
            <input
              type="file"
              accept="image/*,application/pdf,text/plain"
              onChange={({ target }) => setFileName(target.files?.[0]?.name)}
            />
            {fileName ?? 'Attach a file'}
          </label>
        )}
        {children}
        <button className="primary" disabled={isEmpty}>
          {action}
        </button>
      </div>
    </form>
  );
}

function submitOnEnter(event: KeyboardEvent<HTMLTextAreaElement>): void {
  if (event.key !== 'Enter' || event.shiftKey || event.nativeEvent.isComposing) return;
  event.preventDefault();
  event.currentTarget.form?.requestSubmit();
}
