/** Detects a secret given where a file path was expected, to keep it out of error messages. */

/** Matches a PEM block or credentials file, a seed (even a mistyped one), or the start of a JWT. */
const marks = /-----BEGIN|\n|S[A-Z2-7]{40,}|eyJ[\w-]{10,}/i;

export function looksSecret(text: string): boolean {
  return marks.test(text);
}
