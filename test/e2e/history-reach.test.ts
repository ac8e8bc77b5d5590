/** On a real server, an operator sees how far history reaches, and deletes from more blocks of the archive than one request reads. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { connectFleet } from '../../src/index.ts';
import { STEP_BLOCKS_MAX } from '../../src/runtime/leader/archive/deletion-scan.ts';
import { conclave } from '../support/command.ts';
import { until } from '../support/until.ts';
import { faultsOn } from './accessibility.ts';
import { hasNoBrowser, withVisitor } from './console-session.ts';

const TYPES = STEP_BLOCKS_MAX + 16;

describe.skipIf(hasNoBrowser)('a fleet with an archive', () => {
  const { open, fleet, call } = withVisitor(['--agents', '1'], {
    tasksMax: 200,
    endedTasksMax: 10,
    endedRunsMax: 1_000,
  });
  const printed = async (...words) => (await conclave([...words, '--servers', fleet().servers])).stdout;

  test('shows its history, and deletes in steps over HTTP and in the command', async () => {
    const client = await connectFleet({ servers: fleet().servers });
    onTestFinished(() => client.close());
    for (const name of ['ann', 'bob', 'cas', 'dan']) {
      await client.submitMany(Array.from({ length: TYPES }, (_, i) => ({ type: `order${i}`, name })));
      await client.cancelMany({ all: true });
    }
    await until(async () => (await call('status')).archive?.runs >= 2 * TYPES);
    expect(await printed('status')).toMatch(
      /history +ended runs reach back .*\narchive +\d+ runs and 0 keys in/,
    );
    const metrics = await (await fetch(`${fleet().http}/metrics`)).text();
    expect(metrics).toMatch(/^conclave_history_reach_seconds \d/m);
    expect(metrics).toMatch(/^conclave_archive_records\{kind="run"\} [1-9]/m);

    const page = await open();
    await page.getByRole('link', { name: /of history/ }).click();
    await page.getByRole('region', { name: 'History' }).getByText('Runs in the archive').waitFor();
    expect(await faultsOn(page)).toEqual([]);

    for (const dryRun of [true, false])
      expect(await call('tasks/delete', { name: 'ann', dry_run: dryRun })).toMatchObject({ count: TYPES });
    expect(await printed('delete', '--name', 'bob', '--yes')).toContain(`${TYPES} tasks deleted`);
    const { archive, tasks } = await client.status();
    expect((archive?.runs ?? 0) + tasks.total).toBe(2 * TYPES);
  });
});
