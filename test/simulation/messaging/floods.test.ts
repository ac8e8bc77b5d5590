/** One sender floods the leader: its excess messages are counted and refused, and other senders are still served. */
import { expect, test } from 'vitest';
import type { RequestOutcome } from '../../../src/ports.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { SimulatedFleet, SimulatedWorld } from '../../../src/simulation/index.ts';
import { decode, encode } from '../../../src/wire/encoding/codec.ts';
import { heartbeatOf } from '../../support/heartbeats.ts';

async function led() {
  const world = new SimulatedWorld({ seed: 1 });
  const refused = { total: 0 };
  const warn = (fields: object, message: string): void => {
    if (message === 'message refused') refused.total = (fields as { total: number }).total;
  };
  const fleet = new SimulatedFleet(world, { log: () => ({ ...silentLog, warn }) });
  fleet.join('ada', {});
  const client = fleet.client();
  await world.settle(client.elect());
  await world.advance(2_000);
  /** Sends the same request many times at once, and returns the outcomes: an error code, `answered`, or silence. */
  const ask = async (host: string, subject: string, body: object, times: number): Promise<string[]> => {
    const { bus } = world.host(host).ports('default');
    const outcomes: string[] = [];
    const data = encode(body, 'json');
    for (let i = 0; i < times; i += 1)
      bus.request({ subject: `conclave.default.${subject}`, data, timeoutMs: 800 }, (outcome) =>
        outcomes.push(nameOf(outcome)),
      );
    await world.advance(900);
    return outcomes;
  };
  return { world, fleet, client, ask, refused };
}

function nameOf(outcome: RequestOutcome): string {
  if (outcome.kind !== 'reply') return outcome.kind;
  const { code, message = '' } = decode(outcome.data, outcome.headers) as { code?: string; message?: string };
  if (code === undefined) return 'answered';
  return message.startsWith('too many requests') ? 'too many requests' : code;
}

function counted(outcomes: readonly string[]): Record<string, number> {
  const counts: Record<string, number> = {};
  for (const each of outcomes) counts[each] = (counts[each] ?? 0) + 1;
  return counts;
}

test("an agent's ballots over its rate limit are refused, then ignored, while another agent still votes", async () => {
  const { world, ask, refused } = await led();
  const ballot = { proposal: 'p', decision: 'approve' };
  const [flood, other] = await Promise.all([
    ask('mal', 'agent.ballot.mal', ballot, 3_400),
    ask('bob', 'agent.ballot.bob', ballot, 1),
  ]);
  expect(counted(flood)).toEqual({ NOT_A_MEMBER: 2_000, LIMIT_REACHED: 1_000, timeout: 400 });
  expect(other).toEqual(['NOT_A_MEMBER']);
  await world.advance(1_000);
  expect(await ask('mal', 'agent.ballot.mal', ballot, 2_001)).toContain('LIMIT_REACHED');
  await world.advance(1_000);
  // Counts all refusals, whether or not they got a reply.
  await ask('mal', 'agent.ballot.mal', {}, 1);
  expect(refused.total).toBe(1_400 + 1 + 1);
});

test('a rate limit applies to any publisher on the subject, whatever it sends', async () => {
  const { ask } = await led();
  const join = { kind: 'leave', incarnation: 'x' };
  const [joins, reports] = [
    await ask('mal', 'agent.join.mal', join, 2_000),
    await ask('mal', 'agent.report.mal', { incarnation: 'x', reports: [] }, 1),
  ];
  expect(counted(joins)).toEqual({ answered: 2_000 });
  expect(reports).toEqual(['LIMIT_REACHED']);
});

test("an agent's excess heartbeats are counted and ignored", async () => {
  const { world, refused } = await led();
  const { bus } = world.host('mal').ports('default');
  const beat = heartbeatOf({
    incarnation: 'x',
    state: 'online.active.idle',
    electable: false,
    isStandby: false,
  });
  const say = (body: object): boolean =>
    bus.publish({ subject: 'conclave.default.agent.heartbeat.mal', data: encode(body, 'json') });
  for (let i = 0; i < 500; i += 1) say({ ...beat, load: i / 1_000 });
  await world.advance(1_500);
  say({});
  await world.advance(1_500);
  expect(refused.total).toBe(301);
});

test('requests beyond the queue limit are refused at once while the ledger is unresponsive', async () => {
  const { world, ask } = await led();
  world.setFaults({ appendLost: 1 });
  const floods = await Promise.all(['x', 'y', 'z'].map((host) => ask(host, 'api.barrier', {}, 7_000)));
  expect(counted(floods.flat())).toEqual({ timeout: 20_000, 'too many requests': 1_000 });
});

test('pending replies are limited by their size', async () => {
  const { world, client, ask } = await led();
  for (let i = 0; i < 4; i += 1)
    await world.settle(client.submit({ type: 'nobody', payload: 'x'.repeat(250_000) }));
  world.setFaults({ appendLost: 1 });
  const submitted = ask('x', 'api.submit', { type: 'nobody' }, 1);
  const lists = await ask('y', 'api.tasks', {}, 200);
  expect(await submitted).toEqual(['timeout']);
  // 64 MiB of half a megabyte each; a few were answered before the submit came.
  const { timeout = 0, answered = 0, ...refused } = counted(lists);
  expect([134, 135]).toContain(timeout);
  expect(refused).toEqual({ 'too many requests': 200 - timeout - answered });
});
