/** When the output of a step counts as saved. */
import { expect, test } from 'vitest';
import { PendingChanges } from '../../../src/sdk/steps/journal/pending-changes.ts';

test('a try is saved with its own commit, not with an earlier queued one', async () => {
  const calls: string[] = [];
  const pending = new PendingChanges({
    attempt: {
      changesBytesMax: 100_000,
      commit: ({ values }) => {
        calls.push(`commit ${values?.[0]?.name}`);
        return Promise.resolve();
      },
      tryEnded: (token) => void calls.push(`saved ${(token as { name: string }).name}`),
    },
    shown: () => undefined,
    onStored: () => undefined,
    onRefused: () => undefined,
  });
  pending.add({ values: [{ name: 'wait', value: null }] }, 'beforeEffects');
  const stored = [pending.flush()];
  for (const name of ['a', 'b']) {
    pending.add({ values: [{ name, value: null }] }, 'lazily');
    pending.keepOutputOf({ name });
    stored.push(pending.flush(name));
  }
  await Promise.all(stored);
  expect(calls).toEqual(['commit wait', 'saved a', 'commit a', 'saved b', 'commit b']);
});
