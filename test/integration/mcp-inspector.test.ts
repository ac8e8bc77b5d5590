/** The official tools of the Model Context Protocol, its inspector and its conformance suite, against ours. */
import { execa } from 'execa';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startHttpServer } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { program } from '../support/command.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';
import { otherNode } from '../support/other-runtimes.ts';

const nats = withServer();
const { join: joinFleet } = withFleets(nats);

/** Their `node_modules`; null: they cannot be installed here. */
async function installed(packages: readonly string[]): Promise<string | null> {
  const home = mkdtempSync(join(tmpdir(), 'conclave-mcp-tools-'));
  onTestFinished(() => rmSync(home, { recursive: true, force: true }));
  // They ask for a newer Node.
  const words = ['install', '--prefix', home, '--no-engine-strict', '--no-audit', ...packages];
  const got = await execa('npm', words, { cwd: home, reject: false });
  if (!got.failed) return join(home, 'node_modules');
  process.stdout.write(`SKIPPED: ${packages.join(', ')} cannot be installed: ${got.stderr.split('\n')[0]}\n`);
  return null;
}

test('the conformance suite passes the scenarios that need no tools of its own', async () => {
  const node = await otherNode(22);
  const modules = await installed(['@modelcontextprotocol/conformance@0.2.0-alpha.12']);
  if (node === null || modules === null) return;
  await joinFleet({ id: 'bob', fleet: 'served' });
  const server = await startHttpServer({ servers: nats().url, fleet: 'served', port: 0, log: silentLog });
  onTestFinished(() => server.close());
  const words = [join(modules, '.bin/conformance'), 'server', '--url', new URL('/mcp', server.url).href];
  for (const scenario of [
    'tools-list',
    'resources-list',
    'dns-rebinding-protection',
    'http-header-validation',
  ]) {
    const options = { cwd: modules, reject: false };
    const { stdout } = await execa(node, [...words, '--scenario', scenario], options);
    expect.soft(stdout, scenario).toMatch(/Passed: ([1-9]\d*)\/\1, 0 failed/);
  }
});

test('the inspector lists the tools, and calls them', async () => {
  const modules = await installed(['@modelcontextprotocol/inspector@2.12.0']);
  if (modules === null) return;
  await joinFleet({ id: 'ada', tasks: { scan: () => 'clean' } });
  const inspect = async (...asked: readonly string[]): Promise<unknown> => {
    const server = [process.execPath, program, 'mcp', '--servers', nats().url];
    const command = join(modules, '.bin/mcp-inspector');
    return JSON.parse((await execa(command, ['--cli', ...server, ...asked])).stdout) as unknown;
  };
  expect(await inspect('--method', 'tools/list')).toMatchObject({
    tools: expect.arrayContaining([expect.objectContaining({ name: 'explain_task' })]) as object[],
  });
  expect(await inspect('--method', 'tools/call', '--tool-name', 'list_agents')).toMatchObject({
    structuredContent: { agents: [{ id: 'ada', handles: ['scan'] }] },
  });
});
