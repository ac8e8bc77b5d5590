/** A client and an agent of release 0.4.0 beside tags, and beside a group whose name that release refuses. */
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import * as current from '../../src/index.ts';
import { silentLog as log } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';
import { patientSettings as settings } from '../support/patient-settings.ts';

const release = await oldRelease('0.4.0');
const server = withServer();
const group = 'tenant:Müller GmbH';

test.skipIf(release === null)('they run, read and change the tasks of such a group', async () => {
  const old = createRequire(import.meta.url)(release?.index ?? '') as typeof current;
  const address = { servers: server().url, log, settings };
  const leader = await current.joinFleet({ ...address, id: 'new', tasks: {} });
  const tasks: Record<string, current.Handler> = {
    order: (task, { call }) => {
      if (task.attempt === 1) throw new old.RetryLater({ afterMs: 1, pause: task.group });
      return call('pack', { type: 'echo', payload: task.group });
    },
    echo: ({ payload }) => payload,
    broken: () => Promise.reject(new old.DoNotRetry('no')),
  };
  const worker = await old.joinFleet({ ...address, id: 'old', electable: false, tasks });
  onTestFinished(async () => {
    await worker.leave();
    await leader.leave();
  });
  const { fleet } = worker;
  const submit = async (type: string) =>
    (await leader.fleet.submit({ type, name: 'one', group, tags: [group] })).id;

  expect(await fleet.handle(await submit('order')).result()).toBe(group);
  await fleet.handle(await submit('broken')).outcome();
  const id = await submit('unhandled');
  await fleet.submit({ type: 'unhandled', group: 'tenant:acme' });
  await fleet.limit('tenant:*', { running: 1 });
  await fleet.limit(group, { running: 2 });
  await fleet.pause(group);
  await fleet.schedule('daily', { everyMs: 86_400_000, task: { type: 'echo', group } });

  expect((await fleet.tasks({ type: 'unhandled' })).tasks.map((each) => each.group)).toEqual([
    undefined,
    'tenant:acme',
  ]);
  expect(await fleet.task(id)).toMatchObject({ id });
  expect(await fleet.named('unhandled', 'one').current()).toMatchObject({ id });
  expect((await fleet.failures()).total).toBe(1);
  expect(JSON.stringify(await fleet.schedules({ name: 'daily' }))).toContain('"task":');
  for (const view of [await fleet.limits(), await fleet.status(), await fleet.explain(id)])
    expect(JSON.stringify(view)).toContain(group);
  await fleet.resume(group);
  expect((await fleet.cancelMany({ group })).count).toBe(1);
});
