/** The stored form of payloads and results, including malformed values. */
import { expect, test } from 'vitest';
import { toJsonText, encodedFor, storedFrom, fromJsonText } from '../../../src/wire/encoding/json-text.ts';

test.each([
  null,
  true,
  0,
  2 ** 60,
  1e300,
  '',
  '5',
  'null',
  'häß 🦀',
  [],
  [1, [{}]],
  { a: { b: [null, 'x'] } },
])('%j is stored and read', (value) => {
  expect(fromJsonText(toJsonText(value))).toStrictEqual(value);
  for (const format of ['json', 'msgpack', 'columns'] as const)
    expect(fromJsonText(storedFrom(encodedFor(format, toJsonText(value)), format))).toStrictEqual(value);
});

test.each(['{', 'x', '"\\ud800"', '['.repeat(10_000)])(
  'an invalid value such as %j is shown as it is, without throwing',
  (stored) => {
    expect(fromJsonText(stored)).toBe(stored);
  },
);

test('a missing value is null, and a non-string in an internal message is stored as its text', () => {
  expect(toJsonText(undefined)).toBe('null');
  expect(storedFrom({ a: 1 }, 'columns')).toBe('{"a":1}');
});

test('long text is stored as it came, unless it would grow when forwarded as JSON', () => {
  const spaced = `{ "text": "${'x'.repeat(200_000)}", "n": 1e3 }`;
  expect(storedFrom(spaced, 'columns')).toBe(spaced);
  const numbers = `[${'1e20,'.repeat(40_000)}1]`;
  expect(storedFrom(numbers, 'columns')).toBe(JSON.stringify(JSON.parse(numbers)));
  const invalid = '"'.repeat(200_000);
  expect(storedFrom(invalid, 'columns')).toBe(JSON.stringify(invalid));
});
