/** Grace periods: silence that is not the agent's fault must not count against it. */
import { expect, test } from 'vitest';
import { memberMachine } from '../../../actors/member.ts';
import { decideLeave } from '../../../src/domain/members/decide-members.ts';
import { Inspector } from '../../../src/runtime/messaging/inspector.ts';
import { Liveness } from '../../../src/runtime/leader/watches/liveness.ts';
import { heartbeatOf } from '../../support/heartbeats.ts';
import { agent, Harness, life } from '../../unit/support/harness.ts';
import { portsOf, worldOf } from '../support/bus-fixture.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { Rejections } from '../../../src/runtime/messaging/rejections.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';

/** Remembers whose charts it was shown. */
class Gallery extends Inspector {
  readonly charts: (string | undefined)[] = [];

  override show(...shown: Parameters<Inspector['show']>): ReturnType<Inspector['show']> {
    this.charts.push(shown[2]);
    return super.show(...shown);
  }
}

/** `w` is silent from the start, with a timeout of 5 s. `left` is the number of other agents that have left. */
function stage(left = 0) {
  const world = worldOf();
  const host = world.host('leader');
  const { clock, bus } = portsOf(world, 'leader');
  const fleet = new Harness();
  for (const id of ['leader', 'w']) fleet.join(id);
  for (let i = 0; i < left; i += 1) {
    const { id, incarnation } = fleet.join(`n${i}`);
    decideLeave(fleet, { id, incarnation });
  }
  const dead: string[] = [];
  const ears = { work: true };
  const subjects = subjectsOf('f');
  const none = (): void => undefined;
  const gallery = new Gallery({
    clock,
    bus,
    subjects,
    id: agent('leader'),
    incarnation: life('leader-1'),
    log: silentLog,
    rejections: new Rejections(clock, silentLog),
  });
  const liveness = new Liveness({
    clock,
    state: fleet.state,
    settings: fleet.settings,
    intervalMs: () => fleet.settings.heartbeatIntervalMs,
    announced: () => null,
    maxSilenceMs: () => 0,
    self: agent('leader'),
    reconnectedMs: Infinity,
    machine: memberMachine,
    inspector: gallery,
    isAfterCutOff: false,
    isReceiving: () => ears.work,
    probe: none,
    onDead: ({ id }) => dead.push(id),
    onUnresponsive: none,
    onChanged: none,
    onCutOff: none,
  });
  return { world, host, dead, ears, liveness, gallery, fleet };
}

test('a new leader gives every agent a full timeout', () => {
  const { world, dead } = stage();
  world.runFor(4_500);
  expect(dead).toEqual([]);
  world.runFor(1_000);
  expect(dead).toEqual(['w']);
});

test('a leader that was frozen gives every agent a full timeout', () => {
  const { world, host, dead } = stage();
  world.runFor(1_000);
  host.pause();
  world.runFor(10_000);
  host.resume();
  world.runFor(4_500);
  expect(dead).toEqual([]);
  world.runFor(1_000);
  expect(dead).toEqual(['w']);
});

test('a leader that was cut off gives every agent a full timeout', () => {
  const { world, dead, ears } = stage();
  ears.work = false;
  world.runFor(10_000);
  ears.work = true;
  world.runFor(4_500);
  expect(dead).toEqual([]);
  world.runFor(1_000);
  expect(dead).toEqual(['w']);
});

test('after a broker outage, agents get time to reconnect before their timeout starts', () => {
  const { world, dead, liveness } = stage(300);
  liveness.reconnected();
  world.runFor(7_500);
  expect(dead).toEqual([]);
  world.runFor(1_000);
  expect(dead).toContain('w');
});

test('the grace period lasts while agents keep reconnecting', () => {
  const { world, dead, liveness, fleet } = stage();
  const back = Array.from({ length: 10 }, (_, i) => fleet.join(`n${i}`));
  for (const { id, incarnation, profile } of back)
    liveness.observe({ type: 'member.joined', id, incarnation, profile });
  liveness.reconnected();
  for (const { id, incarnation } of back) {
    liveness.heard({ ...heartbeatOf({ incarnation, intervalMs: 60_000 }), id, heardAt: 0 });
    world.runFor(900);
  }
  world.runFor(4_500);
  expect(dead).toEqual([]);
  world.runFor(1_000);
  expect(new Set(dead)).toEqual(new Set(['w']));
});

test("a new leader creates a member's chart only when the member is late, to avoid stalling at takeover", () => {
  const { world, liveness, gallery } = stage(300);
  expect(gallery.charts).toEqual([]);
  world.runFor(2_000);
  liveness.answered(agent('leader'));
  world.runFor(1_500);
  expect(gallery.charts).toEqual(['w']);
});

test('a newly joined agent is not declared dead before it has subscribed to its inbox', () => {
  const { world, dead, liveness, fleet } = stage();
  const { id, incarnation, profile } = fleet.join('new');
  liveness.observe({ type: 'member.joined', id, incarnation, profile });
  liveness.unreachable(id);
  world.runFor(2_500);
  expect(dead).toEqual([]);
  expect(liveness.stateOf(id)).toBe('alive');
  liveness.heard({ ...heartbeatOf({ incarnation }), id, heardAt: 0 });
  liveness.unreachable(id);
  expect(liveness.stateOf(id)).toBe('suspect');
});
