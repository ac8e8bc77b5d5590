/** The values that were put into the store of 0.5.0. */
import { isDeepStrictEqual } from 'node:util';
import { DAY_MS, VALUES as EARLIER_VALUES, hashOf, large as textOf } from './store-0-4-values.mjs';

/** One of them looks like a call of an actor, and like the record of an answer. */
export const VALUES = EARLIER_VALUES.toSpliced(-1, 0, {
  $public: true,
  isError: true,
  type: 'add',
  argument: 1,
});
export const TAGS = ['customer:42', 'Grüß 👋 <b>"x"</b>', 'a.b *>'];
export const GROUP = "user:Zoë O'Neil <zoe+1@example.org>";

export function large(tag, bytes = 270_000) {
  return textOf(tag, bytes);
}

/** The hash in place of a long text. */
export function brief(value) {
  return value?.length > 1_000 ? hashOf(value) : value;
}

export class Declined extends Error {
  name = 'Declined';

  get isFinal() {
    return this.status === 402;
  }
}

/** What must survive of a stored error, as JSON. */
export function errorShown(error) {
  const { name, message, code, status, isFinal, cause } = error;
  return [
    ...[error instanceof Declined, name, message, code, status, isFinal, 'detail' in error],
    ...[cause instanceof TypeError, cause?.message],
  ];
}

/** `errorShown` of the error that methods, steps and children threw, and that an actor holds. */
export const DECLINED = [
  true,
  'Declined',
  'declined when made',
  'DECLINED',
  402,
  true,
  true,
  true,
  'no card',
];

/** What must survive of the values that JSON lacks, as JSON. */
export function richShown({ date, map, pattern, url, bytes, values, ...rest }) {
  const stored = new Map([
    [1, new Set(['a', 2n])],
    ['b', [undefined]],
  ]);
  return {
    date: date.getTime(),
    map: isDeepStrictEqual(map, stored),
    pattern: `${pattern.exec('bAa')} ${pattern.flags}`,
    url: url.search,
    bytes: bytes instanceof Uint8Array && [...bytes],
    none: 'none' in rest && rest.none === undefined,
    values,
  };
}

/** `richShown` of the stored values. */
export const RICH = {
  date: DAY_MS,
  map: true,
  pattern: 'Aa giu',
  url: '?b',
  bytes: [1, 200],
  none: true,
  values: VALUES,
};
