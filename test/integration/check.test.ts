/** `conclave check` on a real server. */
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { joinFleet } from '../../src/index.ts';
import { silentLog as log } from '../../src/runtime/messaging/log.ts';
import { startConclave } from '../support/command.ts';
import { withServer } from '../support/nats-server.ts';
import { until } from '../support/until.ts';

const server = withServer();

const order = async (_, { step, receive }) => {
  await step('charge', () => 12);
  await receive('shipped');
};

test('it survives the errors of handlers, and exits with 1 only if a task diverges', async () => {
  const servers = server().url;
  const agent = await joinFleet({ servers, id: 'ada', tasks: { order }, log, handleSignals: false });
  onTestFinished(() => agent.leave());
  const payloads = ['plain', 'rejects', 'throws', 'hangs'];
  await agent.fleet.submitMany(payloads.map((payload) => ({ type: 'order', payload, name: payload })));
  await until(async () => (await agent.fleet.tasks({ status: 'suspended' })).total === payloads.length);
  const folder = mkdtempSync(join(tmpdir(), 'conclave-check-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  const check = (body: string, ...words: string[]) => {
    const module = join(folder, 'handlers.mjs');
    writeFileSync(
      module,
      `export const tasks = { order: async ({ payload }, { step, receive }) => { ${body} } };`,
    );
    return startConclave(['check', module, '--servers', servers, ...words]).ended;
  };

  const troubled = await check(
    `console.log('noise');
     if (payload === 'rejects') void Promise.reject(new Error('lost'));
     if (payload === 'throws') await new Promise((go) => setTimeout(() => { go(); throw new Error('late'); }));
     if (payload === 'hangs') await new Promise(() => setInterval(() => null, 1000));
     await step('charge', () => process.exit(9));
     await receive('shipped');`,
    ...['--task-timeout', '3s', '--json'],
  );
  const { counts, groups } = JSON.parse(troubled.stdout);
  expect([troubled.exitCode, counts]).toMatchObject([0, { follows: 1, undecided: 3 }]);
  expect(groups.map(({ reason }) => reason).toSorted()).toEqual([
    null,
    'the handler has not reached step charge within 3 s',
    'the handler leaves an error unhandled: late',
    'the handler leaves an error unhandled: lost',
  ]);

  const renamed = await check("await step('bill', () => process.exit(9));");
  expect(renamed).toMatchObject({
    exitCode: 1,
    stderr: expect.stringContaining('code outside steps does run'),
  });
  expect(renamed.stdout).toMatch(
    /^order, version 1: 4 tasks diverge\n +why +the handler begins step bill without reaching step charge\n/,
  );
  expect(renamed.stdout).toContain('guard the change with startVersion');
});
