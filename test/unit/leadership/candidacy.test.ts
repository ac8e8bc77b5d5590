/** Which agents may campaign, when and in what order, on a simulated clock with recorded heartbeats. */
import { expect, test } from 'vitest';
import {
  decideDeath,
  decideDrain,
  decideLeave,
  decideRemove,
} from '../../../src/domain/members/decide-members.ts';
import type { HandoverReason } from '../../../src/domain/base/events.ts';
import type { Member } from '../../../src/domain/base/state.ts';
import { Candidacy, HANDOVER_PATIENCE_MS } from '../../../src/runtime/election/candidacy.ts';
import { LedgerTime } from '../../../src/runtime/ledger/ledger-time.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { Rejections } from '../../../src/runtime/messaging/rejections.ts';
import { Roster } from '../../../src/runtime/heartbeats/roster.ts';
import { SimulatedWorld } from '../../../src/simulation/index.ts';
import { encode } from '../../../src/wire/encoding/codec.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { heartbeatOf } from '../../support/heartbeats.ts';
import { accept, agent, Harness, life } from '../support/harness.ts';

/** `b` in a fleet that `a` leads; its own priority is 5. */
function stage({ knowsTheTime = true } = {}) {
  const world = new SimulatedWorld({ seed: 1 });
  const { clock, bus } = world.host('b').ports('f');
  const subjects = subjectsOf('f');
  const rejections = new Rejections(clock, silentLog);
  const roster = new Roster({ clock, bus, subjects, rejections, presumedMs: () => 1_000 });
  roster.listen();
  const fleet = new Harness();
  fleet.lead('a');
  const ledgerTime = new LedgerTime(clock);
  if (knowsTheTime) ledgerTime.take();
  const candidacy = new Candidacy({
    clock,
    id: agent('b'),
    incarnation: life('b-1'),
    roster,
    ledgerTime,
    state: () => fleet.state,
    score: () => 6,
    lacksDirectory: () => false,
    directives: () => null,
  });
  const hear = (id: string, priority: number): void => {
    const subject = subjects.agent('heartbeat', agent(id));
    bus.publish({ subject, data: encode(heartbeatOf({ priority }), 'json') });
    world.runFor(10);
  };
  return { world, fleet, candidacy, hear };
}

test('a non-member or draining agent is a candidate only while there is no leader', () => {
  const { fleet, candidacy } = stage();
  expect([candidacy.mayCampaign(true), candidacy.mayCampaign(false)]).toEqual([false, true]);
  fleet.join('b');
  expect([candidacy.mayCampaign(true), candidacy.mayCampaign(false)]).toEqual([true, true]);
  accept(decideDrain(fleet, agent('b')));
  expect([candidacy.mayCampaign(true), candidacy.mayCampaign(false)]).toEqual([false, true]);
});

test('a removed process is never a candidate', () => {
  const { fleet, candidacy } = stage();
  fleet.join('b');
  accept(decideRemove(fleet, agent('b')));
  expect([candidacy.mayCampaign(true), candidacy.mayCampaign(false)]).toEqual([false, false]);
});

test('an agent that handed over to a better one lets the others go first', () => {
  const { fleet, candidacy } = stage();
  const worse = { id: agent('c'), score: 0 };
  fleet.join('b');
  fleet.lead('b');
  expect([candidacy.delayMs(), candidacy.yieldsTo(worse)]).toEqual([0, false]);
  fleet.emit({ type: 'term.handedOver', reason: 'cutOff' });
  expect([candidacy.delayMs(), candidacy.yieldsTo(worse)]).toEqual([HANDOVER_PATIENCE_MS, true]);
});

test('a new process of the agent that handed over is not delayed', () => {
  const { fleet, candidacy } = stage();
  fleet.join('b', {}, 'b-0');
  fleet.lead('b', 'start', 'b-0');
  fleet.emit({ type: 'term.handedOver', reason: 'leave' });
  accept(decideLeave(fleet, { id: agent('b'), incarnation: life('b-0') }));
  expect(candidacy.delayMs()).toBe(0);
});

test.each<[string, HandoverReason, (fleet: Harness) => unknown, boolean]>([
  ['the last agent has left in order', 'leave', () => undefined, true],
  ['another agent is there', 'leave', (fleet) => fleet.join('c'), false],
  ['another agent is taken for dead', 'leave', (fleet) => die(fleet, fleet.join('c')), false],
  ['the leader was cut off', 'cutOff', () => undefined, false],
])("when %s, an agent without the fleet's time campaigns at once: %s", (_, reason, others, isAtOnce) => {
  const { world, fleet, candidacy } = stage({ knowsTheTime: false });
  fleet.join('a');
  others(fleet);
  accept(decideLeave(fleet, { id: agent('a'), incarnation: life('a-1') }));
  expect(candidacy.mayCampaign(false)).toBe(false);
  fleet.emit({ type: 'term.handedOver', reason });
  expect(candidacy.mayCampaign(false)).toBe(isAtOnce);
  world.runFor(1_600);
  expect(candidacy.mayCampaign(false)).toBe(true);
});

function die(fleet: Harness, member: Member): void {
  decideDeath(fleet, member, 'was silent');
}

test('better candidates go first, one step apart', () => {
  const { candidacy, hear } = stage();
  const stepMs = 100;
  expect(candidacy.delayMs()).toBe(0);
  hear('c', 9);
  expect(candidacy.delayMs()).toBe(stepMs);
  hear('d', 7);
  expect(candidacy.delayMs()).toBe(2 * stepMs);
  hear('e', 1);
  expect(candidacy.delayMs()).toBe(2 * stepMs);
});

test('repeated claims on suspicion back off, up to 30 s', () => {
  const { world, candidacy } = stage();
  const distances: number[] = [];
  for (let i = 0; i < 10; i += 1) {
    candidacy.backOff('leader.gone');
    let waitedMs = 0;
    for (; !candidacy.mayCampaign(false) && waitedMs < 60_000; waitedMs += 50) world.runFor(50);
    distances.push(waitedMs);
  }
  expect(distances).toEqual([250, 500, 1_000, 2_000, 4_000, 8_000, 16_000, 30_000, 30_000, 30_000]);
  candidacy.backOff('trigger');
  expect(candidacy.mayCampaign(false)).toBe(true);
});
