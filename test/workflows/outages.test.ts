/** Messages and timers that fall due while no agent has the handler. */
import { expect, test } from 'vitest';
import { HOUR, MINUTE, stage } from '../simulation/support/workflow-stage.ts';

test.each([
  ['every timely bid, and no late one', 100, 3],
  ['only the bids for which its slow steps left time', 20_000, 2],
])('after an outage, an auction takes %s', async (_name, stepMs, expected) => {
  const simulation = await stage({
    auction: async (_, { step, sleep, receive }) => {
      const closing = sleep('closing', 3 * MINUTE);
      let bids = 0;
      for (; await Promise.race([receive(`bid-${bids}`), closing]); bids += 1)
        for (const name of ['check', 'record']) await step(`${name}-${bids}`, () => simulation.sleep(stepMs));
      return bids;
    },
  });
  const task = await simulation.fleet.submit({ type: 'auction' });
  await simulation.pass(MINUTE);
  simulation.hostOf('ada').crash();
  for (const ms of [MINUTE, 1_000, 1_000, HOUR]) {
    await simulation.pass(ms);
    await task.send({ type: 'bid' });
  }
  await simulation.worker('bob');
  expect(await task.result()).toBe(expected);
});
