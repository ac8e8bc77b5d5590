/** How the progress of `sendMany` is applied and checked. */
import type { Feature } from '../base/feature.ts';

export const bulkSendsFeature: Feature<'bulkSends'> = {
  apply: {
    'bulkSend.advanced': ({ bulkSends, at }, { key, digest, next, end, count, unreached, expiresAt }) => {
      for (const each of bulkSends.values()) if (each.expiresAt <= at) bulkSends.delete(each.key);
      bulkSends.set(key, { key, digest, next, end, count, unreached, expiresAt });
    },
  },
  checkState: ({ bulkSends, tasksCreated }, check) => {
    for (const { key, next, end } of bulkSends.values())
      check(next <= end && end <= tasksCreated, `sendMany ${key} is beyond the last task`);
  },
};
