/** A workflow on real processes, whose agent and leader are both killed at each of its suspensions. */
import { afterAll, expect, test } from 'vitest';
import { connectFleet, verifyLedger } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { endAgents, startAgent } from '../support/agent-process.ts';
import { withServer } from '../support/nats-server.ts';
import { probingSettings } from '../support/patient-settings.ts';
import { PATIENCE_MS, until } from '../support/until.ts';

const server = withServer();
afterAll(endAgents);

test('killing the agent and the leader at each suspension changes no result', async () => {
  const address = { servers: server().url, fleet: 'killed' };
  const settings = { ...probingSettings, heartbeatIntervalMs: 200, unreachableMs: 300 };
  // Nobody handles the children until after the first kill, so the workflow is sure to be waiting for them.
  const startBoth = (handles: string[]) =>
    Promise.all([
      startAgent({ ...address, id: 'leader', handles: [], settings }),
      startAgent({ ...address, id: 'worker', handles, isElectable: false, settings }),
    ]);
  let processes = await startBoth(['workflow']);
  const fleet = await connectFleet({ ...address, log: silentLog, timeoutMs: PATIENCE_MS });
  const task = await fleet.submit({ type: 'workflow', payload: { mark: 7, sleepMs: 1_000 } });
  const killAt = async (wait: string): Promise<void> => {
    await until(async () => (await fleet.workflow(task.id)).saved.some(({ name }) => name === wait));
    for (const each of processes) each.signal('SIGKILL');
    for (const each of processes) await each.ended;
    processes = await startBoth(['workflow', 'echo']);
  };

  await killAt('children');
  const draw = (await fleet.workflow(task.id, { value: 'draw' })).saved[0]?.value;
  await killAt('pause');
  await killAt('first');
  await task.send({ type: 'note', number: 1 });
  await killAt('second');
  await task.send({ type: 'note', number: 2 });

  const children = [0, 1, 2].map((child) => ({ mark: 7, draw, child }));
  expect(await task.result()).toEqual({ mark: 7, draw: expect.any(Number), children, notes: [1, 2] });
  expect((await fleet.tasks({ type: 'echo' })).tasks).toHaveLength(3);
  await fleet.close();
  expect(await verifyLedger({ ...address, log: silentLog })).toMatchObject({ ok: true, problems: [] });
});
