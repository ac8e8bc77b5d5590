/** Pauses and limits change when work happens, and nothing else. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { defineTask, defineWorkflow, DoNotRetry } from '../../../src/index.ts';
import { runsOf } from '../../support/sample.ts';
import { delayedWork } from '../support/delayed-work.ts';
import { HOUR, MINUTE } from '../support/schedule-fleet.ts';

const COST_MAX = 3;
const firm = { cancellable: false };
const job = defineTask('job');
const order = defineWorkflow('order', { cleanupMs: 2 * MINUTE });

function handlers(effects) {
  const onFailure = ({ payload }, { step }) => step('refund', () => void effects.push(`refund ${payload}`));
  const run = ({ payload, attempt }) => {
    effects.push(`try ${payload}`);
    if (payload.startsWith('broken')) throw new DoNotRetry('broken');
    if (payload.startsWith('flaky') && attempt === 1) throw new Error('flaky');
  };
  const place = async ({ payload, group }, { step, call, sleep, receive }) => {
    try {
      await step('reserve', () => void effects.push(`reserve ${payload}`));
      if (payload.startsWith('cancelled')) await receive('payment');
      await sleep('pack', MINUTE);
      await call('ship', job.task(`ship ${payload}`, { group, cost: COST_MAX }));
    } finally {
      await step('release', () => void effects.push(`release ${payload}`), firm);
      await sleep('settle', MINUTE, firm);
      await call('notify', job.task(`notify ${payload}`), firm);
      await step('close', () => void effects.push(`close ${payload}`), firm);
    }
  };
  return [job.handle(run, { onFailure }), order.handle(place)];
}

const name = fc.constantFrom('*', 'type:job', 'type:order', 'type:job:failed', 'tenant:a', 'tenant:*');
const rate = fc.record({
  starts: fc.integer({ min: COST_MAX, max: 6 }),
  perMs: fc.constantFrom(MINUTE, 10 * MINUTE),
  counts: fc.constantFrom('cost', 'tasks'),
});
const action = fc.oneof(
  fc.record({
    submit: fc.constantFrom('plain', 'flaky', 'broken', 'order'),
    group: fc.constantFrom(undefined, 'tenant:a', 'tenant:b'),
    cost: fc.integer({ min: 1, max: COST_MAX }),
  }),
  fc.record({ cancel: fc.nat(3) }),
  fc.record({ waitMs: fc.constantFrom(10, MINUTE, 15 * MINUTE) }),
  fc.record({ toggle: name }),
  fc.record({ limit: name, spec: fc.oneof(rate, rate, fc.constant({ running: 1 }), fc.constant(null)) }),
);

/** Returns what happened, in no order, and how often a cleanup was held. Without `isHindered`, it sets no pause or limit. */
async function outcomeOf(actions, isHindered) {
  const effects = [];
  const { fleet, pass } = await delayedWork(() => handlers(effects), { slots: 2 });
  let holds = 0;
  fleet.onEvent('task.cleanupHeld', () => (holds += 1));
  // A task that is cancelled before it begins has no effects, so these begin before anything can hold them.
  const groups = ['tenant:a', 'tenant:a', 'tenant:b', undefined];
  const waiting = await fleet.submitMany(groups.map((group, i) => order.task(`cancelled ${i}`, { group })));
  await pass(1_000);
  const [submitted, uncancelled, paused] = [[...waiting], new Set(waiting), new Set()];
  for (const [i, { submit, cancel, waitMs, toggle, limit, spec, ...options }] of actions.entries()) {
    if (submit)
      submitted.push(await fleet.submit((submit === 'order' ? order : job).task(`${submit} ${i}`, options)));
    else if (waitMs) await pass(waitMs);
    else if (uncancelled.delete(waiting[cancel])) await waiting[cancel].cancel();
    else if (isHindered && limit) await fleet.limit(limit, spec);
    else if (paused.delete(toggle)) await fleet.resume(toggle);
    else if (isHindered && toggle) await fleet.pause(toggle).then(() => paused.add(toggle));
  }
  for (const task of uncancelled) await task.cancel();
  await pass(10 * MINUTE);
  for (const each of paused) await fleet.resume(each);
  for (const each of await fleet.limits()) await fleet.limit(each.name, null);
  await pass(HOUR);
  const views = await Promise.all(submitted.map(({ id }) => fleet.task(id)));
  return { holds, effects: effects.sort(), ends: views.map(({ status, error }) => [status, error?.message]) };
}

test('every task and every cleanup has the same effects as without pauses and limits', async () => {
  const numRuns = runsOf(30);
  let heldRuns = 0;
  await fc.assert(
    fc.property(fc.array(action, { minLength: 10, maxLength: 30 }), async (actions) => {
      const free = await outcomeOf(actions, false);
      const { holds, ...hindered } = await outcomeOf(actions, true);
      expect(free.effects).toEqual(expect.arrayContaining([0, 1, 2, 3].map((i) => `close cancelled ${i}`)));
      expect({ holds: 0, ...hindered }).toEqual(free);
      if (holds > 0) heldRuns += 1;
    }),
    { numRuns, endOnFailure: true },
  );
  expect(heldRuns).toBeGreaterThan(numRuns / 2);
});
