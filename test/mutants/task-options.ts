/** When and where a task runs. */
import { of, type Mutant } from './mutant.ts';

const file = 'simulation/tasks/task-timing';

export const taskOptions: readonly Mutant[] = [
  {
    rule: 'tasks, keys',
    breaks: 'a key does not find its task if a long list has uploaded the payload',
    file: 'src/runtime/leader/values/uploads.ts',
    find: 'parts: keepsText ? [] : null',
    replace: 'parts: null',
    tests: of(
      'simulation/tasks/submit-options',
      'a list of %d small payloads that exceeds an entry is stored, and their keys find them alone',
    ),
  },
  {
    rule: 'tasks, tags',
    breaks: 'a bulk change selects a task that was tagged after its dry run',
    file: 'src/domain/tags/tags-feature.ts',
    find: 'task.changed = state.sequence;',
    replace: '',
    tests: of(
      'simulation/tasks/tags',
      'a change that was counted earlier does not select a task by its new tag',
    ),
  },
  {
    rule: 'tasks, once',
    breaks: 'a repeated submit runs an ended task again',
    file: 'src/domain/tasks/decide-names.ts',
    find: 'once === true && name !== undefined',
    replace: 'once === false && name !== undefined',
    tests: of(
      'simulation/tasks/submit-options',
      'with `once`, a name gives its first task however that has ended',
    ),
  },
  {
    rule: 'tasks, RetryLater',
    breaks: 'a deferred attempt is failed like any other',
    file: 'src/domain/reports/decide-reports.ts',
    find: 'retryLater === undefined || isFinal',
    replace: 'retryLater === undefined || !isFinal',
    tests: of(file, 'runs the task again at its time and uses no retry'),
  },
  {
    rule: 'tasks, RetryLater',
    breaks: "a handler's pause replaces an operator's",
    file: 'src/domain/pauses/timed-pauses.ts',
    find: '(current.until ?? Infinity)',
    replace: '(current.until ?? 0)',
    tests: of(file, "never ends an operator's pause that began after 0 ms"),
  },
  {
    rule: 'tasks, RetryLater',
    breaks: 'a handler can pause any work',
    file: 'src/domain/reports/retry-later.ts',
    find: '!names.includes(pause)',
    replace: 'names.length === 0',
    tests: of(file, 'may not pause type:other'),
  },
  {
    rule: 'tasks, expiry',
    breaks: 'an expired task is assigned before its timer is handled',
    file: 'src/domain/placement/decide-placement.ts',
    find: 'if (!expireIfDue(context, task)) assign(',
    replace: 'assign(',
    tests: of(
      'unit/tasks/task-options',
      'placement does not assign an expired task, and goes on with the others',
    ),
  },
  {
    rule: 'tasks, expiry',
    breaks: 'a task that expired during its vote can be retried',
    file: 'src/domain/base/not-approved.ts',
    find: " || error?.code === 'EXPIRED'",
    replace: '',
    tests: of(file, 'a manual retry starts the time again, but never bypasses a vote'),
  },
  {
    rule: 'tasks, one agent',
    breaks: 'a task for one agent shares the queue of other tasks',
    file: 'src/domain/placement/eligibility/requirement.ts',
    find: 'agent: spec.options?.agent,',
    replace: 'agent: undefined as string | undefined,',
    tests: of(file, 'waits while that agent is away, and blocks no other task'),
  },
];
