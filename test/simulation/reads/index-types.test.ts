/** A definition types the filters on its index. `make types` checks this file. */
import { expect, expectTypeOf, test } from 'vitest';
import { createMachine } from 'xstate';
import { z } from 'zod';
import {
  declareActor,
  defineActor,
  defineWorkflow,
  type Fleet,
  type TaskFilter,
} from '../../../src/index.ts';
import { defineMachine } from '../../../src/machines/index.ts';

const account = defineActor('account', {
  state: () => ({ balance: 0, owner: '', since: new Date(0) }),
  methods: { deposit: ({ state }, amount: number) => (state.balance += amount) },
  index: { balance: (state) => state.balance, owner: (state) => state.owner, since: (state) => state.since },
});
const declared = declareActor('declared', {
  state: () => ({ size: 0 }),
  methods: {},
  index: { size: (state) => state.size },
});
const lamp = defineMachine('lamp', createMachine({ context: { watts: 5 } }), {
  index: { watts: ({ context }) => context.watts },
});
const order = defineWorkflow('order', {
  payload: z.object({ total: z.number() }),
  index: { total: (payload) => payload.total },
});

test('names and values are checked', () => {
  const ask = (fleet: Fleet, plain: TaskFilter) => [
    fleet.tasks(plain),
    fleet.tasks({ type: 'account', where: { anything: 1 } }),
    fleet.tasks({
      type: account,
      where: { balance: { gt: 5 }, owner: { in: ['ada'] }, since: { lt: '1h' } },
    }),
    fleet.countTasks({ type: lamp, where: { watts: 5 } }, { by: 'watts' }),
    // @ts-expect-error There is no such field.
    fleet.tasks({ type: account, where: { blance: 5 } }),
    // @ts-expect-error A string has no bounds.
    fleet.tasks({ type: account, where: { owner: { lt: 'b' } } }),
    // @ts-expect-error The field is a number.
    fleet.cancelMany({ type: lamp, where: { watts: 'five' } }),
    // @ts-expect-error The field is a number.
    fleet.tasks({ type: declared, where: { size: 'large' } }),
    // @ts-expect-error There is no such field.
    fleet.countTasks({ type: order }, { by: 'customer' }),
  ];
  expectTypeOf(ask).toBeFunction();
  const handler = order.handle((_, { index }) => {
    index({ total: 1 });
    // @ts-expect-error The field is a number.
    index({ total: '1' });
  });
  expect(handler.type).toBe('order');
});
