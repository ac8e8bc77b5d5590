/**
 * The printed commands install and build a git dependency with each supported npm. The dependency is a small package that is built by
 * `prepare`, as Conclave is; `install.test.ts` installs the real one.
 */
import { execa } from 'execa';
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { blocksByHeading, textOf } from '../support/docs.ts';
import { otherNpm } from '../support/other-runtimes.ts';

const [printed] = blocksByHeading(textOf('docs/start/install.md'), 'sh').get('In a project');

test.for([11, 12])(
  'npm %d installs and builds the clone, and so does the next npm ci',
  async (version, { skip }) => {
    const npm = (await otherNpm(version)) ?? skip();
    const home = mkdtempSync(join(tmpdir(), 'conclave-npm-'));
    onTestFinished(() => rmSync(home, { recursive: true }));
    const [bin, clone, project] = ['bin', 'clone', 'project'].map((name) => join(home, name));
    for (const folder of [bin, clone, project]) mkdirSync(folder);
    symlinkSync(process.execPath, join(bin, 'node'));
    symlinkSync(join(npm, 'bin/npm-cli.js'), join(bin, 'npm'));
    const env = {
      PATH: `${bin}:${process.env.PATH}`,
      HOME: home,
      npm_config_offline: 'true',
      npm_config_audit: 'false',
      npm_config_update_notifier: 'false',
    };
    const run = (cwd, script) => execa('bash', ['-ec', script], { cwd, env, extendEnv: false });
    expect((await run(home, 'npm --version')).stdout).toMatch(new RegExp(`^${version}\\.`));

    const manifest = { name: 'conclave', version: '1.0.0', scripts: { prepare: 'touch built' } };
    writeFileSync(join(clone, 'package.json'), JSON.stringify(manifest));
    await run(
      clone,
      'git init; git add .; git -c user.name=test -c user.email=test@example.com commit -m test',
    );
    for (const script of [printed.replace(/\/path\/to\/conclave.*/, clone), 'npm ci']) {
      await run(project, script);
      expect(existsSync(join(project, 'node_modules/conclave/built')), script).toBe(true);
    }
  },
);
