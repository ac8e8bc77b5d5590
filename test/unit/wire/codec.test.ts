/** Bytes to values and back, and what is refused on the way in. */
import * as fc from 'fast-check';
import { Packr } from 'msgpackr';
import { describe, expect, it } from 'vitest';
import { ConclaveError } from '../../../src/domain/base/errors.ts';
import {
  contentTypes,
  decode,
  DEPTH_MAX,
  encode,
  formatOf,
  type Format,
} from '../../../src/wire/encoding/codec.ts';

const formats: readonly Format[] = ['json', 'msgpack'];
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const hex = (text: string): Uint8Array => Uint8Array.from(Buffer.from(text.replaceAll(' ', ''), 'hex'));

const plain = fc.jsonValue({ maxDepth: 5 }).map((value) => JSON.parse(JSON.stringify(value)) as unknown);
const message = fc.oneof(fc.dictionary(fc.stringMatching(/^[a-z]{1,8}$/), plain), fc.array(plain));

const problemOf = (data: Uint8Array, headers = {}): string => {
  try {
    decode(data, headers);
    return 'accepted';
  } catch (error) {
    expect(error).toBeInstanceOf(ConclaveError);
    expect((error as ConclaveError).code).toBe('INVALID');
    return (error as ConclaveError).message;
  }
};

describe.each(formats)('%s', (format) => {
  const headers = { 'Content-Type': contentTypes[format] };

  it('survives a round trip, with or without its content type', async () => {
    await fc.assert(
      fc.property(message, (value) => {
        fc.pre(!/"(__proto__|constructor|prototype)":/.test(JSON.stringify(value)));
        const data = encode(value, format);
        expect(decode(data, headers)).toEqual(value);
        expect(decode(data)).toEqual(value);
        expect(formatOf(data, {})).toBe(format);
      }),
    );
  });

  it('keeps whole numbers up to 2^53 exactly', async () => {
    await fc.assert(
      fc.property(fc.maxSafeInteger(), (n) => {
        expect(decode(encode({ n }, format))).toEqual({ n });
      }),
    );
  });

  it('returns bytes that later messages do not overwrite', () => {
    const first = encode({ a: 1 }, format);
    const copy = Uint8Array.from(first);
    for (let i = 0; i < 100; i++) encode({ b: 'x'.repeat(500) }, format);
    expect([...first]).toEqual([...copy]);
  });

  it('may nest as deep as the limit, and no deeper', () => {
    const nested = (depth: number): unknown => (depth === 1 ? [] : [nested(depth - 1)]);
    expect(problemOf(encode(nested(DEPTH_MAX), format))).toBe('accepted');
    expect(problemOf(encode(nested(DEPTH_MAX + 1), format))).toContain('is nested more than');
    expect(() => decode(encode(nested(DEPTH_MAX + 1), format), {}, DEPTH_MAX + 1)).not.toThrow();
  });

  it.each(['constructor', 'prototype', '__proto__'])('may hold the key %s, however deep', (key) => {
    const value = JSON.parse(`{"a":[{"${key}":{"isAdmin":true}}]}`) as unknown;
    const data =
      format === 'json' ? bytes(JSON.stringify(value)) : new Packr({ useRecords: false }).pack(value);
    expect(JSON.stringify(decode(data))).toBe(JSON.stringify(value));
    expect(({} as { isAdmin?: boolean }).isAdmin).toBeUndefined();
  });
});

describe('format detection', () => {
  it.each([
    ['application/json', 'json'],
    ['application/json; charset=utf-8', 'json'],
    ['application/msgpack', 'msgpack'],
  ])('follows Content-Type %s, whatever the bytes look like', (type, format) => {
    expect(formatOf(bytes('{}'), { 'Content-Type': type })).toBe(format);
    expect(formatOf(hex('80'), { 'content-type': type })).toBe(format);
  });

  it('uses the first byte when there is no content type', () => {
    for (let first = 0; first < 256; first++) {
      expect(formatOf(Uint8Array.of(first), {})).toBe(first < 0x80 ? 'json' : 'msgpack');
    }
  });

  it('fails on a wrong content type instead of guessing', () => {
    expect(problemOf(bytes('{"a":1}'), { 'Content-Type': contentTypes.msgpack })).toContain(
      'not MessagePack',
    );
    expect(problemOf(hex('81 a1 61 01'), { 'Content-Type': contentTypes.json })).toContain('not JSON');
  });
});

