/** Truncates strings at code point boundaries. Wire validation rejects a whole message that contains a lone surrogate. */
import { utf8Length } from './utf8-length.ts';

/** An equal string that shares no memory. In V8 a slice keeps its whole original alive, and joining flattens it into a new one. */
export function detached(text: string): string {
  return ` ${text}`.slice(1);
}

/** A copy of the first `max` code points. A lone surrogate already in the string becomes U+FFFD. */
export function firstCharacters(text: string, max: number): string {
  return detached(text.slice(0, endOf(text, max)).toWellFormed());
}

/** A lone surrogate survives in JSON text but is lost in UTF-8, so readers would disagree. */
export function hasLoneSurrogate(text: string): boolean {
  return !text.isWellFormed();
}

/** Like `firstCharacters`, but ends with "…" if the string was truncated. */
export function truncated(text: string, max: number): string {
  return endOf(text, max) === text.length ? firstCharacters(text, max) : `${firstCharacters(text, max - 1)}…`;
}

/** The index after the first `count` code points. */
function endOf(text: string, count: number): number {
  if (text.length <= count) return text.length;
  let end = 0;
  for (let i = 0; i < count && end < text.length; i += 1)
    end += (text.codePointAt(end) ?? 0) > 0xffff ? 2 : 1;
  return end;
}

/** The longest suffix of at most `max` bytes in UTF-8. A lone surrogate becomes U+FFFD. */
export function lastBytes(text: string, max: number): string {
  const characters = Array.from(text.slice(-max - 1).toWellFormed());
  let start = characters.length;
  for (let bytes = 0; start > 0; start -= 1) {
    bytes += utf8Length(characters[start - 1] ?? '');
    if (bytes > max) break;
  }
  return characters.slice(start).join('');
}
