/** Timers that fall due together hold up neither the leader nor a caller, and calls do not shut them out. */
import { expect, test } from 'vitest';
import { defineActor } from '../../../src/index.ts';
import { BATCH_TIMERS } from '../../../src/runtime/leader/watches/alarm.ts';
import { times } from '../support/request-fleet.ts';
import { SECOND, valueFleet } from '../support/value-fleet.ts';

const WORK_MS = 200;

/** One slot, and accounts whose reminders all fall due at one moment. It returns just after that. */
async function afterTheHour(accounts: number) {
  const ran = [];
  const work = (what) => (ran.push(what), stage.sleep(WORK_MS));
  const account = defineActor('account', {
    state: () => ({}),
    methods: {
      open: ({ reminders }, at) => reminders.set('mail', { delayMs: Math.round(at - stage.world.now) }),
      mail: ({ step }) => step('mail', () => work('mail')),
      pay: ({ step }) => step('pay', () => work('pay')),
    },
  });
  const stage = await valueFleet({ ids: ['ada'], slots: 1, machines: [account.handle()] });
  const of = (name) => stage.fleet.actor(account, String(name));
  const dueAt = stage.world.now + 10 * SECOND;
  await Promise.all(times(accounts).map((number) => of(number).call('open', dueAt)));
  await stage.pass(dueAt + 2 * WORK_MS - stage.world.now);
  return { ...stage, ran, of };
}

test.each([
  ['a new actor', 'newcomer'],
  ['an actor whose own reminder waits', 39],
])('a call to %s goes before the reminders of older actors', async (_, name) => {
  const { ran, of, pass } = await afterTheHour(40);
  const before = ran.length;
  await of(name).call('pay');
  expect(ran.indexOf('pay') - before).toBeLessThanOrEqual(3);
  await pass(15 * SECOND);
  expect(ran.filter((each) => each === 'mail')).toHaveLength(40);
});

test('behind calls to ever new actors, the reminders wait 10 s, and then get every eighth start', async () => {
  const { ran, of } = await afterTheHour(20);
  const before = ran.length;
  await Promise.all(
    times(3).map(async (caller) => {
      for (const number of times(30)) await of(`new-${caller}-${number}`).call('pay');
    }),
  );
  const mails = ran.slice(before).flatMap((each, place) => (each === 'mail' && place > 3 ? place : []));
  expect(mails[0] * WORK_MS).toBeGreaterThan(8 * SECOND);
  expect(mails.slice(1, 4).map((place, i) => place - mails[i])).toEqual([8, 8, 8]);
});

test('the leader decides timers that fall due together in batches', async () => {
  const { fleet, pass, entries, hostOf, join } = await valueFleet({ ids: ['ada'] });
  const count = 2 * BATCH_TIMERS - 100;
  for (const _ of times(count / 100))
    await fleet.submitMany(times(100).map(() => ({ type: 'unhandled', delayMs: 5 * SECOND })));
  hostOf('ada').crash();
  await pass(6 * SECOND);
  await join('ada');
  await pass(5 * SECOND);
  const due = entries.flatMap(({ at, events }) =>
    events.filter(({ type }) => type === 'task.due').map(() => at),
  );
  expect(Array.from(Map.groupBy(due, (at) => at).values(), ({ length }) => length)).toEqual([
    BATCH_TIMERS,
    count - BATCH_TIMERS,
  ]);
});
