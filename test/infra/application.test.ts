/** examples/billing without a container runtime: its Dockerfile's steps in a folder, and its pods' commands without root and read-only. */
import { execa } from 'execa';
import { chmodSync, cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { parseAllDocuments } from 'yaml';
import { connectFleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { newFolder, newServer, printedIn } from '../support/backups.ts';
import { cleanUp } from '../support/clean-up.ts';
import { root, textOf } from '../support/docs.ts';
import { freePort } from '../support/free-port.ts';
import { hasTools } from '../support/optional-tools.ts';
import { packedArchive } from '../support/packed-package.ts';
import { PATIENCE_MS } from '../support/until.ts';

/** Runs `words` as user 1000, in a private mount namespace in which the root and the working directory are read-only. */
function confined(words, options) {
  const [namespaces, asUser] =
    process.getuid() === 0
      ? [[], 'setpriv --reuid=1000 --regid=1000 --clear-groups --no-new-privs']
      : [['--user', '--map-root-user'], 'unshare --map-user=1000 --map-group=1000'];
  const script = `mount --bind -o ro "$PWD" "$PWD"; cd "$PWD"; mount -o remount,bind,ro /; exec ${asUser} "$@"`;
  const flags = [...namespaces, '--mount', '--propagation=private'];
  return execa('unshare', [...flags, 'sh', '-ec', script, 'sh', ...words], {
    ...options,
    reject: false,
    all: true,
  });
}

async function canConfine() {
  const { failed, all } = await confined(['node', '--version'], { cwd: root });
  if (failed) process.stdout.write(`SKIPPED: node cannot run as another user in a mount namespace: ${all}\n`);
  return !failed;
}

/** This machine stands for the base image, so the step that installs tini is left out, as is tini in the entry point. */
async function build(project) {
  const image = { folder: newFolder(), env: {}, entry: [] };
  chmodSync(image.folder, 0o755);
  const lines = textOf('examples/billing/Dockerfile')
    .replaceAll('\\\n', '')
    .matchAll(/^([A-Z]+) (.+)$/gm);
  for (const [, instruction, rest] of lines) {
    if (instruction === 'COPY')
      await execa(`cp -R ${rest.replace(/\S+$/, `${image.folder}/$&`)}`, { cwd: project, shell: true });
    else if (instruction === 'RUN' && !rest.startsWith('apt-get'))
      await execa(rest, { cwd: image.folder, env: image.env, shell: true });
    else if (instruction === 'ENV') {
      const [name, value] = rest.split('=');
      image.env[name] = value.replace('/app', image.folder).replace('$PATH', process.env['PATH']);
    } else if (instruction === 'WORKDIR') expect(rest).toBe('/app');
    else if (instruction === 'ENTRYPOINT') image.entry = JSON.parse(rest).slice(2);
  }
  return image;
}

test.skipIf(!hasTools('kubectl') || !(await canConfine()))(
  'the application is built, run, checked and stopped',
  async () => {
    const project = newFolder();
    cpSync(join(root, 'examples/billing'), project, { recursive: true });
    cpSync(await packedArchive(), join(project, 'conclave-0.tgz'));
    const install = printedIn('deploy', 'Build its image')[0].find((line) => line.startsWith('npm install'));
    await execa(install, { cwd: project, shell: true, env: { npm_config_audit: 'false' } });
    const image = await build(project);

    const { stdout } = await execa('kubectl', ['kustomize', 'kubernetes'], { cwd: project });
    const manifests = parseAllDocuments(stdout).map((document) => document.toJS());
    const named = (name) => manifests.find(({ metadata }) => metadata.name === name);
    const [agent] = named('agent').spec.template.spec.containers;
    const [check] = named('check').spec.jobTemplate.spec.template.spec.containers;
    const [servers, address] = [await newServer(), `127.0.0.1:${await freePort()}`];
    const env = {
      ...image.env,
      ...named('fleet').data,
      ...Object.fromEntries(agent.env.map(({ name, value = 'agent-0' }) => [name, value])),
      NATS_URL: servers,
      CONCLAVE_TIMEOUT_MS: String(PATIENCE_MS),
    };
    const inPod = (words) => confined(words, { cwd: image.folder, env, extendEnv: false });
    const expanded = (word) => word.replace('$(POD_NAME)', env.POD_NAME).replace('0.0.0.0:8201', address);
    const run = (args) => inPod([...image.entry, ...args.map(expanded)]);
    const probe = async ({ httpGet }) => (await fetch(`http://${address}${httpGet.path}`)).status;
    expect((await inPod(['sh', '-c', 'id -u; touch file'])).all).toMatch(/(?=.*^1000$).*Read-only/ms);

    const pod = run(agent.args);
    cleanUp(async () => {
      pod.kill('SIGKILL');
      await pod;
    });
    await expect.poll(() => probe(agent.livenessProbe)).toBe(200);
    expect(await probe(agent.readinessProbe)).toBe(503);
    expect(await run(['init'])).toMatchObject({ exitCode: 0 });
    await expect.poll(() => probe(agent.readinessProbe)).toBe(200);

    const fleet = await connectFleet({ servers, log: silentLog, timeoutMs: PATIENCE_MS });
    cleanUp(() => fleet.close());
    const invoice = await fleet.submit({ type: 'invoice', payload: { customer: 'acme' } });
    await expect.poll(async () => (await fleet.task(invoice.id)).status).toBe('suspended');
    expect(await run(check.args)).toMatchObject({
      exitCode: 0,
      all: expect.stringContaining('checked 1 workflow'),
    });
    const changed = textOf('examples/billing/src/agent.js').replace("step('send'", "step('mail'");
    writeFileSync(join(image.folder, 'src/agent.js'), changed);
    expect(await run(check.args)).toMatchObject({
      exitCode: 1,
      all: expect.stringContaining('1 task diverges'),
    });
    await invoice.send({ type: 'paid' });
    expect(await invoice.result()).toBe('paid');

    const preStop = agent.lifecycle.preStop.exec.command.map((word) => word.replace('5000', PATIENCE_MS));
    expect(await inPod(preStop)).toMatchObject({ exitCode: 0 });
    pod.kill('SIGTERM');
    expect(await pod).toMatchObject({
      exitCode: 0,
      stdout: expect.stringContaining('sent an invoice to acme'),
    });
  },
);
