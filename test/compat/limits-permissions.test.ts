/** Under permission files from before limits, only limits fail, and the error names their subject. */
import { cpSync, mkdtempSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { connectFleet, joinFleet } from '../../src/index.ts';
import { silentLog as log } from '../../src/runtime/messaging/log.ts';
import { permissionsFolder, startPermittedServer } from '../support/permitted-server.ts';

const fleet = 'guarded';

test('reports a leader that does not serve limits, and a client that may not request them', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'conclave-permissions-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  cpSync(permissionsFolder, folder, { recursive: true });
  for (const path of readdirSync(folder).map((name) => join(folder, name)))
    writeFileSync(path, readFileSync(path, 'utf8').replaceAll(/^.*api\.limits?"\n/gm, ''));
  const server = await startPermittedServer(
    fleet,
    { 'electable-agent': ['ada'], operator: ['grace'] },
    folder,
  );
  onTestFinished(() => server.stop());
  const tasks = { scan: () => 'done' };
  const agent = await joinFleet({
    ...server.login('ada'),
    fleet,
    id: 'ada',
    tasks,
    handleSignals: false,
    log,
  });
  onTestFinished(() => agent.leave());
  const connect = async (name: string, timeoutMs?: number) => {
    const inboxPrefix = `_INBOX_client.${fleet}.${name}`;
    const client = await connectFleet({ ...server.login(name), fleet, inboxPrefix, timeoutMs, log });
    onTestFinished(() => client.close());
    return client;
  };
  const grace = await connect('grace', 60_000);
  expect(await (await grace.submit({ type: 'scan', group: 'tenant:a' })).result()).toBe('done');
  const message = expect.stringContaining('conclave.guarded.api.limit');
  await expect(grace.limit('*', { running: 1 })).rejects.toMatchObject({ code: 'FORBIDDEN', message });
  const root = await connect('root', 500);
  const refusal = () => root.limit('*', { running: 1 }).catch((error: unknown) => error);
  await expect.poll(refusal).toMatchObject({ code: 'CONFLICT', message });
});
