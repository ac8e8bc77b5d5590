/** The manifests of infra/kubernetes: against Kubernetes' schemas, our command and nats-server. */
import { Deployment, StatefulSet } from 'kubernetes-models/apps/v1';
import { Job } from 'kubernetes-models/batch/v1';
import { PodDisruptionBudget } from 'kubernetes-models/policy/v1';
import { ConfigMap, Namespace, Service } from 'kubernetes-models/v1';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { dirname, join } from 'node:path';
import { afterAll, describe, expect, test } from 'vitest';
import { parse, parseAllDocuments } from 'yaml';
import { defaultSettings } from '../../src/index.ts';
import { checkConfiguration } from '../support/configured-servers.ts';
import { newScratch, runWithoutNats } from '../support/deployed-command.ts';
import { environmentOf, expanded } from '../support/deployment-files.ts';
import { textOf } from '../support/docs.ts';

const scratch = newScratch();
afterAll(() => {
  scratch.remove();
});

const models = [ConfigMap, Deployment, Namespace, PodDisruptionBudget, Service, StatefulSet] as const;
type Kind = 'ConfigMap' | 'Deployment' | 'Namespace' | 'PodDisruptionBudget' | 'Service' | 'StatefulSet';
type Manifest = Readonly<Record<string, unknown>> & {
  readonly apiVersion: string;
  readonly kind: Kind;
  readonly metadata: { readonly name: string; readonly namespace?: string };
};

const folder = 'infra/kubernetes';
const { resources, namespace, images } = parse(textOf(`${folder}/kustomization.yaml`)) as {
  readonly resources: readonly string[];
  readonly namespace: string;
  readonly images: readonly { readonly newName: string }[];
};
const manifests = resources.flatMap((name) =>
  parseAllDocuments(textOf(`${folder}/${name}`)).map((document) => document.toJS() as Manifest),
);
const named = manifests.map((manifest) => [`${manifest.kind} ${manifest.metadata.name}`, manifest] as const);

test.each(named)('%s is a valid Kubernetes resource in our namespace', (_, manifest) => {
  const model = models.find(
    ({ apiVersion, kind }) => apiVersion === manifest.apiVersion && kind === manifest.kind,
  );
  expect(model).toBeDefined();
  if (model !== undefined) new model(manifest).validate();
  if (manifest.kind !== 'Namespace') expect(manifest.metadata.namespace).toBe(namespace);
});

const workloads = manifests.filter(({ kind }) => kind === 'StatefulSet' || kind === 'Deployment');
const pods = workloads.map((manifest) => {
  const { spec } = new StatefulSet(manifest);
  const [container] = spec?.template.spec?.containers ?? [];
  if (spec === undefined || container === undefined)
    throw new Error(`${manifest.metadata.name}: no container`);
  return { name: manifest.metadata.name, spec, container };
});

test('workload, service and disruption budget selectors match their pods', () => {
  const labels = pods.map(({ spec }) => JSON.stringify(spec.template.metadata?.labels));
  const selectors = [
    ...pods.map(({ spec }) => spec.selector.matchLabels),
    ...specsOf<{ selector: unknown }>('Service').map(({ selector }) => selector),
    ...specsOf<{ selector: { matchLabels: unknown } }>('PodDisruptionBudget').map(
      ({ selector }) => selector.matchLabels,
    ),
  ].map((selector) => JSON.stringify(selector));
  expect(selectors).toHaveLength(9);
  expect(selectors.filter((selector) => !labels.includes(selector))).toEqual([]);
});

test.each(pods)('the probes of $name use declared ports', ({ container }) => {
  const ports = (container.ports ?? []).map(({ name }) => name);
  for (const probe of [container.readinessProbe, container.livenessProbe]) {
    expect(ports).toContain(probe?.httpGet?.port);
  }
});

test.each(pods.filter(({ container }) => container.image === 'conclave'))(
  'the command accepts the arguments of $name',
  async ({ container }) => {
    const env = environmentOf(container, { 'metadata.name': 'agent-0' }, dataOf);
    const words = (container.args ?? []).map((word) => expanded(word, env));
    const handlers = dataOf('handlers')['handlers.mjs'] ?? '';
    const files = {
      '/handlers/handlers.mjs': scratch.file('handlers.mjs', handlers),
      '/tokens/http-tokens.json': scratch.tokens(),
    };
    const ended = await runWithoutNats({ words, env, files });
    expect(ended).toMatchObject({ exitCode: 3, stderr: expect.stringContaining('no NATS server responds') });
  },
);

test.each(pods.filter(({ container }) => container.image === 'conclave'))(
  'the memory limit of $name follows the sizing rule for the default settings',
  ({ container }) => {
    const [, amount, unit] = /^(\d+)(Mi|Gi)$/.exec(String(container.resources?.limits?.['memory'])) ?? [];
    const bytes = Number(amount) * 2 ** (unit === 'Gi' ? 30 : 20);
    expect(bytes).toBeGreaterThanOrEqual(
      Math.max(16 * defaultSettings.keptBytesMax, 2_048 * defaultSettings.tasksMax),
    );
  },
);

