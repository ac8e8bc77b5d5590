/** The official tools of the Model Context Protocol, its inspector and its conformance suite, against ours. */
import { execa } from 'execa';
import { existsSync, mkdirSync, mkdtempSync, renameSync, rmSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { startHttpServer } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { program } from '../support/command.ts';
import { root } from '../support/docs.ts';
import { withFleets } from '../support/fleets.ts';
import { withServer } from '../support/nats-server.ts';

const nats = withServer();
const { join: joinFleet } = withFleets(nats);

/** The `node_modules` that has this version of one of the tools; null: it cannot be installed here. It is kept in `.local`. */
async function installed(tool: string): Promise<string | null> {
  const home = join(root, '.local', `mcp-${tool}`);
  if (existsSync(home)) return join(home, 'node_modules');
  mkdirSync(dirname(home), { recursive: true });
  const cwd = mkdtempSync(`${home}-`);
  onTestFinished(() => rmSync(cwd, { recursive: true, force: true }));
  const words = ['install', '--prefix', cwd, '--no-audit', `@modelcontextprotocol/${tool}`];
  const got = await execa('npm', words, { cwd, reject: false });
  if (got.failed) {
    process.stdout.write(`SKIPPED: ${tool} cannot be installed: ${got.stderr.split('\n')[0]}\n`);
    return null;
  }
  renameSync(cwd, home);
  return join(home, 'node_modules');
}

test('the conformance suite passes the scenarios that need no tools of its own', async () => {
  const modules = await installed('conformance@0.2.0-alpha.12');
  if (modules === null) return;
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
    const { stdout } = await execa(process.execPath, [...words, '--scenario', scenario], options);
    expect.soft(stdout, scenario).toMatch(/Passed: ([1-9]\d*)\/\1, 0 failed/);
  }
});

test('the inspector lists the tools, and calls them', async () => {
  const modules = await installed('inspector@2.19.0');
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
