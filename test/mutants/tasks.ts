/** Every task ends, its attempts can be fenced, and its outcome and key are kept. */
import { of, type Mutant } from './mutant.ts';

export const tasks: readonly Mutant[] = [
  {
    rule: 'tasks, bounds',
    breaks: 'a task that is interrupted again and again never fails',
    file: 'src/domain/tasks/interruptions.ts',
    find: 'count < spec.maxRetries + INTERRUPTIONS_MAX',
    replace: 'count > 0',
    tests: of('unit/tasks/interruptions', 'fails with that cause'),
  },
  {
    rule: 'tasks, bounds',
    breaks: 'a removed agent that was unlisted can resume its attempt',
    file: 'src/domain/members/apply-member.ts',
    find: 'state.unlisted.delete(event.id);\n      state.removed.set(',
    replace: 'state.removed.set(',
    tests: of('unit/members/decide-members', 'has lost its attempt once %s'),
  },
  {
    rule: 'tasks, bounds',
    breaks: 'the records of unlisted agents have no bound',
    file: 'src/domain/members/apply-member.ts',
    find: 'unlisted.size > UNLISTED_MAX',
    replace: 'false',
    tests: of(
      'unit/members/decide-members',
      'has lost its attempt when too many others were forgotten after it',
    ),
  },
  {
    rule: 'tasks, bounds',
    breaks: 'every false death is refunded',
    file: 'src/domain/members/apply-member.ts',
    find: '  if (task.falseDeaths > REFUNDS_MAX) return;\n',
    replace: '',
    tests: of(
      'unit/tasks/interruptions',
      'only the first few false deaths are refunded, and a manual retry resets the count',
    ),
  },
  {
    rule: 'tasks, late results',
    breaks: 'the result of a handler that was told to stop is recorded',
    file: 'src/domain/tasks/late-results.ts',
    find: 'return (latest.endedAt ?? 0) > member.joinedAt;',
    replace: 'return true;',
    tests: of(
      'unit/tasks/interruptions',
      'is refused if its handler was told to stop, because it may be partial',
    ),
  },
  {
    rule: 'tasks, tokens',
    breaks: 'two attempts under one leader have the same attemptToken',
    file: 'src/domain/fleet/apply-task.ts',
    find: 'state.format >= introducedIn.attemptTokens ? state.sequence : state.fencingToken',
    replace: 'state.fencingToken',
    tests: of('unit/tasks/interruptions', 'attemptToken is the sequence of the assignment'),
  },
  {
    rule: 'tasks, retention',
    breaks: 'a result is dropped while its client waits',
    file: 'src/domain/settings/retention.ts',
    find: '    if (isAwaited?.(id) === true) continue;\n',
    replace: '',
    tests: of(
      'simulation/retention/kept-outcomes',
      'the results of a client that has gone are dropped, and work goes on',
    ),
  },
  {
    rule: 'tasks, retention',
    breaks: 'results evict failed tasks',
    file: 'src/domain/base/ended-tasks.ts',
    find: "status === 'failed' && format >= introducedIn.failedRetention",
    replace: 'false',
    tests: of('unit/retention/failed-retention'),
  },
  {
    rule: 'tasks, keys',
    breaks: 'a key expires while its task is open',
    file: 'src/domain/keys/key-lifetimes.ts',
    find: 'if (isOpen(state, remembered)) renew',
    replace: 'if (false) renew',
    tests: of(
      'simulation/keys/task-keys',
      'a key lives while its task is open, and for the window after its end',
    ),
  },
];
