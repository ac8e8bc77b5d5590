/** Checks that systemd accepts the units of infra/systemd, and that our command accepts their command lines. */
import { execa } from 'execa';
import { chmodSync, mkdtempSync, readdirSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { afterAll, expect, test } from 'vitest';
import { checkConfiguration } from '../support/configured-servers.ts';
import { newScratch, runWithoutNats } from '../support/deployed-command.ts';
import { environmentIn, valueIn, wordsOf } from '../support/deployment-files.ts';
import { root, textOf } from '../support/docs.ts';
import { defaultSettings } from '../../src/domain/settings/settings.ts';

const scratch = newScratch();
const folder = mkdtempSync(join(tmpdir(), 'conclave-units-'));
afterAll(() => {
  scratch.remove();
  rmSync(folder, { recursive: true, force: true });
});

const units = readdirSync(join(root, 'infra/systemd')).filter((name) => /\.(service|timer)$/.test(name));
const hasSystemd = await execa('systemd-analyze', ['--version'], { reject: false }).then(
  ({ exitCode }) => exitCode === 0,
);

// Where there is no systemd there is nobody to ask.
test.skipIf(!hasSystemd).each([...units, 'near-ledger/conclave-leader@.service'])(
  'systemd verifies %s without warnings',
  async (name) => {
    const text = textOf(`infra/systemd/${name}`).replaceAll('/usr/local/bin', folder);
    for (const program of ['conclave', 'nats-server']) {
      writeFileSync(join(folder, program), '#!/bin/sh\n');
      chmodSync(join(folder, program), 0o755);
    }
    const unit = join(folder, basename(name).replace('@.', '@agent-1.'));
    writeFileSync(unit, text);
    const { all, exitCode } = await execa('systemd-analyze', ['verify', '--man=no', unit], {
      all: true,
      reject: false,
    });
    expect({ exitCode, all }).toEqual({ exitCode: 0, all: '' });
  },
);

// test/restores/nightly-backup.test.ts runs the script of the backup.
test.each(units.filter((name) => /^conclave-(?!backup)/.test(name)))(
  'the command accepts the arguments of %s',
  async (name) => {
    const env = environmentIn('infra/systemd/fleet.env.example');
    const [program, ...words] = wordsOf(valueIn(name, 'ExecStart'), env);
    expect(program).toBe('/usr/local/bin/conclave');
    const handlers = scratch.file('handlers.mjs', textOf('infra/compose/handlers.mjs'));
    const files = {
      '/etc/conclave/handlers.mjs': handlers,
      '/etc/conclave/http-tokens.json': scratch.tokens(),
    };
    const ended = await runWithoutNats({ words, env, files });
    expect(ended).toMatchObject({ exitCode: 3, stderr: expect.stringContaining('no NATS server responds') });
  },
);

test('a restarted agent creates no ledger', () => {
  expect(valueIn('conclave-agent@.service', 'ExecStart').split(' ')).toContain('--no-create-ledger');
});

test("the stop timeout covers an agent's grace period and its leave request", () => {
  const patienceMs = Number(valueIn('conclave-agent@.service', 'TimeoutStopSec')) * 1_000;
  expect(patienceMs).toBeGreaterThan(2 * defaultSettings.leaveGraceMs);
});

test('nats-server accepts the configuration that its unit names', async () => {
  const env = environmentIn('infra/nats/nats.env.example');
  const words = wordsOf(valueIn('nats-server.service', 'ExecStart'), env);
  const file = words.at(-1)?.replace('/etc/nats/', '') ?? '';
  expect(file).toBe('one-node.conf');
  expect(await checkConfiguration(file, env)).toMatch(/configuration file .* is valid/);
});
