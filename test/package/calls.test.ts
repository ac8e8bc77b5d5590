/** The manual's examples of actors and requests compile under `strict`, and run, in a project that has installed the package. */
import { execa } from 'execa';
import { mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { startPrivateServer } from '../../src/index.ts';
import { blocksByHeading, root, textOf } from '../support/docs.ts';
import { binary } from '../support/nats-server.ts';
import { installPackage } from '../support/packed-package.ts';
import { patientSettings } from '../support/patient-settings.ts';
import { PATIENCE_MS } from '../support/until.ts';

const cwd = mkdtempSync(join(tmpdir(), 'conclave-calls-'));
afterAll(() => rmSync(cwd, { recursive: true, force: true }));
beforeAll(async () => {
  await installPackage(cwd);
  symlinkSync(join(root, 'node_modules/zod'), join(cwd, 'node_modules/zod'));
});

/** The first block of the guide that has each of these texts. */
function examplesIn(guide: string, ...texts: readonly string[]): string {
  const blocks = [...blocksByHeading(textOf(`docs/guides/${guide}.md`), 'ts').values()].flat();
  const found = texts.map((text) => blocks.find((block) => block.includes(text)));
  expect(found, `${guide}.md has examples with ${texts.join(' and ')}`).not.toContain(undefined);
  return [...new Set(found)].join('\n');
}

/** Compiles and runs the program, whose `joinFleet` joins a new fleet. Returns the lines that it prints. */
async function outputOf(program: string): Promise<string[]> {
  const server = await startPrivateServer({ binary });
  onTestFinished(() => server.stop());
  const own = JSON.stringify({ servers: server.url, settings: patientSettings, timeoutMs: PATIENCE_MS });
  const head = `
    import { defineActor, defineWorkflow, joinFleet as join } from 'conclave';
    const joinFleet: typeof join = (options) => join({ ...options, ...${own} });`;
  writeFileSync(join(cwd, 'main.mts'), `${head}\n${program}\nprocess.exit(0);`);
  const compilerOptions = {
    strict: true,
    skipLibCheck: true,
    module: 'nodenext',
    target: 'es2022',
    types: ['node'],
    typeRoots: [join(root, 'node_modules/@types')],
  };
  writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions, files: ['main.mts'] }));
  await execa(join(root, 'node_modules/typescript-native/bin/tsc'), { cwd });
  return (await execa(process.execPath, ['main.mjs'], { cwd, lines: true })).stdout;
}

test('a counter takes a call, and shows its state', async () => {
  const program = examplesIn('actors', "defineActor('counter'", 'fleet.actor(counter');
  expect(await outputOf(`${program.replace(/^import .*$/m, '')}count satisfies number;`)).toEqual(['1']);
});

test('an account takes typed calls, and a throw rejects only its own', async () => {
  const printed = await outputOf(`
    class InsufficientFunds extends Error {}
    const bank = { pay: async (amount: number, key: string) => console.log('paid', amount, typeof key) };
    ${examplesIn('actors', "defineActor('account'")}
    const { fleet } = await joinFleet({ id: 'bank', tasks: [account.handle()] });
    const alice = fleet.actor(account, 'alice');
    await alice.call('deposit', 50);
    const { balance } = await alice.state();
    console.log(balance satisfies number);
    console.log(await alice.call('withdraw', { id: 'w1', amount: 80 }).catch((error) => error instanceof InsufficientFunds));
    console.log((await alice.call('withdraw', { id: 'w2', amount: 20 })) satisfies number);
    async function mistakes() {
      // @ts-expect-error
      await alice.call('depost', 50);
      // @ts-expect-error
      await alice.call('deposit', '50');
      // @ts-expect-error
      (await alice.call('deposit', 50)) satisfies string;
      // @ts-expect-error
      balance satisfies string;
    }`);
  expect(printed).toEqual(['50', 'true', 'paid 20 string', '30']);
});

test('a workflow replies to a typed request, or rejects it', async () => {
  const printed = await outputOf(`
    import { z } from 'zod';
    class TooLate extends Error {}
    const DAY = 86_400_000;
    const warehouse = { isPacked: async () => false };
    ${examplesIn('workflows', "accept('change'")}
    const { fleet } = await joinFleet({ id: 'shop', tasks: [handler] });
    for (const name of ['order-17', 'order-18']) await fleet.submit(checkout, null, { name });
    ${examplesIn('workflows', "fleet.named(checkout, 'order-17').request(")}
    console.log(total satisfies number);
    warehouse.isPacked = async () => true;
    const packed = fleet.named(checkout, 'order-18');
    console.log(await packed.request({ type: 'change', quantity: 1 }).catch((error) => error instanceof TooLate));
    async function mistakes() {
      // @ts-expect-error
      await packed.request({ type: 'change', quantity: '2' });
      // @ts-expect-error
      total satisfies string;
    }`);
  expect(printed).toEqual(['10', 'true']);
});
