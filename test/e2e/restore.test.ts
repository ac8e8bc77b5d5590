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
    // Overviews are paced, so the leader may be gone before one has shown its last entries. This makes that certain.
    let [hasLeader, isWithholding] = [false, false];
    await page.routeWebSocket(/\/live\b/, (socket) =>
      socket.connectToServer().onMessage((message) => {
        const { overview } = JSON.parse(String(message));
        hasLeader = overview?.status.has_leader ?? hasLeader;
        socket.send(isWithholding && hasLeader ? JSON.stringify({ kind: 'beat' }) : message);
      }),
    );
    await page.reload();
    await expect.poll(() => hasLeader).toBe(true);
    isWithholding = true;
    const rowsOf = (type) => page.getByRole('main').getByText(type).filter({ visible: true });
    for (let i = 0; i < 10; i += 1) await leader.fleet.submit({ type: 'discarded' });
    await rowsOf('discarded').first().waitFor();
    const view = await page.locator('main > *').first().elementHandle();
    await leader.leave();
    await expect.poll(() => hasLeader).toBe(false);
    isWithholding = false;
    await stage.restore();
    await (await stage.agent('bob')).fleet.submit({ type: 'afterwards' });
    // New rows can hide the discarded ones by chance, so the view must have been replaced.
    await expect.poll(() => view.evaluate((element) => element.isConnected)).toBe(false);
    await rowsOf('afterwards').first().waitFor();
    await expect.poll(() => rowsOf('discarded').count()).toBe(0);
  });
});
