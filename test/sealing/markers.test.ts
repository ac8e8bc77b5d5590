/** Puts a marker into every kind of user data, and looks for it wherever the operator of NATS could. */
import { hash, randomBytes } from 'node:crypto';
import { readdirSync, readFileSync } from 'node:fs';
import { join as joinPath } from 'node:path';
import { connect } from 'nats';
import { expect, onTestFinished, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { defineActor, startHttpServer, verifyLedger, type Handler } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { messagesOf } from '../../src/nats/backup/stream-dump.ts';
import { startPrivateServer } from '../../src/nats/server/private-server.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { Keyring, newKey } from '../../src/sealing/keys.ts';
import { newFolder } from '../support/backups.ts';
import { answerOf } from '../support/command.ts';
import { withFleets } from '../support/fleets.ts';
import { binary } from '../support/nats-server.ts';
import { until } from '../support/until.ts';

const kinds =
  `type payload result large tag group key carried caller name index state argument event message step error log output
  schedule reason description data ballot label capability pause posted refused`.split(/\s+/);
const markers = Object.fromEntries(kinds.map((kind) => [kind, `zq${kind}marker`])) as Record<string, string>;
const m = markers;
/** These reach no stream. */
const onlyOnTheWire = ['refused'];

let url = '';
const { join, client } = withFleets(() => ({ url }));

const profile = defineActor('profile', {
  state: () => ({ note: m.state, city: m.index }),
  index: { city: (state) => state.city },
  methods: { write: ({ state }, note: string) => (state.note += note) },
});
const door = defineMachine(
  'door',
  createMachine({
    context: { by: '' },
    on: { knock: { actions: assign({ by: ({ event }) => event['by'] }) } },
  }),
);
const patient: Handler = async (_, { step, receive, write, log }) => {
  await step('notes', () => `${m.step}${randomBytes(4_000).toString('hex')}`);
  write(m.output);
  log(m.log);
  return receive('go');
};
const tasks = {
  [m.type]: () => m.result,
  echo: ({ payload }) => payload,
  fail: () => Promise.reject(new Error(m.error)),
  patient,
};

function found(haystack: readonly Uint8Array[]): string[] {
  const all = Buffer.concat(haystack);
  // Parts of large values and sealed fields travel in base64, which has three alignments.
  const forms = (text: string) => [
    text,
    ...[0, 1, 2].map((shift) => btoa('x'.repeat(shift) + text).slice(4, -4)),
  ];
  return kinds.filter((kind) => forms(markers[kind]!).some((form) => form.length >= 8 && all.includes(form)));
}

function filesIn(folder: string): string[] {
  return readdirSync(folder, { recursive: true, withFileTypes: true }).flatMap((each) =>
    each.isFile() ? joinPath(each.parentPath, each.name) : [],
  );
}

async function useFleet(encryptionKeys: string | undefined) {
  const server = await startPrivateServer({ binary });
  onTestFinished(() => server.stop());
  ({ url } = server);
  const heard: Buffer[] = [];
  const spy = await connect({ servers: url });
  onTestFinished(() => spy.close());
  const settings = {
    coldAfterMs: 1,
    warmBytes: 1,
    snapshotEntries: 20,
    snapshotLookMs: 100,
    heartbeatIntervalMs: 200,
  };
  const options = {
    fleet: 'default',
    encryptionKeys,
    settings,
    log: silentLog,
    labels: { owner: m.label },
    capabilities: [m.capability],
    vote: () => ({ decision: 'approve' as const, reason: m.ballot }),
  };
  await join({ ...options, id: 'ada', priority: 9, tasks: {} });
  spy.subscribe('>', {
    callback: (_, { subject, headers, data }) =>
      heard.push(Buffer.from(`${subject} ${JSON.stringify([...(headers ?? [])])}`), Buffer.from(data)),
  });
  await spy.flush();
  await join({ ...options, id: 'bob', electable: false, tasks });
  await join({ ...options, id: 'cy', electable: false, tasks: [profile.handle(), door.handle()] });
  const fleet = await client('default', {
    encryptionKeys,
    log: silentLog,
    carried: () => ({ tenant: m.carried }),
  });
  fleet.onEvent('task.completed', () => undefined);

  const first = await fleet.submit({
    type: m.type,
    payload: m.payload,
    tags: [m.tag],
    group: `team:${m.group}`,
    idempotencyKey: m.key,
  });
  expect(await first.result()).toBe(m.result);
  const large = `${m.large}${randomBytes(300_000).toString('hex')}`;
  expect((await (await fleet.submit({ type: 'echo', payload: large })).result()) === large).toBe(true);
  await expect((await fleet.submit({ type: 'fail', maxRetries: 0 })).result()).rejects.toThrow(m.error);
  await expect(fleet.agent(m.refused)).rejects.toThrow(m.refused);
  expect(await fleet.actor(profile, m.name).call('write', m.argument)).toContain(m.argument);
  expect((await fleet.tasks({ type: profile, where: { city: m.index } })).total).toBe(1);
  await fleet.named(door, 'front').request({ type: 'knock', by: m.event }, { orStart: null });
  const waiting = await fleet.submit({ type: 'patient' });
  for await (const piece of waiting.output()) if (piece.kind === 'value') break;
  await waiting.send(m.message);
  expect(await waiting.result()).toBe(m.message);
  await fleet.schedule(m.schedule, { everyMs: 3_600_000, task: { type: 'echo' } });
  await fleet.pause(`type:${m.pause}`, { reason: m.reason });
  const vote = await fleet.propose({ type: 'plan', description: m.description, data: m.data });
  expect(vote).toMatchObject({ status: 'approved' });
  const token = 'a-token-that-is-long-enough-for-the-server';
  const tokens = [{ name: m.caller, sha256: hash('sha256', token), scopes: ['operate'] }];
  const http = await startHttpServer({ servers: url, port: 0, log: silentLog, encryptionKeys, tokens });
  const posted = await fetch(`${http.url}/coordination/tasks`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', Authorization: `Bearer ${token}` },
    body: JSON.stringify({ task_type: 'echo', payload: m.posted }),
  }).finally(() => http.close());
  expect(posted.status).toBe(201);
  const { streams } = await spy.jetstreamManager();
  await until(async () => {
    await (await fleet.submit({ type: 'echo' })).result();
    return (await streams.info('CONCLAVE-SNAPSHOTS_default')).state.messages > 1;
  });
  expect(await verifyLedger({ servers: url, encryptionKeys, log: silentLog })).toMatchObject({ ok: true });

  const backup = newFolder();
  const keys = encryptionKeys === undefined ? [] : ['--set', `encryptionKeys=${encryptionKeys}`];
  await answerOf(['backup', backup, '--servers', url, ...keys]);
  const dumped: Uint8Array[] = filesIn(backup).map((path) => readFileSync(path));
  for (const path of filesIn(backup).filter((each) => each.endsWith('.s2')))
    for await (const { data } of messagesOf(path, 1)) if (data !== null) dumped.push(Buffer.from(data));
  return {
    wire: found(heard),
    files: found(filesIn(server.storeDir).map((path) => readFileSync(path))),
    backup: found(dumped),
    manifest: JSON.parse(readFileSync(joinPath(backup, 'manifest.json'), 'utf8')),
    everything: Buffer.concat([...heard, ...dumped]),
  };
}

test('without a key, a subscriber, the files of the server and a backup show all user data', async () => {
  const stored = kinds.filter((kind) => !onlyOnTheWire.includes(kind));
  const seen = await useFleet(undefined);
  expect(seen.wire).toEqual(kinds);
  expect(seen.files).toEqual(expect.arrayContaining(stored));
  expect(seen.backup).toEqual(expect.arrayContaining(stored));
  expect(seen.manifest).not.toHaveProperty('keyIds');
});

test('with a key, they show none of it, nor the key', async () => {
  const key = newKey();
  const { everything, ...seen } = await useFleet(key);
  expect(seen).toMatchObject({ wire: [], files: [], backup: [], manifest: { keyIds: new Keyring(key).ids } });
  expect(everything.includes(key.slice(-43))).toBe(false);
});
