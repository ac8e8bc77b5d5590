import { once } from 'node:events';
import { expect, onTestFinished, test } from 'vitest';
import { defineTask } from '../../../src/index.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';

const MINUTE = 60_000;

test('with runTimeoutMs, a handler that a long outage has left stuck runs again', async () => {
  const { joinFleet, pass, hostOf, report } = simulateFleet({ seed: 1 });
  onTestFinished(() => expect(report().problems).toEqual([]));
  const download = defineTask('download');
  const { fleet } = await joinFleet({ id: 'leader' });
  const handler = download.handle(({ attempt }, { signal }) =>
    attempt === 1 ? once(signal, 'abort').then(() => null) : 'done',
  );
  await joinFleet({ id: 'edge', electable: false, tasks: [handler] });
  const { id } = await fleet.submit(download, null, { runTimeoutMs: 15 * MINUTE });
  await pass(3_000);
  hostOf('edge').cut();
  await pass(11 * MINUTE);
  hostOf('edge').heal();
  await pass(5 * MINUTE);
  expect(await fleet.task(id)).toMatchObject({ status: 'completed', result: 'done' });
});
