/** Runs the shell commands of the deployments' nightly backups against a real server. */
import { execa } from 'execa';
import { CronJob } from 'kubernetes-models/batch/v1';
import { PersistentVolumeClaim } from 'kubernetes-models/v1';
import { readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { newFolder, newServer } from '../support/backups.ts';
import { answerOf, program } from '../support/command.ts';
import { textOf } from '../support/docs.ts';

const [claim, cronJob] = parseAllDocuments(textOf('infra/kubernetes/backup.yaml')).map((each) => each.toJS());
const service = parse(textOf('infra/compose.yaml'), { merge: true }).services.backup;
const unit = textOf('infra/systemd/conclave-backup.service');
const [container] = cronJob.spec.jobTemplate.spec.template.spec.containers;

/** Runs a script with these programs in its path. All three deployments write `$$` for `$`. */
function run(script, programs, env = {}) {
  const bin = newFolder();
  for (const [name, text] of Object.entries(programs))
    writeFileSync(join(bin, name), `#!/bin/sh\n${String(text)}\n`, { mode: 0o755 });
  return execa('sh', ['-c', script.replaceAll('$$', '$').replace('/usr/local/bin/', '')], {
    env: { ...env, PATH: `${bin}:${process.env.PATH}`, XDG_CONFIG_HOME: bin },
    extendEnv: false,
  });
}

test.for([
  [
    'systemd',
    /^ExecStart=\/bin\/sh -c '(.*)'$/m.exec(unit)[1].replaceAll('%%', '%'),
    `/var/lib/${/^StateDirectory=(.*)$/m.exec(unit)[1]}`,
  ],
  ['Compose', service.command[0], service.volumes[0].split(':')[1]],
  ['Kubernetes', container.args[0], container.volumeMounts[0].mountPath],
])('%s writes a backup into a dated folder of its volume', async ([, script, volume]) => {
  const [url, backups] = [await newServer(), newFolder()];
  await answerOf(['init', '--servers', url]);
  expect(script).toContain(`"${volume}/`);
  const programs = { conclave: `exec '${process.execPath}' '${program}' "$@"`, sleep: '' };
  await run(script.replace(volume, backups), programs, { NATS_URL: url });
  const made = readdirSync(backups);
  expect(made).toEqual([expect.stringMatching(/^\d{4}-\d\d-\d\dT\d{6}Z$/)]);
  expect(await answerOf(['restore', '--check', join(backups, made[0]), '--servers', url])).toMatchObject({
    fleet: 'default',
  });
});

test.for([
  ['02:59:00', 60],
  ['03:00:00', 86_400],
  ['23:00:00', 14_400],
])('at %s UTC, the service of Compose waits %d seconds', async ([time, seconds]) => {
  const date = `echo ${Date.parse(`2030-01-01T${time}Z`) / 1_000}`;
  expect((await run(service.command[0], { date, sleep: 'echo $1', conclave: '' })).stdout).toBe(
    String(seconds),
  );
});

test('the backups are optional, and valid for Kubernetes', () => {
  new PersistentVolumeClaim(claim).validate();
  new CronJob(cronJob).validate();
  expect(parse(textOf('infra/kubernetes/kustomization.yaml')).resources).not.toContain('backup.yaml');
  expect(service).toMatchObject({ profiles: ['backup'], restart: 'unless-stopped' });
});
