/** Keeps every answer within a size that a model's context can afford. `read_value` returns what is cut. */
import { isRecord } from '../domain/base/fields.ts';
import type { Shape } from '../wire/validation/naming.ts';
import { shortened, UNTRUSTED_BYTES_MAX, type Untrusted } from './untrusted.ts';

/** Limit on an answer's JSON. */
export const ANSWER_BYTES_MAX = 40_000;
/** A page gets fewer items before its values are cut below this size. */
const LISTED_VALUE_BYTES = 2_048;
const VALUE_BYTES_MIN = 256;
const LIST_ITEMS = 256;

export const truncatedField = {
  type: 'string',
  description: 'present only if the result was cut to fit: how to read the rest',
};

interface Limits {
  readonly valueBytes: number;
  readonly items: number;
}

function isWithinBudget(answer: unknown): boolean {
  return Buffer.byteLength(JSON.stringify(answer)) <= ANSWER_BYTES_MAX;
}

/** Cuts untrusted values and then, if that is not enough, lists. */
export function withinBudget(answer: object): object {
  if (isWithinBudget(answer)) return answer;
  let limits: Limits = { valueBytes: UNTRUSTED_BYTES_MAX / 2, items: Infinity };
  for (;;) {
    const { valueBytes, items } = limits;
    const lists = items === Infinity ? '' : `, and lists to ${items} items`;
    const truncated = `values were cut to ${valueBytes} bytes${lists}; read_value returns a whole field`;
    const smaller = { ...(cut(answer, limits) as object), truncated };
    if (items === 1 || isWithinBudget(smaller)) return smaller;
    limits =
      valueBytes > VALUE_BYTES_MIN
        ? { valueBytes: valueBytes / 2, items }
        : { valueBytes, items: Math.min(LIST_ITEMS, items / 2) };
  }
}

/** Fetches smaller pages until one fits, so that the cursor continues exactly after the last item shown. */
export async function pageWithinBudget<Page>(
  limit: number,
  shape: Shape,
  fetch: (limit: number) => Promise<Page>,
): Promise<Page> {
  for (let size = limit; ; size = Math.ceil(size / 2)) {
    const page = await fetch(size);
    const least = cut(shape.outward(page), { valueBytes: LISTED_VALUE_BYTES, items: Infinity });
    if (size === 1 || isWithinBudget(least)) return page;
  }
}

function cut(value: unknown, limits: Limits): unknown {
  if (Array.isArray(value)) return value.slice(0, limits.items).map((item) => cut(item, limits));
  if (!isRecord(value)) return value;
  if ('untrusted' in value) return shortened(value as unknown as Untrusted, limits.valueBytes);
  const fields = Object.entries(value).map(([name, field]) =>
    // The keys of `by_type` are task types, so it grows like a list.
    name === 'by_type'
      ? [name, Object.fromEntries(Object.entries(field as object).slice(0, limits.items))]
      : [name, cut(field, limits)],
  );
  return Object.fromEntries(fields);
}
