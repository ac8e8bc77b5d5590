/** Decoders skip the checked copy only where it would change and refuse nothing. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { messageOf } from '../../../src/sdk/requests/request-body.ts';
import { decode } from '../../../src/wire/encoding/codec.ts';
import { fromJsonText } from '../../../src/wire/encoding/json-text.ts';
import { decodeChecked, decodeLossless, encodeMsgpack } from '../../../src/wire/encoding/msgpack.ts';
import { hasOnlyUtf8, hasPossibleLengths, isPlainMsgpack } from '../../../src/wire/encoding/msgpack-scan.ts';
import { plain } from '../../../src/wire/encoding/plain.ts';

const key = fc.oneof(
  fc.string({ unit: 'grapheme' }),
  fc.constantFrom('__proto__', 'constructor', 'toJSON', '7'),
);
const anything = fc.anything({ key, maxDepth: 4, withMap: true, withDate: true, withTypedArray: true });

test('MessagePack that passes the scan decodes as on the checked path, also after damage', async () => {
  let accepted = 0;
  const damage = fc.array(fc.tuple(fc.nat(), fc.nat(255)), { maxLength: 2 });
  await fc.assert(
    fc.property(fc.oneof(anything, fc.jsonValue()), fc.boolean(), damage, (value, isMap, changes) => {
      const data = encodeMsgpack(isMap ? { first: undefined, value, last: undefined } : [value]);
      for (const [at, byte] of changes) data[at % data.length] = byte;
      if (!isPlainMsgpack(data, 3)) return;
      accepted += 1;
      expect(hasPossibleLengths(data) && hasOnlyUtf8(data)).toBe(true);
      const checked = plain(decodeLossless(data), { depthMax: 3, isDecoded: true });
      expect(decodeChecked(data)).toEqual(checked);
      // `toEqual` ignores a field that is undefined.
      expect(Object.keys(decodeChecked(data) ?? {})).toEqual(Object.keys(checked ?? {}));
    }),
    { numRuns: 3_000 },
  );
  expect(accepted).toBeGreaterThan(300);
});

test.each([
  ['81a161cb8000000000000000', '−0'],
  ['81a161cb7ff0000000000000', 'an infinity'],
  ['81a161cfffffffffffffffff', 'an unsafe integer'],
  ['810101', 'a number as a key'],
  ['81a95f5f70726f746f5f5f01', 'the key __proto__'],
  ['91919190', 'four levels'],
  ['ddffffffff01', 'a length beyond the message'],
  ['91a1ff', 'invalid UTF-8'],
  ['91d40000', 'undefined in a list'],
  ['81a16181a162d40000', 'undefined in an inner map'],
  ['81a161d47200', 'another extension'],
  ['81a161d400', 'a cut undefined'],
  ['9001', 'a second value'],
  ['9201', 'a missing item'],
])('the scan leaves %s to the checked path: %s', (hex) => {
  expect(isPlainMsgpack(Buffer.from(hex, 'hex'), 3)).toBe(false);
});

test('an ordinary message passes the scan', () => {
  const message = {
    at: 1.7e12,
    list: Array.from({ length: 20 }, (_, n) => ({ n: -n * 999 })),
    text: 'ä'.repeat(200),
    none: {},
  };
  expect(isPlainMsgpack(encodeMsgpack(message), 3)).toBe(true);
});

test('a request of the SDK passes the scan', () => {
  const data = messageOf('status', { terms: true }, 1_000);
  expect(isPlainMsgpack(data, 3)).toBe(true);
  expect(decode(data)).toStrictEqual({ terms: true });
});

test.each(['[1e999]', '{"a":"\\ud800"}', '["\ud800"]', `${'['.repeat(36)}${']'.repeat(36)}`])(
  'stored JSON that is not plain data stays text: %j',
  (text) => expect(fromJsonText(text)).toBe(text),
);

test('−0 in stored JSON is 0', () => expect(fromJsonText('{"a":[-0]}')).toEqual({ a: [0] }));
