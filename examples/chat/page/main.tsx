/** The page of the support chat. */
import { Chat, useChat } from '@ai-sdk/react';
import type { UIMessage } from 'ai';
import { remoteChat, turnOf } from 'conclave/browser';
import { useRef, type ReactNode } from 'react';
import { createRoot } from 'react-dom/client';
import { Composer } from './composer.tsx';
import { Message } from './message.tsx';

// The address names the conversation, so a reload keeps it, and Back returns to the one before.
const conversation = new URLSearchParams(location.search).get('chat') ?? 'first';
const chat: Chat<UIMessage> = remoteChat(Chat, {
  url: document.body.dataset['conclave'] ?? '',
  token: async () => (await fetch(`/token/${encodeURIComponent(conversation)}`, { method: 'POST' })).text(),
  onToolCall: async ({ toolCall: { toolName: tool, toolCallId } }) => {
    if (tool === 'localTime') await chat.addToolOutput({ tool, toolCallId, output: new Date().toString() });
  },
});

function App(): ReactNode {
  const { messages, sendMessage, stop, status, error } = useChat({ chat });
  const scroller = useRef<HTMLElement>(null);
  const isBusy = status === 'submitted' || status === 'streaming';
  const turns = messages.map((message) => turnOf(chat, message));
  const send = (text: string, files: FileList | undefined): void => {
    void sendMessage({ text, files: files ?? [] });
    scroller.current?.scrollTo(0, 0);
  };
  return (
    <>
      <header>
        <h1>Support</h1>
        <button onClick={() => location.assign(`?chat=${Date.now()}`)}>New chat</button>
      </header>
      <main ref={scroller}>
        <div role="log" aria-busy={isBusy}>
          <div className="greeting">Hello! I can look up your orders and arrange refunds.</div>
          {messages.map((message, i) => (
            <Message
              key={message.id}
              chat={chat}
              message={message}
              {...(messages[i + 1]?.role !== 'assistant' && turns[i])}
              isLast={i === messages.length - 1}
            />
          ))}
          {error && !turns.some((turn) => turn?.error === error) && <div role="alert">{error.message}</div>}
        </div>
      </main>
      <footer>
        <Composer label="Question" action="Send" takesFiles onSubmit={send}>
          {isBusy && (
            <button type="button" onClick={() => void stop()}>
              Stop
            </button>
          )}
        </Composer>
      </footer>
    </>
  );
}

createRoot(document.body.appendChild(document.createElement('div'))).render(<App />);
