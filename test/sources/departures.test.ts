/** A source whose wider version goes away: what ends its wait, and what its status keeps of a fallback. */
import { once } from 'node:events';
import { expect, test } from 'vitest';
import { defineTask } from '../../src/index.ts';
import { readings, sourceSite } from './support/source-site.ts';

const narrow = { subjects: ['dev.a'] };
const wide = { version: 2, subjects: ['dev.*'] };

/** Version 2 has taken over on the agent `canary`, and has read sequence 2. */
async function takenOver(settings = {}, ofOld = {}) {
  const site = await sourceSite({ settings });
  site.publish([1]);
  const old = await site.reader(narrow, ofOld);
  await site.reaches(1);
  const canary = await site.reader(wide, { id: 'canary' });
  site.publish([2], 'dev.b');
  await site.reaches(2);
  const shown = async () => (await site.fleet.status()).sources[0];
  /** Publishes one message that only version 2 reads, and one that both read. */
  const trade = (value) => [site.publish([value], 'dev.b'), site.publish([value])];
  return { ...site, old, canary, shown, trade };
}

test.each([
  ['leaves', ({ canary }) => canary.leave(), 'canary'],
  ['crashes', ({ hostOf }) => hostOf('canary').crash(), 'canary'],
  ['is drained', ({ fleet }) => fleet.drain('canary'), 'successor'],
])('nothing is missed if the wider version %s and returns', async (_, stop, id) => {
  const site = await takenOver();
  await stop(site);
  site.trade(3);
  await site.pass(300_000);
  expect(site.source().position).toBe(2);
  await site.reader(wide, { id });
  await site.reaches(4);
  expect([await site.got('dev.a'), await site.got('dev.b')]).toEqual([
    [1, 3],
    [2, 3],
  ]);
  const { state, agent, missed, warnings } = await site.shown();
  expect([state, agent, missed, warnings]).toEqual(['reading', id, undefined, undefined]);
});

test('the former version reads at once up to the first message of an added subject', async () => {
  const site = await takenOver();
  await site.canary.leave();
  site.publish([3, 4]);
  await site.pass(2_000);
  expect([await site.got(), (await site.shown()).state]).toEqual([[1, 3, 4], 'reading']);
  site.publish([5]);
  site.publish([5], 'other');
  site.trade(6);
  await site.pass(10_000);
  expect([await site.got(), site.source().position]).toEqual([[1, 3, 4, 5], 6]);
  await site.reader(wide, { id: 'canary' });
  expect([await site.got(), await site.got('dev.b'), (await site.shown()).missed]).toEqual([
    [1, 3, 4, 5, 6],
    [2, 6],
    undefined,
  ]);
});

test('nothing counts as missed until a message of an added subject comes, even after the wait', async () => {
  const site = await takenOver();
  await site.canary.leave();
  await site.pass(5_000);
  await site.fleet.retire('source:readings');
  site.publish([3]);
  expect([await site.got(), (await site.shown()).missed]).toEqual([[1, 3], undefined]);
  site.trade(4);
  expect([await site.got(), (await site.shown()).missed]).toEqual([
    [1, 3, 4],
    [{ version: 2, first: 4, last: 5 }],
  ]);
});

test('the end of the wait needs no free slot', async () => {
  const busy = defineTask('busy').handle((_, { signal }) => once(signal, 'abort').then(() => null));
  const site = await takenOver({}, { slots: 1, tasks: [readings(narrow).handle(), busy] });
  await site.canary.leave();
  site.trade(3);
  await site.pass(5_000);
  const { id } = await site.fleet.submit({ type: 'busy' });
  await site.fleet.retire('source:readings');
  await site.pass(5_000);
  expect([(await site.fleet.task(id)).status, await site.got()]).toEqual(['running', [1, 3]]);
});

