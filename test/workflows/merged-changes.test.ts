import { expect, test } from 'vitest';
import { merged } from '../../src/sdk/steps/journal/merged-changes.ts';
import { ChangesSchema } from '../../src/wire/messages/workflows.ts';

const lists = Object.entries(ChangesSchema.properties).flatMap(([field, { type }]) =>
  type === 'array' && field !== 'states' && field !== 'waits' ? [field] : [],
);

test.each(lists)('no item of %s is lost', (field) => {
  const [a, b] = [{ name: 'a' }, { name: 'b' }];
  expect(merged([{ [field]: [a] }, {}, { [field]: [b] }])).toEqual({ [field]: [a, b] });
});

test('a later value, note, or list of states or waits replaces the earlier one', () => {
  const at = (value) => ({ values: [{ name: 'a', value }], note: value, states: [value], waits: [value] });
  expect(merged([at('first'), at('last'), { shown: 3 }])).toEqual({ ...at('last'), shown: 3 });
});
