/** The processes of each release work under the permission files and the leader of the other. */
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import * as current from '../../src/index.ts';
import { silentLog as log } from '../../src/runtime/messaging/log.ts';
import { root } from '../support/docs.ts';
import { PREVIOUS_FORMAT } from '../support/old-release.ts';
import { patientSettings } from '../support/patient-settings.ts';
import { startPermittedServer } from '../support/permitted-server.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { old, release } from './support/mixed-fleet.ts';

const fleet = 'guarded';
const users = {
  'electable-agent': ['ada'],
  agent: ['cas'],
  client: ['shop'],
  person: ['grace'],
  operator: ['olga'],
};

const releases = {
  'this release': { checkout: root, sdk: current, format: FORMAT_LATEST },
  'the previous release': { checkout: release?.folder, sdk: old, format: PREVIOUS_FORMAT },
};

function typesOf({ defineActor, defineWorkflow }: typeof current) {
  const counter = defineActor('counter', {
    state: () => ({ count: 0 }),
    methods: { add: ({ state }) => (state.count += 1) },
  });
  const order = defineWorkflow('shop.order');
  const handler = order.handle(async ({ payload }, { step, ask, receive, write }) => {
    const length = await step('measure', () => payload.constructor.length);
    write('measured');
    const { status } = await ask('approval', { type: 'order', people: ['grace'], timeoutMs: PATIENCE_MS });
    await receive('paid');
    return [length, status];
  });
  return { counter, order, tasks: [counter.handle(), handler] };
}

test.skipIf(release === null).each([
  { files: 'the previous release', leader: 'this release', others: 'this release' },
  { files: 'the previous release', leader: 'the previous release', others: 'this release' },
  { files: 'the previous release', leader: 'this release', others: 'the previous release' },
  { files: 'this release', leader: 'the previous release', others: 'the previous release' },
])(
  'the files of $files allow all work, with a leader of $leader and other processes of $others',
  async ({ files, leader, others }) => {
    const { checkout } = releases[files];
    const { sdk } = releases[others];
    const server = await startPermittedServer(fleet, users, join(checkout, 'infra/nats/permissions'));
    onTestFinished(() => server.stop());
    const { counter, order, tasks } = typesOf(sdk);
    const as = (name: string) => ({ ...server.login(name), fleet, log, timeoutMs: PATIENCE_MS });
    const start = async ({ joinFleet }: typeof current, id: string, more: object) => {
      const agent = await joinFleet({ createLedger: true, ...as(id), id, handleSignals: false, ...more });
      onTestFinished(() => agent.leave());
    };
    const warnings: string[] = [];
    const warn = (_: unknown, line: string) => warnings.push(line);
    await start(releases[leader].sdk, 'ada', { settings: patientSettings });
    await start(sdk, 'cas', { electable: false, tasks, log: { ...log, warn, error: warn } });
    const [shop, grace, olga] = await Promise.all(
      ['shop', 'grace', 'olga'].map(async (name) => {
        const client = await sdk.connectFleet({ ...as(name), inboxPrefix: `_INBOX_client.${fleet}.${name}` });
        onTestFinished(() => client.close());
        return client;
      }),
    );

    const run = await shop.submit(order, { constructor: 'x'.repeat(500_000) }, { group: 'tenant:Acme Inc' });
    await expect.poll(async () => (await olga.proposals()).total).toBe(1);
    const [{ id: proposal }] = (await olga.proposals()).proposals;
    await grace.vote({ proposal, person: 'grace', decision: 'approve' });
    await run.send({ type: 'paid' });
    expect(await run.result()).toEqual([500_000, 'approved']);
    expect(await olga.task(run.id)).toMatchObject({ group: 'tenant:Acme Inc' });
    const pieces = [];
    for await (const piece of run.output()) pieces.push(piece);
    expect(pieces).toMatchObject([{ value: 'measured' }]);
    expect(await shop.actor(counter, 'one').call('add')).toBe(1);
    expect((await olga.status()).format.current).toBe(releases[leader].format);
    expect([server.refused(), warnings]).toEqual([[], []]);
  },
);