/** Makes the stream a copy of itself that ends at this sequence. */
function restore(site, last) {
  const stream = site.stream('DEVICES');
  stream.messages.splice(last);
  Object.assign(stream, { last, created: '2031-01-01T00:00:00.000000000Z' });
}

test('a copy of the stream is recognised although the source has once passed an added subject', async () => {
  const site = await sourceSite();
  await site.reader(narrow);
  site.publish([1]);
  site.publish([2], 'dev.b');
  await site.reaches(2);
  const canary = await site.reader(wide, { id: 'canary' });
  await site.pass(3_000);
  await canary.leave();
  await site.pass(3_000);
  restore(site, 2);
  await site.pass(10_000);
  site.publish([3]);
  await site.reaches(3);
  expect(await site.got()).toEqual([1, 3]);
});

test('a copy may have another message where the source has waited', async () => {
  const site = await takenOver();
  await site.canary.leave();
  site.publish([3]);
  site.publish([4], 'dev.b');
  await site.pass(5_000);
  restore(site, 3);
  await site.pass(5_000);
  site.publish([4, 5]);
  await site.reaches(5);
  expect(await site.got()).toEqual([1, 3, 4, 5]);
});

test('a paused source skips nothing when the wait ends', async () => {
  const site = await takenOver();
  await site.canary.leave();
  site.trade(3);
  await site.pass(5_000);
  await site.fleet.pause('type:readings');
  await site.fleet.retire('source:readings');
  await site.pass(10_000);
  await site.reader(wide, { id: 'canary' });
  await site.fleet.resume('type:readings');
  await site.reaches(4);
  expect(await site.got('dev.b')).toEqual([2, 3]);
});

test('the status and explain tell of the wait, and the fleet is degraded', async () => {
  const site = await takenOver();
  await site.canary.leave();
  site.trade(3);
  await site.pass(60_000);
  const { health, sources } = await site.fleet.status();
  expect(health).toBe('degraded');
  expect(sources).toMatchObject([
    {
      state: 'waiting',
      awaitedVersion: 2,
      lag: 2,
      remedy: expect.stringContaining('conclave retire source:readings'),
    },
  ]);
  expect((await site.fleet.explain(sources[0].task)).text).toMatch(/version 2 .* agent canary/);
});

test('once the wider version is retired the former one reads, and the status keeps what was missed', async () => {
  const site = await takenOver();
  await site.canary.leave();
  site.trade(3);
  await site.pass(10_000);
  expect(site.source().position).toBe(2);
  await site.fleet.retire('source:readings');
  await site.pass(3_000);
  expect(site.source().position).toBe(4);
  expect((await site.shown()).warnings).toMatchObject([
    { text: expect.stringContaining('after sequence 2') },
    { text: expect.stringContaining('from sequence 3 on') },
  ]);
  site.trade(4);
  await site.reaches(6);
  await site.reader(wide, { id: 'second' });
  site.trade(5);
  await site.reaches(8);
  await site.fleet.retire('second');
  site.trade(6);
  await site.reaches(10);
  await site.reader(wide, { id: 'third' });
  await site.agentOf('ada').leave();
  await site.join('bob');
  expect(await site.got('dev.b')).toEqual([2, 5]);
  const { missed, task } = await site.shown();
  expect(missed).toEqual([
    { version: 2, first: 3, last: 6 },
    { version: 2, first: 9, last: 10 },
  ]);
  expect((await site.fleet.explain(task)).text).toContain('version 2 has missed sequences 3 to 6');

  await site.fleet.seekSource('readings', 5);
  await site.pass(2_000);
  expect((await site.shown()).missed).toEqual([{ version: 2, first: 3, last: 4 }]);
  await site.fleet.seekSource('readings', 'first');
  await site.pass(2_000);
  expect((await site.shown()).missed).toBeUndefined();
});

const afterLeave = (act) => async (site) => {
  await site.canary.leave();
  await site.pass(10_000);
  await act(site);
};

