/** `sleep` with a date. */
import { expect, test } from 'vitest';
import { fakeContext } from '../../src/simulation/index.ts';
import { MINUTE, SECOND, valueFleet } from '../simulation/support/value-fleet.ts';

test('it ends at the date that it began with, and at once if that has passed', async () => {
  let date;
  const flow = async (_, { sleep, receive }) => {
    await sleep('past', new Date(0));
    await Promise.all([sleep('due', date), receive('wake')]);
  };
  const { fleet, state, pass } = await valueFleet({ tasks: { flow } });
  const due = state.at + MINUTE;
  date = new Date(due);
  const task = await fleet.submit({ type: 'flow' });
  await pass(10 * SECOND);
  date = new Date(due + MINUTE);
  await task.send(null);
  await task.result();
  await pass(SECOND);
  expect(Math.floor((state.tasks.get(task.id).endedAt - due) / SECOND)).toBe(0);
});

test.each(['never', '3000-01-01'])('the date %s is refused', async (text) => {
  const { fleet } = await valueFleet({ tasks: { flow: (_, { sleep }) => sleep('due', new Date(text)) } });
  await expect((await fleet.submit({ type: 'flow', maxRetries: 0 })).result()).rejects.toThrow(
    'date must be a valid date',
  );
});

test('a fake gets the date as a number', async () => {
  const times = [];
  await fakeContext({ sleep: (_, ms) => times.push(ms) }).sleep('due', new Date(5));
  expect(times).toEqual([5]);
});
