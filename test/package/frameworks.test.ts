/** The recipes of docs/guides/nest-and-hono.md, as printed but for their ports, with the packed package. */
import { execa } from 'execa';
import { mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { connectFleet } from '../../src/index.ts';
import { withUp } from '../support/command.ts';
import { root, textOf } from '../support/docs.ts';
import { freePort } from '../support/free-port.ts';
import { installPackage } from '../support/packed-package.ts';
import { stepsOf } from '../support/tutorial.ts';
import { PATIENCE_MS } from '../support/until.ts';

const nest = ['common', 'core', 'platform-express'].map((name) => `@nestjs/${name}@12`);
const others = ['reflect-metadata@0.2', 'rxjs@7', 'hono@5', '@hono/node-server@2', 'zod@4', '@types/node@26'];

const cwd = mkdtempSync(join(tmpdir(), 'conclave-frameworks-'));
afterAll(() => rmSync(cwd, { recursive: true, force: true }));
const up = withUp(['--agents', '1']);

beforeAll(async () => {
  await installPackage(cwd, [...nest, ...others]);
  writeFileSync(join(cwd, 'package.json'), '{"type":"module"}');
  for (const step of stepsOf(textOf('docs/guides/nest-and-hono.md'))) {
    if (step.kind !== 'save') continue;
    const text = step.text
      .replace('listen(3000', "listen(Number(process.env['PORT']), '127.0.0.1'")
      .replace('port: 3000', "port: Number(process.env['PORT']), hostname: '127.0.0.1'")
      .replace('10_000', "Number(process.env['WAIT_MS'])");
    writeFileSync(join(cwd, step.file), text);
  }
  // Nest needs the metadata of decorators, which this compiler emits.
  const flags = '--strict --skipLibCheck --module nodenext --target es2022 --types node';
  const words = `${flags} --experimentalDecorators --emitDecoratorMetadata nest.ts hono.ts`.split(' ');
  await execa(process.execPath, [join(root, 'node_modules/typescript/bin/tsc'), ...words], { cwd });
});

async function start(program: string, env: Record<string, string> = {}) {
  const port = await freePort();
  const child = execa(process.execPath, [program], {
    cwd,
    env: { PORT: String(port), NATS_URL: up().document.servers, WAIT_MS: String(PATIENCE_MS), ...env },
    reject: false,
  });
  onTestFinished(async () => {
    child.kill('SIGKILL');
    await child;
  });
  const origin = `http://127.0.0.1:${port}`;
  await expect.poll(async () => (await fetch(origin)).status).toBe(404);
  const add = async (item: string): Promise<unknown[]> => {
    const response = await fetch(`${origin}/carts/a/${item}`, { method: 'POST' });
    return [response.status, ((await response.json()) as { message?: string }).message];
  };
  return { add, stop: () => (child.kill('SIGTERM'), child) };
}

test('both map errors to statuses, and the agent of Nest leaves on SIGTERM', async () => {
  const [nestApp, honoApp] = await Promise.all([start('nest.js'), start('hono.js')]);
  for (const { add } of [nestApp, honoApp]) {
    expect(await add('tea')).toEqual([201, undefined]);
    expect(await add('teapot')).toEqual([409, 'teapot is sold out']);
    expect(await add('x'.repeat(41))).toEqual([400, expect.stringContaining('argument')]);
  }
  const fleet = await connectFleet({ servers: up().document.servers, timeoutMs: PATIENCE_MS });
  onTestFinished(() => fleet.close());
  const stateOfShop = async () => (await fleet.agent('shop')).state;
  expect(await stateOfShop()).toBe('alive');
  await nestApp.stop();
  expect(await stateOfShop()).toBe('left');
  expect((await honoApp.stop()).exitCode).toBe(0);
});

test('Hono starts without NATS, and does not name its address', async () => {
  const { add } = await start('hono.js', {
    NATS_URL: `nats://127.0.0.1:${await freePort()}`,
    WAIT_MS: '200',
  });
  expect(await add('tea')).toEqual([504, 'The request could not be served.']);
});
