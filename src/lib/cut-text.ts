/** Cuts texts between characters (code points). The wire refuses a whole message for half of one. */

/** The first `max` characters. A half that the text already had, a lone surrogate, becomes U+FFFD. */
export function firstCharacters(text: string, max: number): string {
  return text.slice(0, endOf(text, max)).replaceAll(/\p{Surrogate}/gu, '\ufffd');
}

/** As `firstCharacters`, but the last of them is "…" if the text had more. */
export function truncated(text: string, max: number): string {
  return endOf(text, max) === text.length ? firstCharacters(text, max) : `${firstCharacters(text, max - 1)}…`;
}

/** The index behind the first `count` characters. */
function endOf(text: string, count: number): number {
  if (text.length <= count) return text.length;
  let end = 0;
  for (let i = 0; i < count && end < text.length; i += 1)
    end += (text.codePointAt(end) ?? 0) > 0xffff ? 2 : 1;
  return end;
}
