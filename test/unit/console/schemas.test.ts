/** What the console's forms read from a user's JSON Schema. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { mismatchOf } from '../../../src/console/schemas/mismatch.ts';
import {
  formOf,
  messageTypesOf,
  outlineOf,
  starterFields,
  starterText,
} from '../../../src/console/schemas/outline.ts';
import type { ValueSchema } from '../../../src/domain/types/announced-type.ts';

const jsonOf = (schema: z.ZodType): ValueSchema => z.toJSONSchema(schema, { io: 'input' });
const whole = (root: ValueSchema) => ({ root, part: root });

const refund = jsonOf(
  z.strictObject({
    amount: z.number().positive(),
    currency: z.enum(['EUR', 'NZD']),
    to: z.object({ iban: z.string() }),
    lines: z.array(z.object({ sku: z.string() })),
    note: z.string().nullable().default('none'),
  }),
);
const valid = { amount: 1, currency: 'EUR', to: { iban: '' }, lines: [] };
const messages = jsonOf(
  z.discriminatedUnion('type', [
    z.object({ type: z.literal('paid'), amount: z.number() }),
    z.object({ type: z.enum(['cancel', 'stop']) }),
  ]),
);
/** As pydantic writes a union of models. */
const referring = {
  $defs: {
    Paid: {
      type: 'object',
      properties: { type: { const: 'paid' }, cents: { type: 'integer' } },
      required: ['cents'],
    },
  },
  anyOf: [{ $ref: '#/$defs/Paid' }, { type: 'null' }],
};

test('a form starts with the required fields, and names the others', () => {
  expect(JSON.parse(starterText(whole(refund)))).toEqual({ ...valid, amount: 0 });
  expect(outlineOf(whole(refund))).toBe(
    'amount: number, currency: "EUR" | "NZD", to: object, lines: array, note?: string | null',
  );
});

test('a message starts from the alternative of its type', () => {
  expect(messageTypesOf(messages)).toEqual(['paid', 'cancel', 'stop']);
  expect(starterFields(messages, 'paid')).toEqual({ amount: 0 });
  expect(starterFields(messages, 'stop')).toEqual({});
  expect(starterFields(messages, 'other')).toEqual({});
  expect(starterFields(referring, 'paid')).toEqual({ cents: 0 });
});

test.each([
  [valid, undefined],
  [{ ...valid, amount: '5' }, 'amount should be of type "number"'],
  [{ ...valid, amount: -1 }, 'amount is less than or equal to 0'],
  [{ ...valid, to: {} }, 'to does not have required property "iban"'],
  [{ ...valid, lines: [{ sku: 1 }] }, 'lines.0.sku should be of type "string"'],
  [{ ...valid, größe: 1 }, 'größe is not allowed'],
  [null, 'the value should be of type "object"'],
])('the mismatch of %j names its field', (value, mismatch) => {
  expect(mismatchOf(whole(refund), value)).toBe(mismatch);
});

test('a message is compared with the alternative of its type', () => {
  const compare = (root: ValueSchema, message: { readonly type: string }) =>
    mismatchOf(formOf(root, message.type) ?? whole(root), message);
  expect(compare(messages, { type: 'stop' })).toBeUndefined();
  expect(compare(messages, { type: 'paid' })).toContain('"amount"');
  expect(compare(referring, { type: 'paid' })).toContain('"cents"');
  expect(compare(messages, { type: 'payed' })).toBe('the value has none of the allowed forms');
});

test.each<ValueSchema>([
  { $ref: '#' },
  { $ref: '#/$defs/missing' },
  { type: 'object', required: 7, properties: [], enum: 'x', anyOf: {} },
  { type: 'string', pattern: '(?P<name>a)' },
  {
    type: 'object',
    required: 'a b c d e f g h i j'.split(' '),
    properties: Object.fromEntries('a b c d e f g h i j'.split(' ').map((name) => [name, { $ref: '#' }])),
  },
])('an endless or malformed schema leaves the form usable: %j', (root) => {
  expect(starterText(whole(root)).length).toBeLessThan(20_000);
  expect(() => [outlineOf(whole(root)), messageTypesOf(root), mismatchOf(whole(root), 'a')]).not.toThrow();
});
