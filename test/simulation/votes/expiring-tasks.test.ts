/** The wait for a missing voter leaves the task that needs the vote half of its time. */
import { expect, test } from 'vitest';
import { simulateFleet } from '../../../src/simulation/index.ts';

const log = { debug() {}, info() {}, warn() {}, error() {} };
const tasks = {
  deploy: () => true,
  asks: async (_, { ask }) => (await ask('verdict', { type: 'deploy' })).approved,
  calls: (_, { call }) => call('child', { type: 'asks' }),
};

test.each([{ type: 'deploy', approval: {} }, { type: 'asks' }, { type: 'calls' }])(
  '$type does not expire over a voter that has left for good',
  async (input) => {
    const sim = simulateFleet({ seed: 1 });
    const { fleet } = await sim.joinFleet({ id: 'ada', log, tasks, vote: () => 'approve' });
    const bob = await sim.joinFleet({ id: 'bob', log, vote: () => new Promise(() => {}) });
    const task = await fleet.submit({ ...input, expiresMs: 20_000 });
    await sim.pass(1_000);
    await bob.leave();
    await sim.pass(9_000);
    expect((await fleet.proposals()).proposals).toMatchObject([{ status: 'open' }]);
    expect(await task.result()).toBe(true);
  },
);
