/** The values that were put into the store of 0.6.0. */
import { DAY_MS } from './store-0-4-values.mjs';

export const [IDLE_ACTORS, SLEEPERS, NAPPERS] = [60, 40, 5];
export const ADA = { user: 'Zoë 👋', roles: ['host'] };
export const upTo = (length) => Array.from({ length }, (_, n) => n);
export const keyed = (idempotencyKey, more) => ({ idempotencyKey, ...more });
/** It repeats, so that the archive stays small. */
export const large = (tag) => `<${tag} grüß 👋>`.repeat(18_000);

/** Values that look like the product's own stored forms are there on purpose. */
export const rich = (when) => ({
  when,
  date: new Date(DAY_MS),
  map: new Map([
    [1, new Set(['a', 2n])],
    ['b', [undefined, new Date(0)]],
  ]),
  pattern: /a+/giu,
  url: new URL('https://example.org/a?b'),
  buffer: Buffer.from('hi'),
  bytes: Uint8Array.of(1, 200),
  floats: Float32Array.of(0.5, 300),
  raw: Uint8Array.of(7).buffer,
  big: 2n ** 70n,
  odd: [NaN, -Infinity],
  none: undefined,
  half: '\ud83d',
  plain: [
    '1970-01-02T00:00:00.000Z',
    '123',
    null,
    { hash: 'x', bytes: 1, text: '' },
    { exact: [], value: 1, isError: true },
    JSON.parse('{"__proto__":1,"constructor":2}'),
  ],
});

/** It changes the start, the middle and the end of a state. */
export function edit(state, word) {
  delete state.draft;
  state.head.unshift(word);
  state.text = `${state.text.slice(0, 90_000)}[${word}]${state.text.slice(90_000)}`;
  return state.tail.set(`${word} 👋`, new Date(DAY_MS)).size;
}

export const smallRun = (types, n) =>
  types.small.task(n, {
    name: `small-${n}`,
    tags: [`shelf:${n % 10}`],
    group: `tenant:${n % 2}`,
    ...(n < 50 && keyed(`run ${n}`)),
  });
export const sleeper = (types, n) =>
  types.sleeper.task(n, { name: `sleeper-${n}`, tags: [`bed:${n % 10}`], idempotencyKey: `sleep ${n}` });
