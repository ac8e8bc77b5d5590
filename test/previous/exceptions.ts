/** The tests of the previous release that fail against the working tree, and why that breaks no program. Empty this at each release. */
import type { TestException } from './verdict.ts';

export const exceptions: readonly TestException[] = ['takes too long', 'never runs'].map((how) => ({
  file: 'test/workflows/unfinished-cleanup.test.ts',
  test: `a cleanup that '${how}' after the 'expiry' is reported`,
  error: 'to deeply equal [ StringMatching',
  kind: 'private detail',
  reason:
    'It counts the warnings that mention a cleanup, and the leader now also logs that the task has failed.',
}));
