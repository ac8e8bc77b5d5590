/** The keys that callers choose for submits and proposals last three days. */
import { describe, expect, test } from 'vitest';
import { violations } from '../../src/domain/checks/invariants.ts';
import { snapshotOf, restore } from '../../src/domain/fleet/snapshot.ts';
import { defineTask, DoNotRetry } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { REPEAT_HEADER, GENERATED_KEY_HEADER } from '../../src/wire/messages/headers.ts';
import { DAY, HOUR, MINUTE } from '../simulation/support/workflow-stage.ts';
import { archiveFleet, eager } from './support/fleet.ts';

async function payouts(settings = {}) {
  const late = [];
  const log = { ...silentLog, warn: ({ cause, type }) => cause === 'late_repeat' && late.push(type) };
  const pay = defineTask('pay').handle(({ payload, attempt }) => {
    if (payload === 'fails' && attempt === 1) throw new DoNotRetry('no');
  });
  const staged = await archiveFleet({ mode: settings, machines: [pay], log, skipsIdleTime: true });
  // A schedule lets the simulation skip idle time.
  await staged.fleet.schedule('yearly', { everyMs: 360 * DAY, task: { type: 'none' } });
  const submit = async (idempotencyKey, more = {}) =>
    (await staged.fleet.submit({ type: 'pay', idempotencyKey, ...more })).id;
  return { ...staged, submit, late };
}

describe.each([
  ['in memory', {}],
  ['in the archive', eager],
])('%s', (_, mode) => {
  test('the keys of a task, a batch and a proposal last three days after the end, and a late repeat is logged once', async () => {
    const { ask, submit, pass, late, state } = await payouts(mode);
    const all = async () => [
      await submit('task', { delayMs: DAY }),
      (await ask('api.submit', { tasks: [{ type: 'pay', delayMs: DAY }], idempotencyKey: 'batch' })).ids[0],
      (await ask('api.propose', { type: 'vote', people: ['ann'], timeoutMs: DAY, idempotencyKey: 'vote' }))
        .id,
    ];
    const first = await all();
    await pass(DAY + 30 * MINUTE);
    expect([await all(), late]).toEqual([first, []]);
    for (const ms of [6 * HOUR, 65 * HOUR]) {
      await pass(ms);
      expect(await all()).toEqual(first);
      expect(restore(snapshotOf(state, { lastHash: '' })).state.keys).toEqual(state.keys);
    }
    expect(late).toEqual(['pay', null]);
    await pass(HOUR);
    expect((await all()).filter((id) => first.includes(id))).toEqual([]);
  });

  test('the key of a task that is retried counts from its last end', async () => {
    const { fleet, submit, pass, state } = await payouts(mode);
    const id = await submit('k', { payload: 'fails' });
    await pass(2 * DAY);
    await fleet.pause('type:pay');
    await fleet.retry(id);
    expect(violations(state)).toEqual([]);
    await fleet.resume('type:pay');
    await pass(2 * DAY);
    expect(await submit('k', { payload: 'fails' })).toBe(id);
  });
});

test.each([
  ['with a given window', { idempotencyWindowMs: HOUR }, {}],
  ['from MCP', {}, { [REPEAT_HEADER]: 'true' }],
  ['from a page', {}, { [GENERATED_KEY_HEADER]: 'true' }],
])('%s, a key ends after an hour', async (_, settings, headers) => {
  const { ask, pass } = await payouts(settings);
  const submit = async () => (await ask('api.submit', { type: 'pay', idempotencyKey: 'k' }, headers)).id;
  const first = await submit();
  await pass(50 * MINUTE);
  expect(await submit()).toBe(first);
  await pass(11 * MINUTE);
  expect(await submit()).not.toBe(first);
});
