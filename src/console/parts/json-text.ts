/** Formats JSON for display: short values stay on one line, and keys are marked for styling. */

import { parseJson } from '../../lib/parse/json.ts';
import { firstCharacters } from '../../lib/cut-text.ts';

export interface Piece {
  readonly text: string;
  readonly isName: boolean;
}

/** Formats up to about `limit` characters, in lines of about `width`. */
export function piecesOf(
  value: unknown,
  { limit, width }: { readonly limit: number; readonly width: number },
): { readonly pieces: readonly Piece[]; readonly isCut: boolean } {
  const pieces: Piece[] = [];
  let length = 0;
  for (const piece of write(value, { indent: 0, width })) {
    if (length > limit) return { pieces, isCut: true };
    // One string may have megabytes.
    if (piece.text.length > limit)
      return { pieces: [...pieces, { ...piece, text: firstCharacters(piece.text, limit) }], isCut: true };
    pieces.push(piece);
    length += piece.text.length;
  }
  return { pieces, isCut: false };
}

function* write(
  value: unknown,
  { indent, width }: { readonly indent: number; readonly width: number },
): Iterable<Piece> {
  // `stringify` returns undefined for undefined.
  const flat = value === undefined ? 'null' : JSON.stringify(value);
  if (typeof value !== 'object' || value === null || flat.length <= 2) {
    yield plain(flat);
    return;
  }
  const isList = Array.isArray(value);
  const isShort = flat.length + indent <= width;
  const inner = indent + 2;
  const [before, between, after] = isShort
    ? [isList ? '' : ' ', ', ', isList ? '' : ' ']
    : [`\n${' '.repeat(inner)}`, `,\n${' '.repeat(inner)}`, `\n${' '.repeat(indent)}`];
  let gap = (isList ? '[' : '{') + before;
  for (const [name, each] of Object.entries(value)) {
    yield plain(gap);
    if (!isList) {
      yield { text: JSON.stringify(name), isName: true };
      yield plain(': ');
    }
    yield* write(each, { indent: inner, width });
    gap = between;
  }
  yield plain(after + (isList ? ']' : '}'));
}

function plain(text: string): Piece {
  return { text, isName: false };
}

/** Parses user input. Empty input has no value, and `problem` holds a syntax error. */
export function readJson(text: string): { readonly value?: unknown; readonly problem?: string } {
  if (text.trim() === '') return {};
  const parsed = parseJson(text);
  return parsed.ok ? { value: parsed.value } : { problem: parsed.message };
}
