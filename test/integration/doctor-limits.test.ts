/** The doctor judges a limited account as the server judges an agent with the same options. */
import { expect, test } from 'vitest';
import { examine, type ExamineOptions } from '../../src/cli/doctor/examine.ts';
import type { Finding } from '../../src/cli/doctor/finding.ts';
import { MIB } from '../../src/domain/capacity/ledger-size.ts';
import { joinFleet, type JoinOptions } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { cleanUp, cleanUpAfterAll } from '../support/clean-up.ts';
import { limitedAccount, managed, serverWith, type Access } from '../support/limited-account.ts';

cleanUpAfterAll();

async function join(access: Access, options: Partial<JoinOptions> = {}): Promise<void> {
  const agent = await joinFleet({
    createLedger: true,
    ...access,
    id: 'ada',
    handleSignals: false,
    log: silentLog,
    ...options,
  });
  cleanUp(() => agent.leave().catch(() => undefined));
}

/** The findings by check, each as one line. */
async function doctor(
  access: Access,
  options: Partial<ExamineOptions> = {},
): Promise<Record<string, string>> {
  const lineOf = ({ verdict, found, advice }: Finding): string => `${verdict} ${found} → ${advice ?? ''}`;
  const findings = await examine({ ...access, listenMs: 1, ...options });
  return Object.fromEntries(findings.map((each) => [each.check, lineOf(each)]));
}

test.concurrent('the limits of a tier are read, before and after the fleet exists', async () => {
  const access = await limitedAccount({
    tiered_limits: { R1: { disk_storage: 512 * MIB, streams: 2, consumer: 9 } },
  });
  const before = await doctor(access);
  expect(before['account limits']).toMatch(/^ok .*new ledger of 128 MiB \(R1\)/);
  expect(before['snapshot stream']).toMatch(/^unknown .*this fleet is new/);
  expect((await doctor(access, { replicas: 3 }))['account limits']).toMatch(
    /^error .*no JetStream tier for 3/,
  );
  expect((await doctor(access, { ledgerBytesMax: 300 * MIB }))['account limits']).toMatch(
    /^error .*lower ledgerBytesMax/,
  );
  await join(access);
  const after = await doctor(access);
  expect(after['account limits']).toMatch(
    /^ok left in tier R1: \d+ of 536870912 bytes of storage, 0 of 2 streams/,
  );
  for (const check of ['ledger stream', 'snapshot stream', 'subscriptions'])
    expect(after[check]).toMatch(/^ok /);
  expect((await doctor(access, { replicas: 3 }))['ledger stream']).toMatch(
    /^error num_replicas is 1 and must be 3/,
  );
});

test.concurrent('a snapshot stream that is missing, too small, or has no room is reported', async () => {
  const access = await limitedAccount({ disk_storage: 512 * MIB });
  await join(access);
  const name = 'CONCLAVE-SNAPSHOTS_default';
  await managed(access, ({ streams }) => streams.update(name, { max_bytes: 32 * MIB }));
  expect((await doctor(access))['snapshot stream']).toMatch(
    `warning ${name} holds 32 MiB, less than the ledger`,
  );
  await managed(access, ({ streams }) => streams.delete(name));
  expect((await doctor(access))['snapshot stream']).toMatch(/^ok .*the first snapshot creates it/);
  await managed(access, ({ streams }) => streams.add({ name: 'OTHER', max_bytes: 380 * MIB }));
  expect((await doctor(access))['snapshot stream']).toMatch(/^error .*cannot be created.*storage limit/);
});

test.concurrent('too few subscriptions are counted', async () => {
  const found = await doctor(await limitedAccount({ subs: 20 }));
  expect(found['subscriptions']).toMatch(
    /^warning a connection of this user may have 20,.*raise max_subscriptions/,
  );
});

test.concurrent('following its advice on message size clears the finding', async () => {
  const access = await limitedAccount({ payload: 65_536 });
  expect((await doctor(access))['message size']).toMatch(
    'entryBytesMax and settings.payloadBytesMax of at most 32768',
  );
  const settings = { entryBytesMax: 32_768, payloadBytesMax: 32_768 };
  expect((await doctor(access, { settings }))['message size']).toMatch(/^ok /);
  await join(access, { settings });
  expect((await doctor(access))['message size']).toMatch(/^ok /);
});

test.concurrent('on a leaf node it asks in the given domain, and advises the domain first', async () => {
  const hub = await serverWith(
    'jetstream { store_dir: "$FOLDER/js", domain: hub }\nleafnodes { listen: "127.0.0.1:-1" }',
  );
  const leaf = await serverWith(`leafnodes { remotes: [{ url: "nats://127.0.0.1:${hub.leafPort}" }] }`);
  const access = { servers: [leaf.url] };
  await join(access, { jetstreamDomain: 'hub' });
  const found = await doctor(access, { jetstreamDomain: 'hub' });
  for (const check of ['JetStream', 'account limits', 'ledger stream', 'snapshot stream'])
    expect(found[check]).toMatch(/^ok /);
  expect((await doctor(access))['JetStream']).toMatch(
    /^error .*→ on a leaf node, set the key nats.jetstreamDomain/,
  );
  expect((await doctor(access, { jetstreamDomain: 'hob' }))['JetStream']).toMatch(
    /^error does not reply in domain hob/,
  );
});
