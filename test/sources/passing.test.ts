/** A failed or diverged recipient blocks no other, and loses neither messages nor their order. */
import { expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import { PASSED_RECIPIENTS_MAX } from '../../src/domain/base/source.ts';
import { refusalOfRouted } from '../../src/domain/sources/commits.ts';
import { withoutPassed } from '../../src/domain/sources/passed-recipients.ts';
import { defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { range, sourceSite } from './support/source-site.ts';

/** About 175 such messages fill a mailbox and its backlog. */
const padding = 'x'.repeat(30_000);
const FULL = 190;
const settings = { payloadBytesMax: 32_000, entryBytesMax: 50_000 };

/** The meter `bad` has failed at its first message, and more have been published than it can take. */
async function withFailedMeter({ silenceMs, reminderMs } = {}) {
  const bug = { isThere: true };
  const add = assign(({ context, event }) => {
    if (event.n === 1 && bug.isThere) throw new Error('a bug');
    return { got: [...context.got, event.n] };
  });
  const noting = (text) => ({ actions: assign({ got: ({ context }) => [...context.got, text] }) });
  const meter = defineMachine(
    'meter',
    createMachine({
      context: { got: [] },
      initial: 'listening',
      on: { add: { target: '.listening', actions: add }, remind: noting('reminder') },
      states: { listening: silenceMs === undefined ? {} : { after: { [silenceMs]: noting('silence') } } },
    }),
  );
  const route = ({ subject, json }) =>
    subject.split('+').map((name) => ({
      to: { type: meter, name, orStart: {} },
      message: { type: 'add', n: json(), padding: json() <= FULL ? padding : '' },
    }));
  const site = await sourceSite({ tasks: [meter.handle()], settings });
  const reader = await site.reader({ route });
  if (reminderMs !== undefined)
    await site.fleet.named(meter, 'bad').send({ type: 'remind' }, { orStart: {}, delayMs: reminderMs });
  site.publish(range(1, FULL), 'bad');
  site.publish([1_000], 'good');
  await site.reaches(FULL + 1);
  const { id } = site.ofType('meter')[0].spec;
  return {
    ...site,
    id,
    route,
    agent: reader,
    join: site.reader,
    got: async (name) => (await site.fleet.named(meter, name).snapshot()).context.got,
    view: async () => (await site.fleet.status()).sources[0],
    repair: async () => {
      bug.isThere = false;
      await site.fleet.retry(id);
    },
    restored: async () => {
      await site.until(() => site.source().passed === undefined);
      await site.pass(2_000);
    },
  };
}

test('a failed recipient is passed, and gets each message once and in order after its retry', async () => {
  const site = await withFailedMeter();
  await site.pass(1_000);
  expect(await site.got('good')).toEqual([1_000]);
  const [passed] = (await site.view()).passed;
  expect(passed).toEqual({
    recipient: 'meter bad',
    first: FULL + 1 - passed.count,
    last: FULL,
    count: passed.count,
  });
  expect((await site.fleet.explain(site.id)).text).toContain(
    `\`readings\` has passed ${passed.count} messages`,
  );
  await site.agent.leave();
  await site.join({ route: site.route }, { id: 'next' });
  // These arrive before, during and after the second reading.
  for (const n of range(FULL + 1, FULL + 300))
    site.world.after(5 * (n - FULL), () => site.publish([n], 'bad'));
  await site.repair();
  await site.restored();
  expect([await site.got('bad'), await site.got('good')]).toEqual([range(1, FULL + 300), [1_000]]);
  expect([(await site.view()).lost, site.report().problems]).toEqual([undefined, []]);
});

test('a message that also has an item for another recipient stalls the source until the first has caught up', async () => {
  const site = await withFailedMeter();
  site.publish([1_001], 'bad+good');
  await site.pass(20_000);
  expect(await site.view()).toMatchObject({ state: 'waiting', position: FULL + 1, heldBy: site.id });
  // It also waits for a passed recipient that has room.
  const passed = [{ ...site.source().passed[0], key: 'meter good' }];
  const state = { ...site.state, sources: new Map([['readings', { ...site.source(), passed }]]) };
  const sends = [{ to: { type: 'meter', name: 'good' }, start: null }];
  expect(refusalOfRouted({ state }, 'readings', { source: {} }, sends, true)?.problem.code).toBe(
    'LIMIT_REACHED',
  );
  await site.repair();
  await site.reaches(FULL + 2);
  await site.pass(2_000);
  expect([await site.got('bad'), await site.got('good')]).toEqual([
    [...range(1, FULL), 1_001],
    [1_000, 1_001],
  ]);
});

test('passed messages that the stream drops are reported on their recipient, and the source reads on', async () => {
  const site = await withFailedMeter();
  const [{ first }] = (await site.view()).passed;
  site.stream('DEVICES').trim(first + 2);
  await site.pass(5_000);
  expect((await site.fleet.explain(site.id)).text).toContain(`dropped those before sequence ${first + 3}`);
  await site.repair();
  await site.restored();
  expect(await site.got('bad')).toEqual([...range(1, first - 1), ...range(first + 3, FULL)]);
  expect(await site.view()).toMatchObject({ state: 'reading', lost: [{ recipient: 'meter bad', count: 3 }] });
  expect((await site.fleet.explain(site.id)).text).toContain('It has lost 3 messages that source `readings`');
});

test('the timers of a passed recipient wait for its messages', async () => {
  const site = await withFailedMeter({ silenceMs: 20_000, reminderMs: 15_000 });
  for (const n of [1, 2, 3]) {
    await site.pass(10_000);
    site.publish([FULL + n], 'bad');
  }
  await site.pass(25_000);
  await site.agent.leave();
  await site.repair();
  await site.pass(2_000);
  await site.join({ route: site.route }, { id: 'next' });
  await site.restored();
  expect(await site.got('bad')).toEqual([...range(1, FULL + 1), 'reminder', FULL + 2, FULL + 3, 'silence']);
});

test('a seek keeps the passed messages before its position, and reads the others once', async () => {
  const site = await withFailedMeter();
  await site.fleet.seekSource('readings', FULL - 2);
  await site.pass(5_000);
  await site.repair();
  await site.restored();
  expect(await site.got('bad')).toEqual(range(1, FULL));
});

test('a source passes no more than the stated number of recipients, and writes nothing for their timers', async () => {
  const site = await withFailedMeter({ reminderMs: 10_000 });
  await site.pass(12_000);
  const { length } = site.entries;
  await site.pass(5_000);
  expect(site.entries).toHaveLength(length);
  const send = { to: { type: 'meter', name: 'bad' }, routed: { source: 'readings', sequence: 999, at: 0 } };
  const deliveredBeside = (count) => {
    const passed = range(1, count).map((n) => ({ ...site.source().passed[0], key: `other ${n}` }));
    return withoutPassed(site.state, { ...site.source(), passed }, [send], new Set()).sends;
  };
  expect([PASSED_RECIPIENTS_MAX - 1, PASSED_RECIPIENTS_MAX].map(deliveredBeside)).toEqual([[], [send]]);
});

test('a diverged recipient is passed until code that follows it is back', async () => {
  const [log, got] = [defineWorkflow('log'), []];
  const handlerWith = (first) =>
    log.handle(async (_, { step, receive }) => {
      await step(first, () => null);
      for (const n of range(1, FULL)) got[n - 1] = (await receive(`entry ${n}`))[0];
    });
  const site = await sourceSite({ settings });
  const deploy = (id, first) => site.join(id, { electable: false, tasks: [handlerWith(first)] });
  const old = await deploy('old', 'open');
  const run = await site.fleet.submit(log, null, { name: 'l' });
  await site.pass(1_000);
  await old.leave();
  const wrong = await deploy('wrong', 'renamed');
  await site.reader({ route: ({ json }) => ({ to: { type: log, name: 'l' }, message: [json(), padding] }) });
  site.publish(range(1, FULL));
  await site.reaches(FULL);
  expect(site.source().passed).toMatchObject([{ key: 'log l', last: FULL }]);
  await wrong.leave();
  await deploy('right', 'open');
  await site.until(async () => (await run.status()) === 'completed');
  expect(got).toEqual(range(1, FULL));
});
