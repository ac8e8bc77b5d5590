/** Truncates strings at code point boundaries. Wire validation rejects a whole message that contains a lone surrogate. */

/** The first `max` code points. A lone surrogate already in the string becomes U+FFFD. */
export function firstCharacters(text: string, max: number): string {
  return text.slice(0, endOf(text, max)).replaceAll(/\p{Surrogate}/gu, '\ufffd');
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
