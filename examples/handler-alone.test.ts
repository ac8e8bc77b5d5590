/** A unit test that calls a handler directly, without a fleet. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineWorkflow } from 'conclave';
import { fakeContext, fakeTask } from 'conclave/testing';

const { handler } = defineWorkflow('refund', { payload: z.number() }).handle(
  async ({ payload }, { receive }) => ((await receive('approval')) === 'yes' ? payload : 0),
);

test('an approved refund pays the whole amount', async () => {
  const context = fakeContext({ receive: () => 'yes' });
  expect(await handler(fakeTask({ payload: 20 }), context)).toBe(20);
});