test('only the Job creates a ledger, and applying the folder does not run it', async () => {
  expect(pods.find(({ name }) => name === 'agent')?.container.args).toContain('--no-create-ledger');
  expect(resources).not.toContain('init.yaml');
  const job = new Job(parse(textOf(`${folder}/init.yaml`)));
  job.validate();
  const container = job.spec!.template.spec!.containers[0]!;
  expect([job.metadata?.namespace, container.image]).toEqual([namespace, images[0]!.newName]);
  const ended = await runWithoutNats({
    words: container.args!,
    env: environmentOf(container, {}, dataOf),
    files: {},
  });
  expect(ended).toMatchObject({ exitCode: 3, stderr: expect.stringContaining('no NATS server responds') });
});

describe('a terminating agent', () => {
  const agent = pods.find(({ name }) => name === 'agent');
  const [shell, option, script = ''] = agent?.container.lifecycle?.preStop?.exec?.command ?? [];
  const env =
    agent === undefined ? {} : environmentOf(agent.container, { 'metadata.name': 'agent-0' }, dataOf);
  // The shell expands what the kubelet does not.
  const [name, ...words] = script.replaceAll('"$POD_NAME"', env['POD_NAME'] ?? '').split(' ');

  test('is drained first, by a valid command with a short enough timeout', async () => {
    expect([shell, option, name, ...words.slice(0, 2)]).toEqual(['sh', '-c', 'conclave', 'drain', 'agent-0']);
    const ended = await runWithoutNats({ words, env, files: {} });
    expect(ended).toMatchObject({ exitCode: 3, stderr: expect.stringContaining('no NATS server responds') });
  });

  test('has enough time to drain and leave', () => {
    const drainMs = Number(words[words.indexOf('--timeout') + 1]);
    const neededMs = drainMs + defaultSettings.leaveGraceMs;
    expect(drainMs).toBeGreaterThan(0);
    expect(1_000 * (agent?.spec.template.spec?.terminationGracePeriodSeconds ?? 0)).toBeGreaterThan(
      neededMs + 7_000,
    );
  });
});

test('nats-server accepts the configuration from infra/nats', async () => {
  const data = dataOf('nats');
  expect(data['server.conf']).toBe(textOf('infra/nats/server.conf'));
  expect(data['cluster.conf']).toBe(textOf('infra/nats/three-nodes/cluster.conf'));
  const nats = pods.find(({ name }) => name === 'nats');
  if (nats === undefined) throw new Error('no pod of NATS');
  const volume = nats.spec.template.spec?.volumes?.find(({ name }) => name === 'configuration');
  const etc = mkdtempSync(join(tmpdir(), 'conclave-nats-conf-'));
  for (const { key, path } of volume?.configMap?.items ?? []) {
    mkdirSync(dirname(join(etc, path)), { recursive: true });
    writeFileSync(join(etc, path), data[key] ?? '');
  }
  const file = nats.container.args?.at(-1)?.replace('/etc/nats', etc) ?? '';
  const env = environmentOf(nats.container, { 'metadata.name': 'nats-0' }, dataOf);
  expect(await checkConfiguration(file, env)).toMatch(/configuration file .* is valid/);
  rmSync(etc, { recursive: true, force: true });
});

test('the Helm values turn on JetStream with fsync, on the server version of the manifests', () => {
  const image = pods.find(({ name }) => name === 'nats')?.container.image ?? '';
  expect(parse(textOf(`${folder}/nats-helm-values.yaml`))).toMatchObject({
    config: { jetstream: { enabled: true, merge: { sync_interval: 'always' } } },
    container: { image: { tag: image.replace('nats:', '') } },
  });
});

test('the Helm values give NATS the security contexts of the manifests', () => {
  const { spec, container } = pods.find(({ name }) => name === 'nats')!;
  const merge = { securityContext: container.securityContext };
  expect(parse(textOf(`${folder}/nats-helm-values.yaml`))).toMatchObject({
    container: { merge },
    reloader: { merge },
    podTemplate: { merge: { spec: { securityContext: spec.template.spec?.securityContext } } },
  });
});

function specsOf<T>(kind: Kind): T[] {
  return manifests.filter((manifest) => manifest.kind === kind).map((manifest) => manifest['spec'] as T);
}

function dataOf(name: string): Readonly<Record<string, string>> {
  const found = manifests.find(({ kind, metadata }) => kind === 'ConfigMap' && metadata.name === name);
  if (found === undefined) throw new Error(`no ConfigMap ${name}`);
  return found['data'] as Readonly<Record<string, string>>;
}
