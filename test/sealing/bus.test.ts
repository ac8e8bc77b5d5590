/** What the sealed bus lets through, in either direction. `plain` stands for whoever runs NATS. */
import { describe, expect, test } from 'vitest';
import type { Bus, Incoming, RequestOutcome } from '../../src/ports.ts';
import { Keyring } from '../../src/sealing/keys.ts';
import { sealPorts } from '../../src/sealing/ports.ts';
import { leaderProbe } from '../../src/wire/messages/leader-probe.ts';
import { subjectsOf } from '../../src/wire/subjects.ts';
import { worldOf } from '../simulation/support/bus-fixture.ts';
import { idOf, NEW, OLD } from './support.ts';

const subjects = subjectsOf('f');
const submit = subjects.api('submit');
const text = (data: Uint8Array) => Buffer.from(data).toString();
const secret = {
  data: Buffer.from('{"proposal":"p1","reason":"secret"}'),
  headers: { 'Conclave-Caller': 'secret' },
};

function setUp(leaderKeys = [OLD]) {
  const world = worldOf();
  const busOf = (id: string, keys: string[]) =>
    sealPorts(world.host(id).ports('f'), subjects, new Keyring(keys)).bus;
  const plain = world.host('plain').ports('f').bus;
  const leader = busOf('leader', leaderKeys);
  const heard: Incoming[] = [];
  for (const subject of ['conclave.f.api.*', subjects.people, subjects.agent('join', '*')])
    leader.subscribe(subject, (message) => {
      heard.push(message);
      message.respond(Buffer.from('{"hasLeader":false,"name":"secret"}'), { 'Nats-Service-Error': 'secret' });
    });
  const wire: Incoming[] = [];
  plain.subscribe('>', (message) => wire.push(message));
  world.runFor(100);
  const ask = (bus: Bus, subject: string, content: { data: Uint8Array } = secret) => {
    let outcome: RequestOutcome | undefined;
    bus.request({ subject, ...content, timeoutMs: 500 }, (each) => (outcome = each));
    world.runFor(1_000);
    return outcome?.kind === 'reply' ? { body: text(outcome.data), headers: outcome.headers } : outcome?.kind;
  };
  const shown = () => JSON.stringify(wire.map(({ data, headers }) => [text(data), headers]));
  return { world, busOf, plain, leader, heard, wire, ask, shown };
}

const refusal = (...keyIds: string[]) => ({
  body: JSON.stringify({ code: 'NO_KEY', keyIds }),
  headers: {
    'Content-Type': 'application/json',
    'Nats-Service-Error': 'NO_KEY',
    'Nats-Service-Error-Code': '503',
  },
});

test('a request and its error reply arrive whole, and NATS sees neither their bodies nor their headers', () => {
  const { busOf, ask, heard, shown } = setUp();
  expect(ask(busOf('client', [OLD]), submit)).toMatchObject({ headers: { 'Nats-Service-Error': 'secret' } });
  expect(heard).toMatchObject([secret]);
  expect(shown()).not.toMatch(/secret|Conclave-|Nats-/);
});

test('a reply uses the key of its request', () => {
  const { busOf, ask, plain } = setUp([NEW, OLD, 'unsealed']);
  for (const bus of [busOf('old', [OLD]), busOf('new', [NEW]), plain])
    expect(ask(bus, submit)).toMatchObject({ body: expect.stringContaining('secret') });
});

