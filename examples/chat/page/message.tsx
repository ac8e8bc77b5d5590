/** A question or an answer, with what the user can do with it. */
import type { Chat } from '@ai-sdk/react';
import { isToolUIPart, type UIMessage } from 'ai';
import type { TurnState } from 'conclave/browser';
import Markdown from 'markdown-to-jsx/react';
import { memo, useState, type ComponentProps, type ReactNode } from 'react';
import { Composer } from './composer.tsx';
import { ToolCall } from './tool-call.tsx';

/** Only the last message of a turn gets the turn's state. */
interface Props extends Partial<TurnState> {
  readonly chat: Chat<UIMessage>;
  readonly message: UIMessage;
  readonly isLast: boolean;
}

const notes: Partial<Record<TurnState['status'], string>> = {
  queued: 'Waits for the answer above',
  answering: 'Working…',
  stopped: 'Stopped',
};

/** A model may repeat what an attacker wrote. So its HTML stays text, and no image is loaded, since an address can carry data away. */
const markdown = {
  disableParsingRawHTML: true,
  forceBlock: true,
  overrides: {
    img: ({ alt }: ComponentProps<'img'>) => alt,
    a: { props: { target: '_blank', rel: 'noreferrer' } },
  },
};

export const Message = memo(({ chat, message, status, error, isLast }: Props): ReactNode => {
  const { id: messageId, role, parts } = message;
  const [isEditing, setEditing] = useState(false);
  const save = (text: string): void => {
    setEditing(false);
    void chat.sendMessage({ text, files: parts.filter((part) => part.type === 'file'), messageId });
  };
  if (isEditing)
    return (
      <article className={role}>
        <Composer
          label="Your message"
          action="Save"
          initial={parts.find((part) => part.type === 'text')?.text ?? ''}
          onSubmit={save}
        >
          <button type="button" onClick={() => setEditing(false)}>
            Cancel
          </button>
        </Composer>
      </article>
    );
  const needsUser = parts.some((part) => isToolUIPart(part) && part.state === 'approval-requested');
  const note = status === undefined || needsUser ? undefined : notes[status];
  return (
    <article className={role}>
      <div className="parts">
        {parts.map((part, i) => {
          if (isToolUIPart(part))
            return <ToolCall key={i} part={part} decide={chat.addToolApprovalResponse} />;
          if (part.type === 'file')
            return (
              <div key={i} className="file">
                {part.filename}
              </div>
            );
          if (part.type !== 'text') return null;
          return role === 'user' ? (
            <p key={i}>{part.text}</p>
          ) : (
            <Markdown key={i} options={markdown}>
              {part.text}
            </Markdown>
          );
        })}
      </div>
      {error && <div role="alert">{error.message}</div>}
      <div className="row">
        {note !== undefined && <em>{note}</em>}
        {role === 'user' && (
          <button className="quiet" onClick={() => setEditing(true)}>
            Edit
          </button>
        )}
        {isLast && status !== 'answering' && status !== 'queued' && (
          <button className="quiet" onClick={() => void chat.regenerate()}>
            {error ? 'Try again' : 'Regenerate'}
          </button>
        )}
      </div>
    </article>
  );
});