const left = { text: expect.stringContaining('version 2 have left') };
/** Only an attempt that began during a wait looks for the added subjects. */
const skips = { text: expect.stringContaining('from sequence 3 on') };

test.each([
  ['is retired', ({ fleet }) => fleet.retire('canary'), [left]],
  ['is removed', ({ fleet }) => fleet.remove('canary'), [left]],
  ['is removed during the wait', afterLeave(({ fleet }) => fleet.remove('canary')), [left, skips]],
  ['is retired after it has left', afterLeave(({ fleet }) => fleet.retire('canary')), [left, skips]],
  [
    'is retired while it drains',
    async ({ fleet, pass }) => {
      await fleet.drain('canary');
      await pass(10_000);
      await fleet.retire('canary');
    },
    [left, skips],
  ],
  [
    'is retired soon after it has replaced another',
    afterLeave(async ({ fleet, pass, reader }) => {
      await reader(wide, { id: 'second' });
      await pass(2_000);
      await fleet.retire('second');
    }),
    [left],
  ],
])('the former version reads at once if the agent %s', async (_, act, warnings) => {
  const site = await takenOver();
  await act(site);
  site.trade(3);
  await site.pass(3_000);
  expect(await site.shown()).toMatchObject({
    state: 'reading',
    missed: [{ version: 2, first: 3, last: 4 }],
    warnings,
  });
});

test.each([
  [
    'a change of the leader',
    ({ agentOf, join }) =>
      agentOf('ada')
        .leave()
        .then(() => join('bob')),
  ],
  ['a restart of the former version', ({ old, reader }) => old.leave().then(() => reader(narrow))],
  ['a return of its agent with the former version', ({ reader }) => reader(narrow, { id: 'canary' })],
  ['a seek', ({ fleet }) => fleet.seekSource('readings', 3)],
  ['a leader that forgets the agent', ({ state }) => expect(state.members.has('canary')).toBe(false), 30_000],
])('%s does not end the wait, and the remedy does', async (_, act, forgetMembersMs) => {
  const site = await takenOver({ forgetMembersMs });
  await site.canary.leave();
  site.trade(3);
  await site.pass(40_000);
  await act(site);
  await site.pass(100_000);
  expect(await site.got()).toEqual([1]);
  await site.fleet.retire('source:readings');
  await site.pass(3_000);
  expect([await site.got(), (await site.fleet.status()).health]).toEqual([[1, 3], 'healthy']);
});

test('an unknown source cannot be retired', async () => {
  const { fleet } = await sourceSite();
  await expect(fleet.retire('source:readings')).rejects.toMatchObject({ code: 'NOT_FOUND' });
});

test('an agent that could not join for lack of a leader is still awaited', async () => {
  const site = await takenOver();
  await site.canary.leave();
  await site.agentOf('ada').leave();
  site.trade(3);
  await site.pass(150_000);
  await site.join('bob');
  await site.pass(5_000);
  await site.reader(wide, { id: 'canary' });
  expect(await site.got('dev.b')).toEqual([2, 3]);
});

test('a higher version that does not take over ends the wait too', async () => {
  const site = await takenOver();
  await site.canary.leave();
  site.trade(3);
  await site.pass(10_000);
  await site.reader({ ...narrow, version: 3 }, { id: 'corrected' });
  await site.pass(2_000);
  expect(await site.got()).toEqual([1, 3]);
});

test('the wait for the widest version outlasts the departure of one in between', async () => {
  const site = await takenOver();
  const widest = { version: 3, subjects: ['>'] };
  const third = await site.reader(widest, { id: 'third' });
  await site.pass(2_000);
  await third.leave();
  site.publish([3], 'other');
  site.trade(3);
  await site.pass(10_000);
  await site.fleet.retire('canary');
  await site.pass(10_000);
  await site.reader(widest, { id: 'third' });
  expect([await site.got('other'), await site.got('dev.b')]).toEqual([[3], [2, 3]]);
});
