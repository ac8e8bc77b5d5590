/** Makes the content of an assistant message from the parts of a stream, for a round that the SDK has not reported. */
import { given, isRecord } from '../domain/base/fields.ts';
import { asJson } from './recent-turns.ts';
import type { Part } from './sdk.ts';

type OpenText = { readonly type: string; text: string; providerOptions?: unknown };

/** Takes parts as they leave a transform. Their provider metadata stays, because it has the signatures of the reasoning. */
export function contentOf(parts: readonly Part[]): Part[] {
  const content: Part[] = [];
  const open = new Map<string, OpenText>();
  for (const part of parts) {
    const [, type, stage] = /^(text|reasoning)-(start|delta|end)$/.exec(part.type) ?? [];
    if (type === undefined) {
      content.push(...wholeParts(part));
      continue;
    }
    const key = `${type} ${part.id}`;
    if (stage === 'start') open.delete(key);
    const text = open.getOrInsertComputed(key, () => {
      const begun: OpenText = { type, text: '' };
      content.push(begun);
      return begun;
    });
    if (stage === 'delta') text.text += part.text ?? '';
    if (part['providerMetadata'] !== undefined) text.providerOptions = part['providerMetadata'];
  }
  return content.filter(({ type, text = '' }) => type !== 'text' || text.trim() !== '');
}

function wholeParts(part: Part): Part[] {
  const { type, toolCallId, toolName, input, providerExecuted, providerMetadata: providerOptions } = part;
  if (type === 'custom') return [{ type, kind: part['kind'], providerOptions }];
  const ofTool = { toolCallId, toolName, providerOptions };
  if (type === 'tool-call')
    return [{ type, ...ofTool, input: isRecord(input) ? input : {}, ...given({ providerExecuted }) }];
  if (providerExecuted !== true || part['preliminary'] === true || !/^tool-(result|error)$/.test(type))
    return [];
  const output =
    type === 'tool-error'
      ? { type: 'error-json', value: part['error'] ?? null }
      : { type: 'json', value: part['output'] ?? null };
  return [{ type: 'tool-result', ...ofTool, output: asJson(output) }];
}
