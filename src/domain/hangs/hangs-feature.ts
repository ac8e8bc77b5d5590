/** How the events of hangs are applied and checked. */
import type { Feature } from '../base/feature.ts';
import { hangKey } from './hangs-model.ts';

export const hangsFeature: Feature<'hangs'> = {
  apply: {
    'hang.suspected': ({ hangs }, { id, attempt, agent, taskType, step, since, longestMs, addsSlot }) => {
      hangs.set(hangKey({ id, attempt }), { id, attempt, agent, taskType, step, since, longestMs, addsSlot });
    },
    'hang.ended': ({ hangs }, event) => void hangs.delete(hangKey(event)),
    // The hang lasts until the handler has freed its slot.
    'hang.abandoned': () => undefined,
  },
  checkState: ({ hangs, at }, check) => {
    for (const [key, { since }] of hangs) check(since <= at, `hang ${key} begins in the future`);
  },
};
