/** An agent of the previous release describes its waits only in a note, and a leader of that release accepts nothing else. */
import { expect, onTestFinished, test } from 'vitest';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import * as current from '../../src/index.ts';
import { withServer } from '../support/nats-server.ts';
import { PREVIOUS_FORMAT } from '../support/old-release.ts';
import { patientWith } from '../support/patient-settings.ts';
import { held, mixedFleet, old, previous, release, upgraded } from './support/mixed-fleet.ts';

const server = withServer();
/** More than a note names. */
const parts = Array.from({ length: 8 }, (_, n) => `part ${n}`);

test.skipIf(release === null).each([
  ['the previous release', old],
  ['this release', current],
])('the runs of an agent of %s are found and woken at their waits under each leader', async (_, sdk) => {
  const { address, client, oldClient, start, replace, untilFormat } = await mixedFleet({
    servers: server().url,
    fleet: `waits-${sdk.VERSION.replaceAll('.', '-')}`,
  });
  await start('a', previous);
  const kit = sdk.defineWorkflow('kit').handle(async (_, { receive }) => {
    return (await Promise.all(parts.map((type) => receive(type, { type })))).length;
  });
  const joining = { ...address, electable: false, handleSignals: false, settings: patientWith({}) };
  const agent = await sdk.joinFleet({ ...joining, id: 'worker', tasks: [kit] });
  onTestFinished(() => agent.leave());

  const runs = [];
  const idsAt = async (fleet, step) => (await fleet.tasks({ type: 'kit', step })).tasks.map(({ id }) => id);
  /** Suspends one more run, and looks for all of them. */
  const expectFoundAt = async (steps) => {
    const run = await client.submit({ type: 'kit' });
    runs.push(run);
    await run.send({ type: 'part 0' });
    await expect
      .poll(() => client.task(run.id))
      .toMatchObject({ status: 'suspended', waiting: { unread: 0 } });
    for (const fleet of [client, oldClient]) {
      for (const step of steps)
        expect((await idsAt(fleet, step)).sort(), step).toEqual(runs.map(({ id }) => id).sort());
      expect(await idsAt(fleet, 'part 0')).toEqual([]);
      expect((await fleet.task(run.id)).waiting.note).toMatch(
        /^waits at part 1 for a message of type part 1; .*; and 2 more$/,
      );
    }
  };

  await expectFoundAt(['part 1']);
  for (const [leader, format, steps] of [
    [held, PREVIOUS_FORMAT, ['part 1', 'part 7']],
    [previous, PREVIOUS_FORMAT, ['part 1']],
    [upgraded, FORMAT_LATEST, ['part 1', 'part 7']],
  ]) {
    await replace('a', 'SIGTERM', leader);
    await untilFormat(format);
    await expectFoundAt(steps);
  }

  for (const run of runs) {
    for (const type of parts.slice(1).reverse()) await run.send({ type });
    expect(await run.result()).toBe(parts.length);
  }
  expect(await current.verifyLedger(address)).toMatchObject({ problems: [], outcomes: { failed: 0 } });
});
