/** A provider's parts in the form in which the SDK gives them to a transform. */
import { valueAt, type SdkObject, type Part, type Tools } from './sdk.ts';

/** `index` names a part of an answer that was not streamed. */
export function streamPartsOf(part: Part, index: number, tools: Tools | undefined): Part[] {
  const { type } = part;
  switch (type) {
    case 'text':
    case 'reasoning': {
      const id = String(index);
      return [
        { type: `${type}-start`, id },
        { ...part, type: `${type}-delta`, id },
        { type: `${type}-end`, id },
      ];
    }
    case 'text-delta':
    case 'reasoning-delta': {
      const { delta = '', ...rest } = part;
      // The signature of a reasoning may come in a delta without text.
      return delta === '' && rest['providerMetadata'] === undefined ? [] : [{ ...rest, text: delta }];
    }
    case 'tool-input-start':
      return [{ ...part, ...traitsOf(part, tools) }];
    case 'tool-call':
      return [{ ...part, ...traitsOf(part, tools), input: inputIn(part['input']) }];
    case 'tool-result': {
      const { result, isError, ...rest } = part;
      const outcome = isError === true ? { type: 'tool-error', error: result } : { output: result };
      return [{ ...rest, providerExecuted: true, ...outcome }];
    }
    case 'file':
      return [{ type, file: fileOf(part) }];
    case 'stream-start':
    case 'response-metadata':
    case 'finish':
      return [];
    default:
      return [{ ...part }];
  }
}

/** What the SDK adds to the parts of a tool call from the tool's definition. */
export function traitsOf(
  { toolName = '', dynamic }: Pick<Part, 'toolName'> & SdkObject,
  tools: Tools | undefined,
): SdkObject {
  const { type, title, metadata: toolMetadata } = tools?.[toolName] ?? {};
  return { dynamic: type === 'dynamic' || dynamic, title, toolMetadata };
}

/** The parts that end a round with these parts, and also the stream if no tool call can lead to another round. */
export function endingOf(said: readonly Part[]): Part[] {
  const finish = said.findLast(({ type }) => type === 'finish');
  const tokens = (kind: string): number => Number(valueAt(finish, ['usage', kind, 'total']) ?? 0);
  const [inputTokens, outputTokens] = [tokens('inputTokens'), tokens('outputTokens')];
  const usage = {
    inputTokens,
    outputTokens,
    totalTokens: inputTokens + outputTokens,
    inputTokenDetails: {},
    outputTokenDetails: {},
  };
  const finishReason = valueAt(finish, ['finishReason', 'unified']) ?? 'other';
  const response = { timestamp: new Date(), ...said.find(({ type }) => type === 'response-metadata') };
  const end = { type: 'finish-step', finishReason, usage, response };
  return said.some(({ type }) => type === 'tool-call')
    ? [end]
    : [end, { type: 'finish', finishReason, totalUsage: usage }];
}

function fileOf({ mediaType, data }: Part): object {
  // Version 7 tags the data.
  const base64 = typeof data === 'string' ? data : valueAt(data, ['data']);
  return {
    mediaType,
    base64,
    get uint8Array(): Uint8Array {
      return Buffer.from(String(base64), 'base64');
    },
  };
}

export function inputIn(json: unknown): unknown {
  try {
    return json === '' ? {} : JSON.parse(String(json));
  } catch {
    return json;
  }
}