describe('is refused with only a code and key ids', () => {
  test('an unsealed request, which is counted unless it is empty', () => {
    const { ask, plain, heard, leader } = setUp([NEW, OLD]);
    expect(ask(plain, subjects.api('status'), { data: Buffer.from('{}') })).toEqual(
      refusal(idOf(NEW), idOf(OLD)),
    );
    expect(leader.sealing?.unsealed).toBeNull();
    expect(ask(plain, submit)).toEqual(refusal(idOf(NEW), idOf(OLD)));
    expect([heard, leader.sealing?.unsealed]).toMatchObject([[], { count: 1, subject: submit }]);
  });

  test('a request with another key, which is not repeated in clear', () => {
    const { busOf, ask, heard, shown } = setUp([OLD, 'unsealed']);
    expect(ask(busOf('client', [NEW, 'unsealed']), submit)).toEqual(refusal(idOf(OLD), 'unsealed'));
    expect(heard).toEqual([]);
    expect(shown()).not.toContain('secret');
  });

  test("a ballot on another voter's subject", () => {
    const { busOf, ask, plain, heard, wire } = setUp();
    ask(busOf('ada', [OLD]), subjects.person('ada'));
    const { data } = wire.find(({ subject }) => subject === subjects.person('ada'))!;
    expect(JSON.parse(text(data))).toEqual({ proposal: 'p1', sealed: expect.any(String) });
    expect(ask(plain, subjects.person('bob'), { data })).toEqual(refusal(idOf(OLD)));
    expect(heard.map(({ subject }) => subject)).toEqual([subjects.person('ada')]);
  });
});

test('only the sealed part of a JSON message is believed, and no header beside it', () => {
  const { busOf, ask, plain, heard, wire } = setUp([OLD, 'unsealed']);
  ask(busOf('ada', [OLD]), subjects.person('ada'));
  const sent = JSON.parse(text(wire[0]!.data));
  const forged = {
    data: Buffer.from(JSON.stringify({ ...sent, proposal: 'p2' })),
    headers: { 'Conclave-Caller': 'x' },
  };
  ask(plain, subjects.person('ada'), forged);
  expect(heard).toMatchObject([secret, secret]);
});

test('a sealed request takes neither an unsealed reply nor the reply to another request', () => {
  const { busOf, ask, plain, wire } = setUp();
  const client = busOf('client', [OLD, 'unsealed']);
  ask(client, submit);
  let reply = wire.find(({ subject }) => subject.startsWith('_INBOX'))!.data;
  plain.subscribe(subjects.status('x' as never), (message) => message.respond(reply));
  expect(ask(client, subjects.status('x' as never))).toBe('timeout');
  reply = Buffer.from('{"id":"forged"}');
  expect(ask(client, subjects.status('x' as never))).toEqual(refusal('unsealed'));
});

test('a probe works without keys, and carries nothing either way', () => {
  const { ask, plain, heard, leader } = setUp();
  const smuggled = { data: secret.data, headers: { ...leaderProbe.headers, ...secret.headers } };
  expect(ask(plain, subjects.api('status'), smuggled)).toEqual({ body: '{"hasLeader":false}', headers: {} });
  expect(ask(plain, subjects.api('trigger'), smuggled)).toBe('timeout');
  expect(heard.map(({ data, headers }) => ({ data, headers }))).toEqual([leaderProbe]);
  expect(leader.sealing?.unsealed).toBeNull();
});

test('a standby with other keys does not refuse what the leader answers', () => {
  const { busOf, ask, wire } = setUp([NEW]);
  busOf('standby', [OLD]).subscribe(subjects.api('status'), () => undefined);
  ask(busOf('client', [NEW]), subjects.api('status'));
  expect(wire.filter(({ subject }) => subject.startsWith('_INBOX'))).toHaveLength(1);
});

test.each([submit, subjects.agent('heartbeat', 'ada' as never)])(
  'the largest message fits with its frame: %s',
  (subject) => {
    const { busOf, world, leader } = setUp();
    const bus = busOf('client', [OLD]);
    const headers = { 'Content-Type': 'application/json' };
    const lengths: number[] = [];
    leader.subscribe(subject, ({ data }) => lengths.push(data.length));
    world.runFor(100);
    const data = Buffer.from(JSON.stringify('x'.repeat(bus.payloadBytesMax - 50)));
    expect(bus.publish({ subject, data, headers })).toBe(true);
    world.runFor(1_000);
    expect(lengths).toEqual([data.length]);
  },
);
