/** The rules of safety that the Python package implements itself. */
import type { Mutant, Tests } from './mutant.ts';

const source = (name: string): string => `src/python/conclave/${name}.py`;
const test = (file: string, name: string): Tests => ({
  files: [`test/python/test_${file}.py`],
  names: [name],
});

export const python: readonly Mutant[] = [
  {
    breaks: 'in Python, an outage or a bug undoes a run',
    file: source('_undos'),
    find: 'or not (is_cancelled or is_final)',
    replace: '',
    tests: test('undo', 'test_an_outage_keeps_the_undos_for_a_cancellation_and_no_repair_forgets_them'),
  },
  {
    breaks: 'in Python, a replay goes on from work that has been undone',
    file: source('_undos'),
    find: 'stored = journal.history.parts.get(CLOSING)',
    replace: 'stored = None',
    tests: test('undo', 'test_a_replay_does_not_go_on_from_undone_work_although_its_error_has_gone'),
  },
  {
    breaks: 'in Python, a cancellation stops what follows a commit',
    file: source('_undos'),
    find: 'operation.is_cancellable = False\n        self._shields',
    replace: 'self._shields',
    tests: test('undo', 'test_a_cancellation_undoes_unless_the_commit_has_begun'),
  },
  {
    breaks: 'in Python, a commit whose outcome is unknown is undone',
    file: source('_undos'),
    find: 'self._fail_in_doubt(operation, error)\n            return True',
    replace: 'pass',
    tests: test('undo', 'test_a_cancellation_continues_a_commit_in_doubt'),
  },
  {
    breaks: 'in Python, code that has lost an undo goes on',
    file: source('_undos'),
    find: 'self._unmet = set(journal.history.pending_undos)',
    replace: 'self._unmet = set()',
    tests: test('undo', 'test_code_that_has_lost_an_undo_diverges_and_the_check_says_so'),
  },
  {
    breaks: 'in Python, a cancellation after a crash forgets the step that follows a short sleep',
    file: source('_journal'),
    find: 'return self.is_replaying or self._is_past_cut_off_sleep',
    replace: 'return self.is_replaying',
    tests: test('short_sleeps', 'test_after_a_crash_a_cancellation_undoes_the_step_that_follows'),
  },
  {
    breaks: 'in Python, a step begins behind two short sleeps that are not stored',
    file: source('_outbox'),
    find: 'len(self._changes) == 1 and self._changes[0].is_sleep',
    replace: 'self._changes[0].is_sleep',
    tests: test('short_sleeps', 'test_after_a_crash_a_cancellation_undoes_the_step_that_follows'),
  },
  {
    breaks: 'in Python, a failure discards the short sleep before its step',
    file: source('_outbox'),
    find: 'self.store_sleep()',
    replace: '',
    tests: test(
      'short_sleeps',
      'test_a_cancellation_of_a_run_that_has_failed_after_a_short_sleep_reaches_its_step',
    ),
  },
  {
    breaks: 'in Python, an unsealed reply answers a sealed request',
    file: source('_sealing'),
    find: 'if exchange is not None or is_key_refusal(received.headers):',
    replace: 'if is_key_refusal(received.headers):',
    tests: test('sealing', 'test_a_client_with_keys_believes_no_other_reply_and_never_falls_back'),
  },
  {
    breaks: 'in Python, a worker with keys takes unsealed messages',
    file: source('_sealing'),
    find: ' if self._keys.admits_unsealed else None',
    replace: '',
    tests: test('sealing', 'test_a_receiver_answers_with_the_key_of_the_request_or_refuses'),
  },
  {
    breaks: 'in Python, a bulk send begins again after the leader has forgotten it',
    file: source('_send_many_step'),
    find: 'request["continues"] = True',
    replace: 'pass',
    tests: test('index', 'test_a_workflow_sends_to_many_once_in_one_step'),
  },
  {
    breaks: 'in Python, a suspension stores the index of a finally block',
    file: source('_runner'),
    find: 'if not self._journal.is_ending:\n            self._journal.recorder',
    replace: 'if True:\n            self._journal.recorder',
    tests: test('index', 'test_the_index_follows_the_handler_through_steps_waits_and_replays'),
  },
];
