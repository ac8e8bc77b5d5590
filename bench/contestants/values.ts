/** The payloads and results of benchmark jobs. A payload says how large a result its job returns, so all handlers are alike. */

/** A job's value. Its text is random, so that no store can compress it. */
interface TextValue {
  readonly text: string;
}

/** Successive results differ, because a ledger entry would store equal neighbours only once. */
const RESULTS = 50;
const results = new Map<number, readonly TextValue[]>();
let returned = 0;

/** A value that has `bytes` as JSON. */
export function textValue(bytes: number): TextValue {
  const letters = Array.from({ length: bytes - '{"text":""}'.length }, () =>
    Math.floor(Math.random() * 36).toString(36),
  );
  return { text: letters.join('') };
}

/** What a handler returns for this payload. */
export function resultFor(payload: unknown): TextValue | null {
  const bytes = (payload as { readonly resultBytes?: number } | null)?.resultBytes;
  if (bytes === undefined) return null;
  const ofSize = results.get(bytes) ?? Array.from({ length: RESULTS }, () => textValue(bytes));
  results.set(bytes, ofSize);
  return ofSize[returned++ % RESULTS] ?? null;
}
