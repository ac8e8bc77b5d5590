/** A console that stays open while the fleet goes back to a backup. */
import { describe, expect, test } from 'vitest';
import { startStage } from '../restores/support/restore-stage.ts';
import { startConclave } from '../support/command.ts';
import { freePort } from '../support/free-port.ts';
import { hasNoBrowser, withReader } from './console-session.ts';

describe.skipIf(hasNoBrowser)('the console after a restore', () => {
  const { open, excuse } = withReader();

  test('lists the events of the restored ledger, and no discarded one', async () => {
    excuse(/\b(404|503)\b/);
    const stage = await startStage({ tool: 'conclave' });
    const leader = await stage.agent('ada');
    await stage.backUp();
    const port = String(await freePort());
    const server = startConclave(['serve', '--port', port, '--json', '--servers', stage.servers]);
    const page = await open(`${JSON.parse(await server.line(/serving/)).url}/#/events`);
    const rowsOf = (type) => page.getByRole('main').getByText(type).filter({ visible: true });
    for (let i = 0; i < 10; i += 1) await leader.fleet.submit({ type: 'discarded' });
    await rowsOf('discarded').first().waitFor();
    await leader.leave();
    await stage.restore();
    await (await stage.agent('bob')).fleet.submit({ type: 'afterwards' });
    await rowsOf('afterwards').first().waitFor();
    await expect.poll(() => rowsOf('discarded').count()).toBe(0);
  });
});
