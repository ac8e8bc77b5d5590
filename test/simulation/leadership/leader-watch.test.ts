/** What a standby concludes from its leader's replies, its silence and new entries. */
import { expect, test } from 'vitest';
import { defaultSettings } from '../../../src/domain/settings/settings.ts';
import { LeaderWatch } from '../../../src/runtime/election/leader-watch.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { Rejections } from '../../../src/runtime/messaging/rejections.ts';
import { SERVER_ID } from '../../../src/simulation/broker/broker.ts';
import { encode } from '../../../src/wire/encoding/codec.ts';
import type { InboxReply } from '../../../src/wire/messages/work.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { agent, Harness } from '../../unit/support/harness.ts';
import { portsOf, worldOf } from '../support/bus-fixture.ts';

const leads: InboxReply = { incarnation: 'a-1', isLeading: true, term: 2, sequence: 0 };

/** `a` leads, and its inbox gives `reply`: null for silence, undefined for no responders. `isWatched` adds a wildcard subscriber. */
function stage(reply: InboxReply | null | undefined, { isWatched = false, serverId = SERVER_ID } = {}) {
  const world = worldOf();
  if (isWatched) portsOf(world, 'watcher').bus.subscribe('>', () => undefined);
  const subjects = subjectsOf('f');
  const fleet = new Harness();
  fleet.lead('a');
  const { bus: inbox } = portsOf(world, 'a');
  if (reply !== undefined)
    inbox.subscribe(subjects.inbox(agent('a')), (message) => {
      if (reply !== null)
        message.respond(encode(reply, 'msgpack'), { 'Content-Type': 'application/msgpack' });
    });
  world.runFor(10);
  const { clock, bus } = portsOf(world, 'b');
  const heard: string[] = [];
  const watch = new LeaderWatch({
    clock,
    bus,
    subjects,
    settings: defaultSettings,
    rejections: new Rejections(clock, silentLog),
    serverOf: () => serverId,
    state: () => fleet.state,
    lastEntryAt: () => 0,
    isWatching: () => true,
    isSelf: () => false,
    onVacancy: (cause) => heard.push(cause),
    onAlive: () => heard.push('alive'),
    onBehind: () => undefined,
  });
  world.runFor(200);
  watch.start();
  return { world, watch, heard };
}

test("a leader that answers as the ledger's leader is alive", () => {
  const { world, heard } = stage(leads);
  world.runFor(2_000);
  expect(new Set(heard)).toEqual(new Set(['alive']));
});

test('a leader that says it has stepped down is missed at once', () => {
  const { world, heard } = stage({ ...leads, isLeading: false });
  world.runFor(50);
  expect(heard).toEqual(['leader.resigned']);
});

test('a leader whose inbox another process answers is gone', () => {
  const { world, heard } = stage({ ...leads, incarnation: 'a-2' });
  world.runFor(50);
  expect(heard).toEqual(['leader.gone']);
});

test('a leader whose inbox has no subscriber is gone', () => {
  const { world, heard } = stage(undefined);
  world.runFor(50);
  expect(heard).toEqual(['leader.gone']);
});

test('a leader whose inbox has no subscriber is soon gone, even with a wildcard subscriber', () => {
  const { world, heard } = stage(undefined, { isWatched: true });
  world.runFor(200);
  expect(heard).toEqual(['leader.gone']);
});

test.each([
  ['a connected but silent leader', null, SERVER_ID],
  ['a leader whose server does not answer', undefined, 'another'],
])('%s is missed only after the timeout when there is a wildcard subscriber', (_, reply, serverId) => {
  const { world, heard } = stage(reply, { isWatched: true, serverId });
  world.runFor(defaultSettings.leaderSilenceMs - 250);
  expect(heard).toEqual([]);
  world.runFor(1_000);
  expect(new Set(heard)).toEqual(new Set(['leader.silent']));
});

test('a silent leader is missed after the timeout, and not before', () => {
  const { world, heard } = stage(null);
  world.runFor(defaultSettings.leaderSilenceMs - 250);
  expect(heard).toEqual([]);
  world.runFor(1_000);
  expect(new Set(heard)).toEqual(new Set(['leader.silent']));
});

test('a wall-clock jump does not count as silence', () => {
  const { world, heard } = stage(null);
  world.runFor(500);
  world.host('b').skewWall(3_600_000);
  world.runFor(300);
  expect(heard).toEqual([]);
});

test('an entry right after a suspicion does not clear it, but a later one does', () => {
  const { world, watch, heard } = stage(undefined);
  world.runFor(50);
  watch.entered();
  expect(new Set(heard)).toEqual(new Set(['leader.gone']));
  world.runFor(100);
  watch.entered();
  expect(heard.at(-1)).toBe('alive');
});
