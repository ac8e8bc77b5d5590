/** What a model says, as chunks of the AI SDK's UI message stream that fit into a task's output. */
import { truncated, wellFormed } from '../lib/cut-text.ts';
import { plain } from '../wire/encoding/plain.ts';
import { PIECE_BYTES_MAX } from '../wire/messages/output.ts';

/** A part of a model's answer or of its stream, or a chunk. */
export interface Chunk {
  readonly type: string;
}

type Fields = Readonly<Record<string, unknown>>;

/** This many characters fit into a piece even if all need escapes. */
export const TEXT_LENGTH_MAX = 8_192;
/** Leaves room for the other fields of a chunk. */
const VALUE_BYTES_MAX = PIECE_BYTES_MAX - 4_096;

export function fits(json: string): boolean {
  return Buffer.byteLength(json) <= VALUE_BYTES_MAX;
}

/** A tool's input or result as plain data or, if that is too large, the start of its JSON text. Never throws. */
export function shown(value: unknown): unknown {
  try {
    const data = plain(value ?? null);
    const json = JSON.stringify(data);
    return fits(json) ? data : truncated(json, TEXT_LENGTH_MAX);
  } catch {
    return null;
  }
}

/** The chunks for one part. `index` names a part of an answer that was not streamed. Provider metadata is not passed on. */
export function chunksOf(part: Chunk, index: number): (Chunk & Fields)[] {
  const { type, id, toolCallId, toolName, providerExecuted, ...more } = part as Chunk & Fields;
  switch (type) {
    case 'text':
    case 'reasoning':
      return [
        { type: `${type}-start`, id: String(index) },
        ...deltasOf(`${type}-delta`, String(index), more['text']),
        { type: `${type}-end`, id: String(index) },
      ];
    case 'text-start':
    case 'text-end':
    case 'reasoning-start':
    case 'reasoning-end':
      return [{ type, id }];
    case 'text-delta':
    case 'reasoning-delta':
      return deltasOf(type, id, more['delta']);
    case 'tool-input-start':
      return [{ type, toolCallId: id, toolName, providerExecuted }];
    case 'tool-call':
      return [
        {
          type: 'tool-input-available',
          toolCallId,
          toolName,
          providerExecuted,
          input: inputIn(more['input']),
        },
      ];
    case 'tool-result':
      return more['isError'] === true
        ? [{ type: 'tool-output-error', toolCallId, errorText: 'The tool failed.' }]
        : [{ type: 'tool-output-available', toolCallId, output: shown(more['result']) }];
    case 'source': {
      const { sourceType, url, title, mediaType, filename } = more;
      const chunk = { type: `source-${String(sourceType)}`, sourceId: id, url, title, mediaType, filename };
      return fits(JSON.stringify(chunk)) ? [chunk] : [];
    }
    case 'file': {
      const { mediaType, data } = more;
      // Version 7 tags the data.
      const base64 = typeof data === 'string' ? data : (data as Fields)['data'];
      const url = `data:${String(mediaType)};base64,${String(base64)}`;
      return [{ type, mediaType, url: typeof base64 === 'string' && fits(url) ? url : '' }];
    }
    default:
      return [];
  }
}

/** Cuts between code points. */
const slice = new RegExp(`[^]{1,${TEXT_LENGTH_MAX}}`, 'gu');

function deltasOf(type: string, id: unknown, text: unknown): (Chunk & Fields)[] {
  const slices = wellFormed(String(text)).match(slice) ?? [];
  return slices.map((delta) => ({ type, id, delta }));
}

function inputIn(json: unknown): unknown {
  try {
    return shown(json === '' ? {} : JSON.parse(String(json)));
  } catch {
    return shown(json);
  }
}
