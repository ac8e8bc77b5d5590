/** The fast paths for long values give the same results as the plain ones. */
import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, test } from 'vitest';
import { hasReservedKey, reservedKeys } from '../../../src/lib/reserved-keys.ts';
import { messageOf } from '../../../src/sdk/requests/request-body.ts';
import { contentTypes, decode, decodeTrusted, encode } from '../../../src/wire/encoding/codec.ts';
import { JsonWriter } from '../../../src/wire/encoding/json-bytes.ts';
import { forwardedBytesMax } from '../../../src/wire/encoding/json-growth.ts';
import { withoutLongStrings } from '../../../src/wire/encoding/msgpack-scan.ts';
import { jsonTextToSend, fromJsonText } from '../../../src/wire/encoding/json-text.ts';
import { plain } from '../../../src/wire/encoding/plain.ts';

const textOf = (bytes: Uint8Array | string): string => Buffer.from(bytes).toString();
const special = fc.constantFrom(
  '"',
  '\\',
  '\n',
  '\0',
  '\x1f',
  ' ',
  '!',
  '#',
  '[',
  ']',
  '\x7f',
  '¢',
  'ܜ',
  '€',
  '🦀',
  '\u2028',
);
const longString = fc
  .tuple(
    fc.string({ unit: fc.oneof(special, fc.constant('plain')), minLength: 1 }),
    fc.integer({ min: 2_048, max: 40_000 }),
  )
  .map(([unit, length]) => unit.repeat(Math.ceil(length / unit.length)));
const { value } = fc.letrec((tie) => ({
  value: fc.oneof(
    { maxDepth: 3 },
    longString,
    fc.jsonValue({ maxDepth: 1 }),
    fc.array(tie('value'), { maxLength: 3 }),
    fc.dictionary(
      fc.oneof(special, fc.constantFrom('1', 'toJSON', '__proto__', 'constructor')),
      tie('value'),
      { maxKeys: 3 },
    ),
  ),
}));
const plainValue = value.map((each) => plain(each));

describe('the JSON writer', () => {
  test('writes what JSON.stringify writes', async () => {
    await fc.assert(
      fc.property(plainValue, (each) => textOf(new JsonWriter().bytesOf(each)) === JSON.stringify(each)),
      { numRuns: 200 },
    );
  });

  test.each([16_382, 16_383, 16_384])('keeps a surrogate pair at code unit %i whole', (before) => {
    const text = `${'x'.repeat(before)}🦀🦀`;
    expect(JSON.parse(textOf(new JsonWriter().bytesOf(text)))).toBe(text);
  });

  test('keeps its earlier values when it outgrows its buffer', () => {
    const writer = new JsonWriter();
    const texts = ['a', '\0', 'c'].map((character) => character.repeat(250_000));
    const written = texts.map((text) => writer.bytesOf(text));
    expect(written.map((bytes) => JSON.parse(textOf(bytes)))).toEqual(texts);
  });

  test('does not overwrite a result that waits to be sent', () => {
    const first = jsonTextToSend('a'.repeat(5_000));
    jsonTextToSend('b'.repeat(5_000));
    expect(textOf(first)).toBe(JSON.stringify('a'.repeat(5_000)));
  });
});

test('a submit carries long payloads as MessagePack strings, which every leader reads', () => {
  const payloads = [3_000, 10, 70_000, 3_000, 3_000].map((length, i) => ({ i, text: '"é'.repeat(length) }));
  const data = messageOf('submit', { tasks: payloads.map((payload) => ({ type: 'echo', payload })) }, 1e6);
  const { tasks } = decode(data, { 'Content-Type': contentTypes.columns }) as {
    tasks: { payload: unknown }[];
  };
  expect(tasks.map(({ payload }) => payload)).toEqual(payloads.map((each) => JSON.stringify(each)));
});

test('no text exceeds its bound when it is forwarded as JSON', async () => {
  const token = fc.constantFrom(
    '"',
    '\\',
    '\\"',
    '\n',
    '[',
    ']',
    ',',
    '1e20',
    '9E9',
    '9999999999999999',
    'plain',
    'é',
  );
  const number = fc.constantFrom('1e20', '9E+9', '9999999999999999', '"1e20\\\\"', '"\\""', '0.1');
  const text = fc.oneof(
    fc.string({ unit: token, size: 'medium' }),
    fc.array(number, { size: 'medium' }).map((items) => `[${items.join(',')}]`),
  );
  await fc.assert(
    fc.property(text, (json) => {
      const forwarded = Buffer.byteLength(JSON.stringify(fromJsonText(json)));
      return forwardedBytesMax(Buffer.from(json)) >= forwarded;
    }),
    { numRuns: 2_000 },
  );
});

test('the bound of prose is close to its size, whatever looks like a number in it', () => {
  const json = Buffer.from(JSON.stringify({ text: 'commit 1e20 said "so"\n'.repeat(1_000) }));
  expect(forwardedBytesMax(json)).toBeLessThan(1.25 * json.length);
});

function holdsReservedKey(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false;
  return Object.entries(value).some(([key, each]) => reservedKeys.has(key) || holdsReservedKey(each));
}

test('a reserved key is found in long text exactly if the value holds one', async () => {
  const decoys = { text: `${'x'.repeat(2_000)},"constructor":`, 'a"prototype': 1 };
  expect(hasReservedKey(JSON.stringify(decoys))).toBe(false);
  await fc.assert(
    fc.property(
      plainValue,
      (each) => hasReservedKey(JSON.stringify([decoys, each])) === holdsReservedKey(each),
    ),
    { numRuns: 200 },
  );
});

test('the check of a snapshot replaces long strings and nothing else', () => {
  const state = {
    id: 'é'.repeat(40),
    rows: [[1, 'x'.repeat(100), 2 ** 40], { text: 'y'.repeat(70_000) }, -1],
  };
  const data = encode(state, 'msgpack');
  expect(decodeTrusted(withoutLongStrings(data, 100))).toEqual({
    id: state.id,
    rows: [[1, 'null', 2 ** 40], { text: 'null' }, -1],
  });
  expect(() => decodeTrusted(withoutLongStrings(data.subarray(0, 60_000), 100))).toThrow();
});

test('encoded bytes survive later messages, also those of another user of msgpackr', () => {
  const ours = encode('a'.repeat(100), 'msgpack');
  const theirs = new Packr().pack('b'.repeat(100));
  encode('c'.repeat(10_000), 'msgpack');
  expect([ours, theirs].map(decodeTrusted)).toEqual(['a'.repeat(100), 'b'.repeat(100)]);
});
