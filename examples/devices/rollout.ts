/** Rolls firmware out in waves, and stops after a wave in which a charger has not come back with it. */
import { defineWorkflow, type Fleet } from 'conclave';
import { z } from 'zod';
import { charger } from './charger.ts';

/** How many chargers have had the update after each wave. */
const WAVES = [1, 5, 25, 1_000_000];
const WATCH_MS = 10_000;

export const rollout = defineWorkflow('charger.rollout', { payload: z.object({ firmware: z.number() }) });

export function rolloutHandler(fleet: Pick<Fleet, 'countTasks'>) {
  return rollout.handle(async ({ payload: { firmware } }, { sendMany, sleep, step, uuid }) => {
    const outdated = { type: charger, where: { firmware: { lt: firmware } } };
    const due = { ...outdated, state: ['link.online', 'work.idle'] };
    // The waves share a key, so none reaches a charger of an earlier one.
    const idempotencyKey = uuid('rollout');
    let sent = 0;
    for (const limit of WAVES) {
      const update = { type: 'update', firmware };
      ({ count: sent } = await sendMany(`wave ${limit}`, due, update, { idempotencyKey, limit }));
      await sleep(`watch ${limit}`, WATCH_MS);
      const stuck = await step(`count ${limit}`, async () => {
        const installing = await fleet.countTasks({ ...outdated, state: 'update.installing' });
        const failed = await fleet.countTasks({ ...outdated, state: 'update.failed' });
        return installing.total + failed.total;
      });
      if (stuck > 0) return { sent, stuck };
      if (sent < limit) break;
    }
    return { sent, stuck: 0 };
  });
}
