/** Wide names and reserved keys, through the SDK, NATS and HTTP. */
import { connect } from 'nats';
import { expect, onTestFinished, test } from 'vitest';
import { makeToken, scopes } from '../../src/http/access/tokens.ts';
import type { AgentId } from '../../src/domain/base/ids.ts';
import { connectFleet } from '../../src/index.ts';
import { decodeAnswer, decodeTrusted, encode, type Format } from '../../src/wire/encoding/codec.ts';
import { subjectsOf } from '../../src/wire/subjects.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { root, withSites, type CallOptions, type Site } from './site.ts';

const site = withSites();
const text = '{"team":{"constructor":"Red Bull","toJSON":1},"prototype":[{"__proto__":{"isPolluted":true}}]}';
const echo = ({ payload }: { payload: unknown }) => payload;
const patient = { timeout: PATIENCE_MS };

async function clients({ servers, fleet: name }: Site) {
  const [fleet, nc] = [await connectFleet({ servers, fleet: name }), await connect({ servers })];
  onTestFinished(async () => {
    await Promise.all([fleet.close(), nc.close()]);
  });
  const ask = async (subject: string, body: object, format: Format = 'json') =>
    decodeAnswer((await nc.request(subject, encode(body, format), patient)).data, {}) as { id: string };
  return { fleet, nc, ask, subjects: subjectsOf(name) };
}

test('accepts the extended syntax for names of people and types', async () => {
  const alice = makeToken('alice@example.com', scopes);
  const jose = makeToken('Jose\u0301', scopes);
  const here = await site({
    agents: [
      {
        id: 'ada',
        capabilities: ['gpu.a100'],
        labels: { 'k8s.io/zone': 'a' },
        tasks: { 'email/send': echo },
      },
    ],
    http: { tokens: [alice.entry, jose.entry] },
  });
  const { fleet } = await clients(here);
  const as = ({ token }: { token: string }, path: string, options?: CallOptions) =>
    here.call(root + path, { ...options, headers: { Authorization: `Bearer ${token}` } });
  expect((await as(jose, '/pauses/type:email%2Fsend', { method: 'PUT' })).status).toBeLessThan(300);
  expect((await fleet.status()).pauses).toMatchObject([{ name: 'type:email/send', by: 'José' }]);
  await fleet.resume('type:email/send');

  const approval = { people: ['alice@example.com', 'José', 'Ada Lovelace'] };
  const task = await fleet.submit({
    type: 'email/send',
    payload: 7,
    requiredCapabilities: ['gpu.a100'],
    approval,
  });
  const proposal = (await fleet.task(task.id)).proposal ?? '';
  for (const who of [alice, jose])
    expect(
      (await as(who, `/consensus/proposals/${proposal}/ballots`, { json: { decision: 'approve' } })).status,
    ).toBe(201);
  await fleet.vote({ proposal, person: 'Ada Lovelace', decision: 'approve' });
  expect(await task.result()).toBe(7);
  expect((await as(alice, '/tasks?type=email/send&consistent=true')).body.items).toHaveLength(1);
  await expect(fleet.openProposal({ type: 'a', people: ['José', 'Jose\u0301'] })).rejects.toThrow(
    'must not name a person twice',
  );
  await expect(fleet.openProposal({ type: 'a', people: ['a*'] })).rejects.toThrow(
    'people.0 must be 1–127 letters',
  );
});

test('reserved keys arrive unchanged, and pollute nothing', async () => {
  const seen: string[] = [];
  const vote = ({ data }: { data: unknown }) => {
    seen.push(JSON.stringify(data));
    return 'approve' as const;
  };
  const here = await site({ agents: [{ id: 'ada', tasks: { echo }, vote }] });
  const { fleet, ask, subjects } = await clients(here);
  const payload = JSON.parse(text) as unknown;
  const ids = [
    (await fleet.submit({ type: 'echo', payload })).id,
    (await ask(subjects.api('submit'), { type: 'echo', payload })).id,
    (await ask(subjects.api('submit'), { type: 'echo', payload }, 'msgpack')).id,
    (await here.call(`${root}/tasks`, { json: { task_type: 'echo', payload } })).body['task_id'] as string,
  ];
  for (const id of ids) {
    expect(JSON.stringify(await fleet.handle(id).result())).toBe(text);
    expect((await here.call(`${root}/tasks/${id}?consistent=true`)).text).toContain(`"result":${text}`);
  }
  const { id } = await fleet.propose({ type: 'a', data: payload });
  expect(seen).toEqual([text]);
  // The HTTP server has the data from the ledger, which is encoded as snapshots are.
  expect((await here.call(`${root}/consensus/proposals/${id}?consistent=true`)).text).toContain(
    `"data":${text}`,
  );
  expect(JSON.stringify(decodeTrusted(encode([payload], 'msgpack')))).toBe(`[${text}]`);
  expect({}).not.toHaveProperty('isPolluted');
});

test('an agent gets such tasks without announcing a feature', async () => {
  const here = await site({ agents: [{ id: 'ada' }] });
  const { fleet, nc, ask, subjects } = await clients(here);
  const [id, incarnation] = ['plain' as AgentId, 'one'];
  nc.subscribe(subjects.inbox(id), {
    callback: (_, message) =>
      message.respond(JSON.stringify({ incarnation, isLeading: false, term: 0, sequence: 0 })),
  });
  const profile = { capabilities: [], priority: 0, slots: 9, electable: false, labels: {}, handles: ['*'] };
  await ask(subjects.agent('join', id), { kind: 'join', incarnation, profile });
  const beat = { incarnation, intervalMs: 60_000, running: [], reportsPending: 1 };
  nc.publish(subjects.agent('heartbeat', id), JSON.stringify(beat));
  await nc.flush();
  const wide = await fleet.submit({ type: 'email.send' });
  const keyed = await fleet.submit({ type: 'scan', payload: JSON.parse(text) });
  await Promise.all([wide.assigned(), keyed.assigned()]);
});
