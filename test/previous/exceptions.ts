/** The tests of the previous release that fail against the working tree, and why that breaks no program. Empty this at each release. */
import type { TestException } from './verdict.ts';

export const exceptions: readonly TestException[] = [
  {
    file: 'test/machines/records.test.ts',
    test: 'the chart of a task > has no unused transition or unreachable state',
    error: 'expected [ …(2) ] to deeply equal []',
    kind: 'private detail',
    reason:
      "Its sample events do not take the two added transitions: to a type's approval, and to a daemon's backoff.",
  },
  {
    file: 'test/python/test_worker.py',
    test: 'test_a_worker_votes',
    error: 'error: ',
    kind: 'corrected result',
    reason: 'A voter that raises still abstains, and its ballot now has the error as its reason.',
  },
  ...['with_requests', 'with_httpx'].map((client): TestException => ({
    file: 'test/python/test_errors.py',
    test: `test_a_response_keeps_its_status_and_headers_and_nothing_else[${client}]`,
    error: 'DID NOT RAISE',
    kind: 'corrected result',
    reason:
      "A stored response's text is empty and warns. Its AttributeError kept a handler from compensating.",
  })),
];
