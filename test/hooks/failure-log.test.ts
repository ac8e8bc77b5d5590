/** The leader logs every final failure, at a bounded rate. */
import { expect, test } from 'vitest';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../src/simulation/index.ts';

async function loggingFleet() {
  const sim = simulateFleet({ seed: 1 });
  const lines = [];
  const at = (level) => (fields, text) => {
    if (/^(a task has|\d+ more tasks?) failed/.test(text)) lines.push({ level, ...fields, text });
  };
  const tasks = {
    bug: () => Promise.reject(new TypeError('no city')),
    parent: (_, { call }) => call('child', { type: 'bug', maxRetries: 0 }).catch(() => null),
  };
  const agent = await sim.joinFleet({
    id: 'ada',
    tasks,
    log: { ...silentLog, warn: at('warn'), info: at('info') },
  });
  return { sim, agent, fleet: agent.fleet, lines };
}

test('a final failure is one warning, and that of a child is information', async () => {
  const { fleet, lines } = await loggingFleet();
  const { id } = await (await fleet.submit({ type: 'bug', maxRetries: 2 })).outcome();
  const parent = await (await fleet.submit({ type: 'parent' })).outcome();
  expect(lines).toMatchObject([
    {
      level: 'warn',
      task: id,
      type: 'bug',
      error: { name: 'TypeError' },
      text: 'a task has failed: no city',
    },
    { level: 'info', type: 'bug', parent: parent.id },
  ]);
});

test('a flood gets ten lines and a count in each period, also when the leader leaves', async () => {
  const { sim, agent, fleet, lines } = await loggingFleet();
  const flood = () =>
    fleet.submitMany(Array.from({ length: 200 }, () => ({ type: 'unhandled', expiresMs: 100 })));
  await flood();
  await sim.pass(6_000);
  await flood();
  await sim.pass(1_000);
  await agent.leave();
  const period = [
    ...Array.from({ length: 10 }, () => ({ error: { code: 'EXPIRED' } })),
    { level: 'warn', count: 190, types: { unhandled: 190 } },
  ];
  expect(lines).toMatchObject([...period, ...period]);
});
