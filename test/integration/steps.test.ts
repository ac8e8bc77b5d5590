/** Steps on a real NATS server. The rules themselves are tested in the simulation. */
import { expect, onTestFinished, test } from 'vitest';
import { joinFleet, type Handler } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';

const server = withServer();

test('a workflow runs each step once on one slot, and can reload more data than one message holds', async () => {
  const ran: number[] = [];
  const large = (i: number): string => String(i).repeat(250_000);
  const flow: Handler = async (_, { step, call, sleep, receive }) => {
    const values: string[] = [];
    for (let i = 0; i < 6; i += 1) values.push(await step(`large-${i}`, () => large(ran.push(i))));
    const doubled = await call(
      'double',
      [1, 2].map((payload) => ({ type: 'double', payload })),
    );
    await sleep('pause', 101);
    return [values.every((each, i) => each === large(i + 1)), doubled, await receive('go')];
  };
  const tasks: Record<string, Handler> = { flow, double: ({ payload }) => 2 * Number(payload) };
  const agent = await joinFleet({ servers: server().url, log: silentLog, id: 'ada', slots: 1, tasks });
  onTestFinished(() => agent.leave());
  const task = await agent.fleet.submit({ type: 'flow' });
  await task.send('go');
  expect(await task.result()).toEqual([true, [2, 4], 'go']);
  expect(ran).toEqual([0, 1, 2, 3, 4, 5]);
});
