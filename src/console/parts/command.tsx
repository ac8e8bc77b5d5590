/** A shell command with a copy button. */
import { useState } from 'preact/hooks';

export function Command({ line }: { readonly line: string }) {
  const [isCopied, setCopied] = useState(false);
  // The clipboard API is available only over TLS or on localhost.
  const canCopy = isSecureContext;
  const copy = async (): Promise<void> => {
    await navigator.clipboard.writeText(line);
    setCopied(true);
  };
  return (
    <pre class="command">
      <span>{line}</span>
      {canCopy && (
        <button type="button" class="button plain" onClick={() => void copy()}>
          {isCopied ? 'Copied' : 'Copy'}
        </button>
      )}
    </pre>
  );
}
