/** The tests of the previous release that fail against the working tree, and why that breaks no program. Empty this at each release. */
import type { TestException } from './verdict.ts';

const cleanups: readonly TestException[] = ['takes too long', 'never runs'].map((how) => ({
  file: 'test/workflows/unfinished-cleanup.test.ts',
  test: `a cleanup that '${how}' after the 'expiry' is reported`,
  error: 'to deeply equal [ StringMatching',
  kind: 'private detail',
  reason:
    'It counts the warnings that mention a cleanup, and the leader now also logs that the task has failed.',
}));

const archivedKeys: readonly TestException[] = [
  {
    file: 'test/simulation/answers.test.ts',
    test: 'an idempotency key > whose answer has given way in memory gets an error, and no second call',
    error: 'instead of rejecting',
  },
  {
    file: 'test/simulation/call-keys.test.ts',
    test: 'no key ends > within its window: a flood is refused, and costs another type nothing',
    error: 'instead of rejecting',
  },
  {
    file: 'test/simulation/call-keys.test.ts',
    test: 'when keys run short > of requestKeysMax, the type that holds most loses its oldest',
    error: "expected '' to match",
  },
  {
    file: 'test/simulation/call-keys.test.ts',
    test: 'when keys run short > of keptBytesMax, the type that holds most loses its oldest',
    error: "expected '' to match",
  },
  {
    file: 'test/simulation/call-keys.test.ts',
    test: "when keys run short > a smaller type gives way if the largest has only the keys of pages' recent calls",
    error: 'expected [ 50, 1 ]',
  },
  {
    file: 'test/simulation/call-keys.test.ts',
    test: 'when keys run short > the fleet is healthy again once it has room',
    error: "expected '' to contain",
  },
  {
    file: 'test/simulation/call-keys.test.ts',
    test: 'when keys run short > keys of three days go quietly, and also for a larger type whose own are all young',
    error: "expected [ '', 1, 5, 1 ]",
  },
].map((each) => ({
  ...each,
  kind: 'corrected result',
  reason: 'It expects memory to refuse or lose a key or an answer, which the archive now keeps.',
}));

export const exceptions: readonly TestException[] = [...cleanups, ...archivedKeys];
