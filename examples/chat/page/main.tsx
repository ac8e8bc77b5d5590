/** The page of the support chat. */
import { Chat, useChat } from '@ai-sdk/react';
import { getToolName, isToolUIPart, type UIMessage } from 'ai';
import { remoteChat } from 'conclave/browser';
import type { ReactNode, SubmitEvent } from 'react';
import { createRoot } from 'react-dom/client';

const chat = remoteChat(Chat, {
  url: document.body.dataset['conclave'] ?? '',
  token: async () => (await fetch('/token', { method: 'POST' })).text(),
});

function App(): ReactNode {
  const { messages, sendMessage, status, error } = useChat({ chat });
  const isBusy = status === 'submitted' || status === 'streaming';
  const submit = (event: SubmitEvent<HTMLFormElement>): void => {
    event.preventDefault();
    const form = event.currentTarget;
    const [file, text] = form.querySelectorAll('input');
    void sendMessage({ text: text?.value ?? '', files: file?.files ?? [] });
    form.reset();
  };
  return (
    <>
      <h1>Support</h1>
      <main>
        <div role="log" aria-busy={isBusy}>
          {messages.map(({ id, role, parts }) => (
            <article key={id} className={role}>
              {parts.map((part, i) => (
                <Part key={i} part={part} />
              ))}
            </article>
          ))}
          {error && <p role="alert">{error.message}</p>}
        </div>
      </main>
      <form onSubmit={submit}>
        <input type="file" aria-label="File" accept="image/*,application/pdf,text/plain" />
        <input type="text" aria-label="Question" placeholder="Where is order 7?" required />
        <button disabled={isBusy}>Send</button>
      </form>
    </>
  );
}

function Part({ part }: { readonly part: UIMessage['parts'][number] }): ReactNode {
  if (part.type === 'text') return <p>{part.text}</p>;
  if (part.type === 'file') return <div className="file">{part.filename}</div>;
  if (!isToolUIPart(part)) return null;
  const decide = (approved: boolean) => () =>
    void chat.addToolApprovalResponse({ id: part.approval?.id ?? '', approved });
  return (
    <div className={`tool ${part.state}`}>
      <code>
        {getToolName(part)} {JSON.stringify(part.input)}
      </code>
      {part.state === 'output-available' && <code>{JSON.stringify(part.output)}</code>}
      {part.state === 'output-error' && <span>{part.errorText}</span>}
      {part.state === 'output-denied' && <span>Denied</span>}
      {part.state === 'approval-requested' && (
        <span>
          <button onClick={decide(true)}>Approve</button> <button onClick={decide(false)}>Deny</button>
        </span>
      )}
    </div>
  );
}

createRoot(document.body.appendChild(document.createElement('div'))).render(<App />);
