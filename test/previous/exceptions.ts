/** The tests of the previous release that fail against the working tree, and why that breaks no program. Empty this at each release. */
import type { TestException } from './verdict.ts';

export const exceptions: readonly TestException[] = [
  {
    file: 'test/ai/unfinished.test.ts',
    test: 'a hosted tool\'s approval > with the option undefined and the session {"history":[]}, ends the answer with error',
    error: "expected [ 'finish' ] to deeply equal [ 'error' ]",
    kind: 'corrected result',
    reason:
      'The page showed an error although the handler could still decide in a later turn. The warning stays.',
  },
  {
    file: 'test/ai/other-versions.test.ts',
    test: 'conclave/ai works with version 7.1.5 of the AI SDK on Node 22: unfinished, providers',
    error: 'Tests  1 failed | 35 passed',
    kind: 'corrected result',
    reason: 'It runs the test above with another version of the AI SDK.',
  },
  {
    file: 'test/python/test_errors.py',
    test: 'test_the_body_of_a_response_is_empty_and_cannot_be_searched_or_parsed',
    error: 'DID NOT RAISE',
    kind: 'corrected result',
    reason:
      "`in` on a stored response's text is false and warns. Its AttributeError kept a handler from compensating.",
  },
  ...['in a calm fleet', 'through an election', 'in a full fleet', 'for a cold task'].flatMap((condition) =>
    ['task', 'workflow', 'actor', 'machine'].map((kind): TestException => ({
      file: 'test/hooks/failure-causes.test.ts',
      test: `onFailure runs once ${condition} > after a cost above a limit: ${kind}`,
      error: 'never true',
      kind: 'corrected result',
      reason:
        'It sets the limit after the submit. Such a task now fails after a grace period of ten minutes, which the test does not wait for.',
    })),
  ),
  ...['cancellation', 'expiry'].map((cause): TestException => ({
    file: 'test/workflows/unfinished-cleanup.test.ts',
    test: `a cleanup that 'never runs' after the '${cause}' is reported`,
    error: 'expected [ Array(1) ] to deeply equal [ StringMatching',
    kind: 'corrected result',
    reason:
      'A pause holds the cleanup, which now runs after the resume instead of being given up. The leader warns of the hold, not of an unfinished cleanup.',
  })),
  {
    file: 'test/machines/records.test.ts',
    test: 'the chart of a task > has no unused transition or unreachable state',
    error: 'expected [ Array(1) ] to deeply equal []',
    kind: 'private detail',
    reason: 'The chart has a transition for a retry with askAgain, and the test has no event that takes it.',
  },
];
