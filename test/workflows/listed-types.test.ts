/** A message type is ruled out only by a schema that lists its types. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { isRuledOut } from '../../src/sdk/steps/kinds/listed-types.ts';

const paid = z.object({ type: z.literal('paid'), at: z.date() });
const named = z.object({ type: z.enum(['paid', 'closed']).meta({ id: 'Type' }) }).meta({ id: 'Named' });
const closed = z.object({ type: z.literal('closed') });
const nested = z.union([paid, z.object({ type: z.literal('all'), of: z.array(z.lazy(() => nested)) })]);
const same = (value) => value;

test.each([
  ['a literal beside a date', paid],
  ['references', named],
  ['a union', z.union([paid, closed])],
  ['a discriminated union', z.discriminatedUnion('type', [paid, closed])],
  ['a union of literals', z.object({ type: z.union([z.literal('paid'), z.literal('closed')]) })],
  ['an intersection', named.and(z.object({ by: z.string() }))],
  ['a nullable message', paid.nullable()],
  ['a transform of the output', paid.transform(same)],
  ['a recursive schema', nested],
  ['a preprocessed other field', paid.extend({ amount: z.preprocess(same, z.number()) })],
])('%s lists its types', (_name, schema) => {
  expect(['paid', 'payed', null].map((type) => isRuledOut(schema, type))).toEqual([false, true, true]);
});

test.each([
  ['any string', z.object({ type: z.string() })],
  ['a union with a pattern', z.union([paid, z.object({ type: z.string().startsWith('carrier.') })])],
  ['a union with a member that has no type', z.union([paid, z.object({ note: z.string() })])],
  ['a preprocessed message', z.preprocess(same, named)],
  ['a preprocessed member', z.union([closed, z.preprocess(same, paid).describe('old')])],
  ['a preprocessed type', z.object({ type: z.preprocess(same, z.literal('paid')).optional() })],
  ['a type with a fallback', z.object({ type: z.literal('paid').catch('paid') })],
  ['a message with a fallback', named.catch({ type: 'closed' })],
  ['a converted type', z.object({ type: z.string().toLowerCase().pipe(z.literal('paid')) })],
  ['a custom check', z.custom(() => false)],
])('%s rules out no type', (_name, schema) => {
  expect(isRuledOut(schema, 'payed')).toBe(false);
});
