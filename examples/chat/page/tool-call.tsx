/** A tool call in words, with its approval. */
import {
  getToolName,
  type ChatAddToolApproveResponseFunction,
  type DynamicToolUIPart,
  type ToolUIPart,
} from 'ai';
import { useState, type ReactNode } from 'react';

interface Props {
  readonly part: ToolUIPart | DynamicToolUIPart;
  readonly decide: ChatAddToolApproveResponseFunction;
}

const states: Record<ToolUIPart['state'], string> = {
  'input-streaming': 'Preparing…',
  'input-available': 'Running…',
  'approval-requested': 'Needs your approval',
  'approval-responded': 'Decided',
  'output-available': 'Done',
  'output-error': 'Not completed',
  'output-denied': 'Denied',
};

export function ToolCall({ part, decide }: Props): ReactNode {
  const [isUnsent, setUnsent] = useState(false);
  const answer = (approved: boolean) => (): void => {
    setUnsent(false);
    Promise.resolve(decide({ id: part.approval?.id ?? '', approved })).catch(() => setUnsent(true));
  };
  const input =
    part.state === 'output-error' ? (part.input ?? (Reflect.get(part, 'rawInput') as unknown)) : part.input;
  const fields = { ...fieldsOf(input, 'input'), ...fieldsOf(part.output, 'result') };
  return (
    <div className={`tool ${part.state}`}>
      <div className="row">
        <strong>{inWords(getToolName(part))}</strong>
        {states[part.state]}
      </div>
      <dl>
        {Object.entries(fields).map(([name, value]) => (
          <div key={name}>
            <dt>{inWords(name)}</dt>
            <dd>{typeof value === 'string' ? value : JSON.stringify(value)}</dd>
          </div>
        ))}
      </dl>
      {part.errorText}
      {part.state === 'approval-requested' && (
        <div className="row">
          <button className="primary" onClick={answer(true)}>
            Approve
          </button>
          <button onClick={answer(false)}>Deny</button>
          {isUnsent && <span role="alert">That did not arrive. Please try again.</span>}
        </div>
      )}
    </div>
  );
}

function fieldsOf(value: unknown, name: string): object {
  if (value === undefined || value === null) return {};
  return typeof value === 'object' && !Array.isArray(value) ? value : { [name]: value };
}

/** `findOrder` becomes `Find order`. */
function inWords(name: string): string {
  return name.charAt(0).toUpperCase() + name.slice(1).replaceAll(/[A-Z]/g, ' $&').toLowerCase();
}
