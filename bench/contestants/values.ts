/** The payloads and results of benchmark jobs. A payload says how large a result its job returns, so all handlers are alike. */

/** A job's value. Its text is random, so that no store can compress it. */
interface TextValue {
  readonly text: string;
}

/** Successive results differ, because a ledger entry would store equal neighbours only once. */
const RESULTS = 50;
const results = new Map<number, readonly TextValue[]>();
let returned = 0;

/** What handlers have been given and have returned: jobs, and the characters of their payloads' and results' texts. */
export interface Tally {
  readonly jobs: number;
  readonly bytes: number;
}

const tally = { jobs: 0, bytes: 0 };

/** Of this process, since it started. */
export function ownTally(): Tally {
  return { ...tally };
}

export function totalOf(tallies: readonly Tally[]): Tally {
  const add = (a: Tally, b: Tally): Tally => ({ jobs: a.jobs + b.jobs, bytes: a.bytes + b.bytes });
  return tallies.reduce(add, { jobs: 0, bytes: 0 });
}

/** The length of the text in a value that has `bytes` as JSON, or 0 for no value. */
export function textLengthOf(bytes = 0): number {
  return Math.max(0, bytes - '{"text":""}'.length);
}

/** The length of the text of the result that this payload asks for. */
export function resultLengthFor(payload: unknown): number {
  return textLengthOf(resultBytesIn(payload));
}

export function textLengthIn(value: unknown): number {
  return (value as Partial<TextValue> | null | undefined)?.text?.length ?? 0;
}

function resultBytesIn(payload: unknown): number | undefined {
  return (payload as { readonly resultBytes?: number } | null)?.resultBytes;
}

/** A value that has `bytes` as JSON. */
export function textValue(bytes: number): TextValue {
  const letters = Array.from({ length: textLengthOf(bytes) }, () =>
    Math.floor(Math.random() * 36).toString(36),
  );
  return { text: letters.join('') };
}

/** What a handler returns for this payload. It counts the job. */
export function resultFor(payload: unknown): TextValue | null {
  const bytes = resultBytesIn(payload);
  tally.jobs += 1;
  tally.bytes += textLengthIn(payload) + textLengthOf(bytes);
  if (bytes === undefined) return null;
  const ofSize = results.get(bytes) ?? Array.from({ length: RESULTS }, () => textValue(bytes));
  results.set(bytes, ofSize);
  return ofSize[returned++ % RESULTS] ?? null;
}
