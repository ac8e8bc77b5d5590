/** What a model says, as chunks of the AI SDK's UI message stream that fit into a task's output. */
import { truncated } from '../lib/cut-text.ts';
import { plain } from '../wire/encoding/plain.ts';
import { PIECE_BYTES_MAX } from '../wire/messages/output.ts';
import { asJson } from './recent-turns.ts';
import type { Part } from './sdk.ts';

/** A part of a model's answer or of its stream, or a chunk. */
export interface Chunk {
  readonly type: string;
}

/** This many characters fit into a piece even if all need escapes. */
export const TEXT_LENGTH_MAX = 8_192;
/** Leaves space for the other fields of a chunk. */
const VALUE_BYTES_MAX = PIECE_BYTES_MAX - 4_096;

export function fits(json: string): boolean {
  return Buffer.byteLength(json) <= VALUE_BYTES_MAX;
}

/** A tool's input or result as plain data or, if that is too large, the start of its JSON text. Never throws. */
export function shown(value: unknown): unknown {
  try {
    const data = dataOf(value ?? null);
    const json = JSON.stringify(data);
    return fits(json) ? data : truncated(json, TEXT_LENGTH_MAX);
  } catch {
    return null;
  }
}

/** What a task's output refuses, such as `NaN`, becomes what JSON makes of it, as it does for the model. */
function dataOf(value: unknown): unknown {
  try {
    return plain(value);
  } catch {
    return plain(asJson([value])[0]);
  }
}

/** The chunks for a part of the SDK's stream. Provider metadata is not passed on. */
export function chunksOf(part: Part, errorText: (error: unknown) => string): Part[] {
  const { type, id, toolCallId = id, toolName, providerExecuted, dynamic, title, toolMetadata } = part;
  const ofTool = { toolCallId, providerExecuted, dynamic: dynamic === true || undefined };
  const ofInput = { ...ofTool, toolName, title, toolMetadata };
  switch (type) {
    case 'text-start':
    case 'text-end':
    case 'reasoning-start':
    case 'reasoning-end':
      return [{ type, id }];
    case 'text-delta':
    case 'reasoning-delta':
      return slicesOf(part.text).map((delta) => ({ type, id, delta }));
    case 'tool-input-start':
      return [{ type, ...ofInput }];
    case 'tool-input-delta':
      return slicesOf(part.delta).map((inputTextDelta) => ({ type, toolCallId, inputTextDelta }));
    case 'tool-call':
      return [{ type: 'tool-input-available', ...ofInput, input: shown(part['input']) }];
    case 'tool-result':
      return [
        {
          type: 'tool-output-available',
          ...ofTool,
          output: shown(part['output']),
          preliminary: part['preliminary'],
        },
      ];
    case 'tool-error':
      return [
        {
          type: 'tool-output-error',
          ...ofTool,
          errorText: providerExecuted === true ? 'The tool failed.' : errorText(part['error']),
        },
      ];
    case 'source': {
      const { sourceType, url, mediaType, filename } = part;
      const chunk = { type: `source-${String(sourceType)}`, sourceId: id, url, title, mediaType, filename };
      return fits(JSON.stringify(chunk)) ? [chunk] : [];
    }
    case 'file': {
      const { mediaType, base64 } = part['file'] as { readonly mediaType: string; readonly base64: unknown };
      const url = `data:${mediaType};base64,${String(base64)}`;
      return [{ type, mediaType, url: typeof base64 === 'string' && fits(url) ? url : '' }];
    }
    default:
      return [];
  }
}

/** Cuts between code points. */
const slice = new RegExp(`[^]{1,${TEXT_LENGTH_MAX}}`, 'gu');

function slicesOf(text = ''): string[] {
  return text.toWellFormed().match(slice) ?? [];
}
