/** Which agents' heartbeats are remembered. */
import { expect, it, vi } from 'vitest';
import type { AgentId } from '../../../src/domain/base/ids.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { Rejections } from '../../../src/runtime/messaging/rejections.ts';
import { Roster } from '../../../src/runtime/heartbeats/roster.ts';
import { SimulatedWorld } from '../../../src/simulation/index.ts';
import { encode } from '../../../src/wire/encoding/codec.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { heartbeatOf } from '../../support/heartbeats.ts';

const subjects = subjectsOf('default');

it('silent agents are evicted for new ones, and agents with heartbeats stay', async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const { bus } = world.host('agents').ports('default');
  const { clock, bus: ear } = world.host('a').ports('default');
  const rejections = new Rejections(clock, silentLog);
  const roster = new Roster({ clock, bus: ear, subjects, rejections, presumedMs: () => 1_000 });
  roster.listen();
  const say = async (id: string): Promise<void> => {
    bus.publish({ subject: subjects.agent('heartbeat', id as AgentId), data: encode(heartbeatOf(), 'json') });
    await world.advance(1);
  };
  const isHeard = (id: string): boolean => roster.get(id as AgentId) !== undefined;
  await world.advance(1_000);
  for (let i = 0; i < 20_000; i += 1) await say(`old_${i}`);
  await world.advance(1_000);
  await say('old_0');
  await say('new');
  await world.advance(100);
  expect(['old_0', 'old_1', 'old_19999', 'new'].filter(isHeard)).toEqual(['old_0', 'old_19999', 'new']);
});

it('ignores an out-of-order heartbeat of the same process', async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const { bus } = world.host('agents').ports('default');
  const { clock, bus: ear } = world.host('a').ports('default');
  const rejections = new Rejections(clock, silentLog);
  const roster = new Roster({ clock, bus: ear, subjects, rejections, presumedMs: () => 1_000 });
  roster.listen();
  const id = 'ada' as AgentId;
  const heard: unknown[] = [];
  roster.onHeartbeat(({ incarnation, number, health }) => heard.push([incarnation, number, health]));
  const say = (change: object): void => {
    const data = encode({ ...heartbeatOf(), ...change }, 'json');
    bus.publish({ subject: subjects.agent('heartbeat', id), data });
  };
  say({ number: 1, health: 0.1 });
  say({ number: 3, health: 0.3 });
  say({ number: 2, health: 0.2 });
  say({ number: 3, health: 0.3 });
  say({ number: 1, incarnation: 'another' });
  await world.advance(100);
  expect(heard).toEqual([
    ['i', 1, 0.1],
    ['i', 3, 0.3],
    ['another', 1, 1],
  ]);
  expect(roster.get(id)?.incarnation).toBe('another');
});

it('counts listening time only from the last reconnect', async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const { clock, bus } = world.host('a').ports('default');
  const rejections = new Rejections(clock, silentLog);
  const roster = new Roster({ clock, bus, subjects, rejections, presumedMs: () => 1_000 });
  expect(roster.listeningMs).toBe(0);
  roster.listen();
  await world.advance(5_000);
  expect([roster.listeningMs, roster.reconnectedMs]).toEqual([5_000, Infinity]);
  world.broker.restart(1_000);
  await world.advance(5_000);
  expect(roster.listeningMs).toBeLessThan(4_000);
  expect(roster.reconnectedMs).toBe(roster.listeningMs);
});

it('computes the longest heartbeat interval once for all callers', async () => {
  const world = new SimulatedWorld({ seed: 1 });
  const { clock, bus } = world.host('a').ports('default');
  const rejections = new Rejections(clock, silentLog);
  const roster = new Roster({ clock, bus, subjects, rejections, presumedMs: () => 1_000 });
  roster.listen();
  const say = async (id: string, intervalMs: number): Promise<void> => {
    const data = encode({ ...heartbeatOf(), intervalMs }, 'json');
    bus.publish({ subject: subjects.agent('heartbeat', id as AgentId), data });
    await world.advance(10);
  };
  expect(roster.intervalMs).toBe(1_000);
  await say('ada', 5_000);
  await say('bo', 3_000);
  const looks = vi.spyOn(Map.prototype, 'values');
  const asked = Array.from({ length: 100 }, () => roster.intervalMs);
  expect({ asked: new Set(asked), looks: looks.mock.calls.length }).toEqual({
    asked: new Set([5_000]),
    looks: 1,
  });
  looks.mockRestore();
  await say('ada', 2_000);
  expect(roster.intervalMs).toBe(3_000);
  roster.forget('bo' as AgentId);
  expect(roster.intervalMs).toBe(2_000);
});

it("ignores a duplicate heartbeat also after a late one of the agent's earlier process", () => {
  const world = new SimulatedWorld({ seed: 1 });
  const { clock, bus } = world.host('b').ports('default');
  const rejections = new Rejections(clock, silentLog);
  const roster = new Roster({ clock, bus, subjects, rejections, presumedMs: () => 1_000 });
  const heard = [];
  roster.onHeartbeat(({ incarnation, number }) => heard.push(`${incarnation} ${number}`));
  roster.listen();
  for (const each of ['new 1', 'new 2', 'old 8', 'old 9', 'new 1', 'new 2', 'new 3', 'old 9']) {
    const [incarnation, number] = each.split(' ');
    const data = encode(heartbeatOf({ incarnation, number: Number(number) }), 'json');
    bus.publish({ subject: subjects.agent('heartbeat', 'a'), data });
    world.runFor(100);
  }
  expect(heard).toEqual(['new 1', 'new 2', 'old 8', 'old 9', 'new 3']);
});
