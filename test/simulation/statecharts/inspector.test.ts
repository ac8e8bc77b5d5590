/** A fleet publishes its live statecharts only while they are watched. */
import { expect, test } from 'vitest';
import { SimulatedFleet, SimulatedWorld } from '../../../src/simulation/index.ts';
import { decode, encode } from '../../../src/wire/encoding/codec.ts';
import type { SnapshotMessage } from '../../../src/wire/views/protocol-charts.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';

const subjects = subjectsOf('default');

interface Seen extends SnapshotMessage {
  readonly from: string;
}

function play() {
  const world = new SimulatedWorld({ seed: 1 });
  const fleet = new SimulatedFleet(world);
  fleet.join('ada', { priority: 2 });
  fleet.join('bob', { priority: 1 });
  world.runUntil(
    () => fleet.leader()?.id === 'ada' && fleet.nodes.get('bob')?.worker.state === 'online.active.idle',
    {
      withinMs: 10_000,
    },
  );
  const { bus } = world.host('viewer').ports('default');
  const seen: Seen[] = [];
  bus.subscribe('conclave.default.inspect.*', ({ subject, data, headers }) => {
    const from = subject.split('.').at(-1) ?? '';
    seen.push({ from, ...(decode(data, headers) as SnapshotMessage) });
  });
  const watch = (request: object): void => {
    bus.publish({ subject: subjects.watch, data: encode(request, 'json') });
    world.runFor(50);
  };
  return { world, fleet, seen, watch };
}

test('publishes nothing without a watcher', () => {
  const { world, fleet, seen } = play();
  fleet.kill('ada');
  world.runUntil(() => fleet.leader()?.id === 'bob', { withinMs: 10_000 });
  expect(seen).toEqual([]);
});

test('a watcher gets the state of every chart, then each transition', () => {
  const { world, fleet, seen, watch } = play();
  watch({});
  const states = seen.map(({ from, chart, of, state, event }) => ({ from, chart, of, state, event }));
  expect(states).toContainEqual({
    from: 'ada',
    chart: 'coordinator',
    of: 'ada',
    state: 'term.leading',
    event: null,
  });
  expect(states).toContainEqual({
    from: 'ada',
    chart: 'member',
    of: 'bob',
    state: 'present.alive',
    event: null,
  });
  expect(states).toContainEqual({
    from: 'bob',
    chart: 'election',
    of: 'bob',
    state: 'follower',
    event: null,
  });
  fleet.kill('ada');
  world.runUntil(() => fleet.leader()?.id === 'bob', { withinMs: 5_000 });
  world.runFor(50);
  const steps = seen.filter(
    ({ from, chart, event }) => from === 'bob' && chart === 'election' && event !== null,
  );
  expect(steps.map(({ event }) => event)).toContain('vacancy');
  expect(steps.at(-1)).toMatchObject({ event: 'claim.won', state: 'leading' });
});

test('the agent chart keeps its released state and value, and adds its regions; heartbeats are not steps', () => {
  const { world, seen, watch } = play();
  watch({ agents: ['bob'] });
  world.runFor(5_000);
  expect(seen.filter(({ chart }) => chart === 'agent')).toMatchObject([
    {
      state: 'online.active.idle',
      value: { online: { active: 'idle' } },
      regions: ['heartbeat.beating.steady', 'voting.idle'],
    },
  ]);
});

test('only the named agents publish, and only until the watch expires', () => {
  const { world, fleet, seen, watch } = play();
  watch({ agents: ['bob'], forMs: 1_000 });
  expect(new Set(seen.map(({ from }) => from))).toEqual(new Set(['bob']));
  world.runFor(1_500);
  const before = seen.length;
  fleet.kill('ada');
  world.runUntil(() => fleet.leader()?.id === 'bob', { withinMs: 10_000 });
  expect(seen).toHaveLength(before);
});

test('a malformed watch request is counted and ignored', () => {
  const { seen, watch } = play();
  watch({ forMs: 'for ever' });
  watch({ agents: 'ada' });
  expect(seen).toEqual([]);
});
