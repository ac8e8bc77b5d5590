/**
 * The README and each start page work as printed, in a new project that has installed the package. `test/support/tutorial.ts`
 * describes how a page is read. A page that does not run `conclave up` itself finds it running.
 */
import { execa } from 'execa';
import { mkdirSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import { afterAll, beforeAll, expect, onTestFinished, test } from 'vitest';
import { findNatsServer } from '../../src/nats/server/server-binary.ts';
import { blocksByHeading, root, textOf } from '../support/docs.ts';
import { freePort } from '../support/free-port.ts';
import { binary } from '../support/nats-server.ts';
import { packedArchive } from '../support/packed-package.ts';
import { outputPattern, stepsOf, withValues, type TutorialStep } from '../support/tutorial.ts';

const folder = mkdtempSync(join(tmpdir(), 'conclave-start-pages-'));
const installed = join(folder, 'installed');
const npmEnv = { npm_config_prefer_offline: 'true', npm_config_audit: 'false' };
/** install.test.ts covers the other ways that install.md describes. */
const pages = readdirSync(join(root, 'docs/start'))
  .filter((name) => name !== 'install.md')
  .map((name) => `docs/start/${name}`);
const up: TutorialStep = {
  kind: 'run',
  script: 'conclave up',
  keepsRunning: true,
  output: '…\nPress Ctrl-C to stop everything.\n',
};
let archive = '';

afterAll(() => rmSync(folder, { recursive: true, force: true }));

beforeAll(async () => {
  archive = await packedArchive();
  const [install = ''] = blocksByHeading(textOf('docs/start/install.md'), 'sh').get('In a project') ?? [];
  mkdirSync(installed);
  await execa('bash', ['-ec', fromArchive(install)], { cwd: installed, env: npmEnv });
});

test('README.md works as printed, in an empty folder', async () => {
  // `make` is for the clone.
  const steps = stepsOf(textOf('README.md')).filter((step) => !step.script?.startsWith('make '));
  await follow(steps, mkdtempSync(join(folder, 'readme-')));
});

test.each(pages)('%s works as printed', async (page) => {
  const cwd = mkdtempSync(join(folder, 'page-'));
  // Hard links, because no page changes an installed file.
  await execa('cp', ['-RPl', `${installed}/.`, cwd]);
  const steps = stepsOf(textOf(page));
  await follow(steps.some(startsFleet) ? steps : [up, ...steps], cwd);
});

async function follow(steps: readonly TutorialStep[], cwd: string): Promise<void> {
  expect(steps.filter((step) => step.output !== undefined && step !== up)).not.toEqual([]);
  const env = await environmentIn(cwd);
  const values: Record<string, string> = {};
  const interrupts: (() => Promise<void>)[] = [];
  onTestFinished(async () => {
    for (const interrupt of interrupts.toReversed()) await interrupt();
  });
  for (const step of steps) {
    if (step.kind === 'save') writeFileSync(join(cwd, step.file), step.text);
    else if (step.kind === 'interrupt') await interrupts.pop()?.();
    else {
      const words = ['-ec', fromArchive(withValues(step.script, values))];
      const output = step.output ?? (startsFleet(step) ? up.output : '…\n');
      const pattern = outputPattern(output);
      const message = `${step.script}should print:\n${output}`;
      let printed = '';
      if (step.keepsRunning) {
        const running = execa('bash', words, { cwd, env, stdin: 'ignore', detached: true, reject: false });
        const hasEnded = () => running.exitCode !== null || running.signalCode !== null;
        running.stdout.on('data', (data: Buffer) => (printed += data.toString()));
        interrupts.push(async () => {
          // As a terminal does, to the whole process group.
          if (!hasEnded()) process.kill(-Number(running.pid), 'SIGINT');
          await running;
        });
        await expect.poll(() => hasEnded() || pattern.test(printed), { message }).toBe(true);
        if (hasEnded()) throw new Error(`${step.script}has ended: ${(await running).stderr}`);
      } else {
        const run = async () =>
          (printed = `${(await execa('bash', words, { cwd, env, input: '' })).stdout}\n`);
        // A reader who looks too early looks again.
        if (/^conclave (?:task|explain|status) [^\n]*\n$/.test(step.script))
          await expect.poll(run, { message }).toMatch(pattern);
        else expect(await run(), message).toMatch(pattern);
      }
      Object.assign(values, pattern.exec(printed)?.groups);
    }
  }
  await checkTypes(steps, cwd);
}

/** Only the ports and the server's binary differ from a reader's machine. */
async function environmentIn(cwd: string): Promise<Record<string, string>> {
  const port = await freePort();
  return {
    ...npmEnv,
    PATH: [join(cwd, 'node_modules/.bin'), process.env['PATH']].join(delimiter),
    XDG_CONFIG_HOME: join(cwd, 'no-such-folder'),
    NO_COLOR: '1',
    NATS_URL: `nats://127.0.0.1:${port}`,
    CONCLAVE_UP_PORT: String(port),
    CONCLAVE_HTTP_PORT: String(await freePort()),
    CONCLAVE_NATS_SERVER: (await findNatsServer({ binary })).path,
  };
}

/** tsx runs a file without checking its types. */
async function checkTypes(steps: readonly TutorialStep[], cwd: string): Promise<void> {
  const files = steps.flatMap(({ file }) => (file?.endsWith('ts') ? [file] : []));
  if (files.length === 0) return;
  const compilerOptions = {
    strict: true,
    noEmit: true,
    skipLibCheck: true,
    module: 'nodenext',
    types: ['node'],
    typeRoots: [join(root, 'node_modules/@types')],
  };
  writeFileSync(join(cwd, 'tsconfig.json'), JSON.stringify({ compilerOptions, files }));
  await execa(join(root, 'node_modules/typescript-native/bin/tsc'), { cwd });
}

function startsFleet(step: TutorialStep): boolean {
  return step.kind === 'run' && /\bconclave up\b/.test(step.script);
}

/** An archive installs the same files as the git URL, without building them again. */
function fromArchive(script: string): string {
  return script.replaceAll('git+file:///path/to/conclave', archive);
}
