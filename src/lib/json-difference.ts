/**
 * JSON data as its difference from a similar value, the model. Both are walked in the same order. The difference lists, for each place
 * where they differ, how many places agreed before it and what stands there instead.
 */

export interface Sample {
  readonly value: unknown;
  /** Values that are known apart from the difference. Where the model has one of its own, the counterpart costs nothing. */
  readonly known: Known;
}

/** The first is a time in milliseconds, from which other times are counted. */
export type Known = readonly [number, ...(string | number | null)[]];

const LITERAL = 0;
const TIME = 1;
const LENGTH = 2;
const KINDS = 3;
/** Whole numbers from here on are taken for times. */
const TIME_MIN = 2 ** 40;

/** JSON escapes none of these characters. */
const plainText = /^[\w .:-]*$/;

type JsonObject = Readonly<Record<string, unknown>>;

/** `model` must be as `JSON.parse` returns it. */
export function differenceOf({ value: root, known }: Sample, model: Sample): string {
  const parts: (string | number)[] = [];
  let agreed = 0;
  const note = (kind: number, operand: string | number): void => {
    parts.push(agreed * KINDS + kind, operand);
    agreed = 0;
  };
  const walk = (value: unknown, like: unknown): void => {
    if (typeof value !== 'object' || value === null) {
      if ((value ?? null) === counterpartOf(like, model.known, known)) agreed += 1;
      else if (isTime(value) && isTime(known[0])) note(TIME, value - known[0]);
      else note(LITERAL, scalarText(value));
    } else if (Array.isArray(value) && Array.isArray(like)) {
      if (value.length === like.length) agreed += 1;
      else note(LENGTH, value.length);
      for (let i = 0; i < value.length; i += 1) {
        const item: unknown = value[i];
        const likeItem = itemOf(like, i);
        // Most items are nulls and small numbers that agree. Neither can stand for a known value.
        if (
          item === null ? likeItem === null : typeof item === 'number' && item === likeItem && item < TIME_MIN
        )
          agreed += 1;
        else walk(item, likeItem);
      }
    } else if (isObject(value) && isObject(like) && hasKeysOf(value, like)) {
      agreed += 1;
      for (const key in like) walk(value[key], like[key]);
    } else note(LITERAL, JSON.stringify(value));
  };
  walk(root, model.value);
  // Unlike `JSON.stringify`, this returns a flat string, which takes less memory.
  return parts.join(',');
}

/** What a round trip through JSON would make of the value. It shares no object with the model. */
export function fromDifference(difference: string, known: Known, model: Sample): unknown {
  const parts = JSON.parse(`[${difference}]`) as readonly unknown[];
  let [at, agreed] = [0, 0];
  const itemsLike = (like: readonly unknown[], length: number): unknown[] => {
    const items: unknown[] = [];
    for (let i = 0; i < length; i += 1) items.push(walk(itemOf(like, i)));
    return items;
  };
  const walk = (like: unknown): unknown => {
    const kind = ((parts[at] ?? Infinity) as number) - agreed * KINDS;
    if (kind < KINDS) {
      const operand = parts[at + 1];
      [at, agreed] = [at + 2, 0];
      if (kind === LITERAL) return operand;
      return kind === TIME ? known[0] + (operand as number) : itemsLike(like as unknown[], operand as number);
    }
    agreed += 1;
    if (Array.isArray(like)) return itemsLike(like, like.length);
    if (!isObject(like)) return counterpartOf(like, model.known, known);
    const copy = { ...like };
    for (const key in like) copy[key] = walk(like[key]);
    return copy;
  };
  return walk(model.value);
}

/** As `JSON.stringify`, which takes long to start for so little text. */
function scalarText(value: unknown): string | number {
  if (typeof value === 'number' && Number.isFinite(value)) return value;
  return typeof value === 'string' && plainText.test(value) ? `"${value}"` : JSON.stringify(value ?? null);
}

function counterpartOf(like: unknown, knownToModel: readonly unknown[], known: Known): unknown {
  if (typeof like !== 'string' && !isTime(like)) return like;
  const place = knownToModel.indexOf(like);
  return place < 0 ? like : known[place];
}

/** Further items of a list tend to resemble its last one. */
function itemOf(like: readonly unknown[], index: number): unknown {
  return like[Math.min(index, like.length - 1)] ?? null;
}

function isTime(value: unknown): value is number {
  return typeof value === 'number' && value >= TIME_MIN && Number.isSafeInteger(value);
}

function isObject(value: unknown): value is JsonObject {
  return typeof value === 'object' && value !== null && !Array.isArray(value);
}

/** The same keys in the same order, apart from those that JSON omits. */
function hasKeysOf(value: JsonObject, like: JsonObject): boolean {
  const keys = Object.keys(like);
  let count = 0;
  for (const key in value) if (value[key] !== undefined && key !== keys[count++]) return false;
  return count === keys.length;
}
