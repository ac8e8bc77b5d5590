/** The tables of test/support/value-rows.md, row by row: what is given arrives, or is refused with the field and the reason. */
import { runInThisContext } from 'node:vm';
import { describe, expect, test } from 'vitest';
import { ConclaveError } from '../../../src/domain/base/errors.ts';
import { contentTypes, decode, encode, type Format } from '../../../src/wire/encoding/codec.ts';
import { plain } from '../../../src/wire/encoding/plain.ts';
import { refusalIn, valueRows } from '../../support/value-rows.ts';

function comeOf(give: () => unknown): unknown {
  try {
    return give();
  } catch (error) {
    if (error instanceof ConclaveError && error.fields.length > 0) return error.message;
    throw error;
  }
}

function check(give: () => unknown, arrives: string): void {
  const refusal = refusalIn(arrives);
  if (refusal !== null) expect(comeOf(give)).toContain(refusal);
  else expect(comeOf(give)).toStrictEqual(JSON.parse(arrives));
}

test.each(valueRows('From a program'))('%s', (given, arrives) => {
  const value: unknown = runInThisContext(`(${given})`);
  check(() => plain(value), arrives);
});

describe('a copied value decodes alike from both formats:', () => {
  const sound = valueRows('From a program').filter(([, arrives]) => refusalIn(arrives) === null);
  test.each(sound)('%s', (given, arrives) => {
    const value = plain(runInThisContext(`(${given})`));
    for (const format of ['json', 'msgpack'] satisfies Format[]) {
      const headers = { 'Content-Type': contentTypes[format] };
      expect(decode(encode(value, format), headers)).toStrictEqual(JSON.parse(arrives));
    }
  });
});

test.each(valueRows('As JSON'))('%s', (text, arrives) => {
  check(() => decode(new TextEncoder().encode(text)), arrives);
  check(
    () => decode(new TextEncoder().encode(`\ufeff${text}`), { 'Content-Type': 'application/json' }),
    arrives,
  );
});

test.each(valueRows('As MessagePack'))('%s', (_, arrives, hex) => {
  check(() => decode(Buffer.from(hex.replaceAll(' ', ''), 'hex')), arrives);
});

test('every bad field is named, up to twenty of them', () => {
  const value = { a: NaN, b: [1n << 70n, { c: undefined, d: () => 1 }] };
  const { fields } = errorOf(() => plain(value, { field: 'payload' }));
  expect(fields.map(({ field }) => field)).toEqual(['payload.a', 'payload.b.0', 'payload.b.1.d']);
  expect(errorOf(() => plain(Array(1_000).fill(NaN))).fields).toHaveLength(20);
});

test('field names in errors can be sent, however long or malformed', () => {
  const [problem] = errorOf(() => plain({ ['😀'.repeat(1_000)]: NaN })).fields;
  expect(problem?.field).toBe(`${'😀'.repeat(254)}…`);
  const [broken] = errorOf(() => plain({ '\ud83d': NaN })).fields;
  expect(broken?.field).toBe('\ufffd');
});

test('an object with 65,536 or more keys is handled normally', () => {
  const wide = Object.fromEntries(Array.from({ length: 70_000 }, (_, i) => [`k${i}`, i]));
  expect(decode(encode(plain(wide), 'msgpack'))).toEqual(wide);
});

test('an object referenced many times is refused before it exhausts memory', () => {
  let value: unknown = 'x'.repeat(100);
  for (let i = 0; i < 30; i += 1) value = [value, value];
  expect(errorOf(() => plain(value, { field: 'result', bytesMax: 1_000 }))).toMatchObject({
    code: 'TOO_LARGE',
    message: expect.stringMatching(/^result has more than 1000 bytes; .*large-values/) as string,
  });
  expect(errorOf(() => plain(new Uint8Array(100_000_000), { bytesMax: 1_000 })).code).toBe('TOO_LARGE');
});

test('an integer of a million digits is handled quickly', () => {
  const { message } = errorOf(() => decode(new TextEncoder().encode(`[${'9'.repeat(1_000_000)}]`)));
  expect(message).toBe('0 must be a finite number, not Infinity');
});

test('a copy is independent of its source', () => {
  const value = { list: [1] };
  const copy = plain(value);
  value.list.push(2);
  expect(copy).toEqual({ list: [1] });
});

function errorOf(run: () => unknown): ConclaveError {
  try {
    run();
  } catch (error) {
    if (error instanceof ConclaveError) return error;
  }
  throw new Error('it was not refused');
}