it('writes standard MessagePack: every object is a map with named keys', () => {
  const value = { id: 'x', tasks: [{ type: 'a' }, { type: 'b' }] };
  const hex = Buffer.from(encode(value, 'msgpack')).toString('hex');
  const [two, one] = ['(82|de0002)', '(81|de0001)'];
  const [id, tasks, type] = ['a26964', 'a57461736b73', 'a474797065'];
  expect(hex).toMatch(new RegExp(`^${two}${id}a178${tasks}92${one}${type}a161${one}${type}a162$`));
});

it.each([
  ['d3', 2 ** 40],
  ['cf', 2 ** 40],
])('decodes a 64-bit integer from other encoders (%s) as a number', (type, expected) => {
  expect(decode(hex(`81 a1 61 ${type} 00 00 01 00 00 00 00 00`))).toEqual({ a: expected });
});

it('an empty message is an empty object', () => {
  expect(decode(new Uint8Array())).toEqual({});
});

describe('accepts hand-typed input', () => {
  it.each([
    ['{"type":"scan"}', { type: 'scan' }],
    [' {"a":1}\n', { a: 1 }],
    ['[1,2]', [1, 2]],
    ['"text"', 'text'],
    ['null', null],
  ])('%j', (text, value) => {
    expect(decode(bytes(text))).toEqual(value);
  });
});

it('rejects MessagePack strings that are not UTF-8, in any position', () => {
  // One value of each kind, with bytes in it that would begin a text elsewhere.
  const others =
    'c0 cc ff cb 3f f0 00 00 00 00 a1 ff d1 a1 ff ca 3f a1 a1 a1 ce a2 ff ff ff c4 02 a1 ff 81 a1 61 d0 ff d9 02 c3 a9 dc 00 01 a0 de 00 00';
  for (const text of ['a3 61 62', 'd9 03 61 62', 'da 00 03 61 62', 'db 00 00 00 03 61 62']) {
    expect(decode(hex(`9c ${others} ${text} 63`))).toHaveLength(12);
    expect(problemOf(hex(`9c ${others} ${text} ff`))).toBe(
      'the message contains a string that is not valid UTF-8',
    );
  }
});

describe('garbage is INVALID:', () => {
  it.each([
    ['text that is not JSON', bytes('{type: scan}')],
    ['half of a message', bytes('{"a":')],
    ['bytes that are not UTF-8', hex('7b 22 ff 22 3a 31 7d')],
    ['half of a surrogate pair', bytes('{"a":"\\ud800"}')],
    ['half of a MessagePack map', hex('82 a1 61 01')],
    ['MessagePack with trailing bytes', hex('81 a1 61 01 01')],
    ['a list of four billion items', hex('dd ff ff ff ff')],
    ['a map of four billion entries', hex('df ff ff ff ff')],
    ['a string of four billion bytes', hex('db ff ff ff ff')],
    ['two hundred thousand nested lists', Uint8Array.from([...Array<number>(200_000).fill(0x91), 1])],
    ['two hundred thousand nested lists, as JSON', bytes('['.repeat(200_000) + ']'.repeat(200_000))],
    ['a byte that MessagePack never uses', hex('91 c1')],
  ])('%s', (_, data) => {
    expect(problemOf(data)).not.toBe('accepted');
  });

  const extended = new Packr({ useRecords: false, moreTypes: true });
  it.each([
    ['a set', new Set([1])],
    ['a regular expression', /(a+)+$/],
    ['an error', new Error('x')],
    ['an integer of 100 bits', 10n ** 30n],
    ['a typed array', new Float64Array([1])],
  ])('%s, which needs a MessagePack extension', (_, value) => {
    expect(problemOf(extended.pack({ payload: [value] }))).toMatch(/^payload\.0 is /);
  });

  it('any bytes give a value or INVALID', async () => {
    await fc.assert(
      fc.property(
        fc.uint8Array({ maxLength: 60 }),
        fc.constantFrom(undefined, ...formats),
        (data, format) => {
          problemOf(data, format === undefined ? {} : { 'Content-Type': contentTypes[format] });
        },
      ),
      { numRuns: 2_000 },
    );
  });

  it('a valid message with one change gives a value or INVALID', async () => {
    await fc.assert(
      fc.property(
        message,
        fc.nat(),
        fc.nat(255),
        fc.constantFrom(...formats),
        (value, place, byte, format) => {
          const data = Uint8Array.from(encode(value, format));
          data[place % data.length] = byte;
          problemOf(data);
        },
      ),
      { numRuns: 1_000 },
    );
  });

  it('a failed decode does not affect the next message', () => {
    // A record definition: the next 0x40 would be read as that record.
    problemOf(hex('92 d4 72 40 91 a1 61 05'));
    expect(decode(hex('92 40 07'))).toEqual([0x40, 7]);
  });
});
