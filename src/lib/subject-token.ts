/** Any text as one token of a NATS subject. It percent-encodes every UTF-8 byte other than `A-Za-z0-9_-`: `a.b*` is `a%2Eb%2A`. */
export function subjectToken(text: string): string {
  return encodeURIComponent(text.toWellFormed()).replaceAll(
    /[.!~*'()]/g,
    (character) => `%${character.charCodeAt(0).toString(16).toUpperCase()}`,
  );
}
