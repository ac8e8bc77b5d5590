/** Daemons: their restarts, their moves and their balance. */
import { of, type Mutant } from './mutant.ts';

const tests = 'simulation/placement/daemons';

export const daemons: readonly Mutant[] = [
  {
    rule: 'daemons',
    breaks: 'an agent that ends daemons gets one after another',
    file: 'src/domain/placement/choice/daemons/move-outcomes.ts',
    find: 'failures >= FAILURES_MAX',
    replace: 'false',
    tests: of(
      tests,
      'an agent that keeps daemons down by a final error gets two, and its share after a restart',
    ),
  },
  {
    rule: 'daemons',
    breaks: 'a daemon runs out of retries',
    file: 'src/domain/tasks/decide-attempts.ts',
    find: ' && task.daemon === undefined',
    replace: '',
    tests: of(
      tests,
      'errors use no retries, a minute of running resets the backoff, and the record is bounded',
    ),
  },
  {
    rule: 'daemons',
    breaks: 'a stable attempt does not reset the backoff',
    file: 'src/domain/tasks/apply-daemon.ts',
    find: 'if (hasRunStably(attempt))',
    replace: 'if (false)',
    tests: of(
      tests,
      'errors use no retries, a minute of running resets the backoff, and the record is bounded',
    ),
  },
  {
    rule: 'daemons',
    breaks: 'a replacement waits for ever',
    file: 'src/domain/tasks/decide-names.ts',
    find: 'holder?.daemon !== undefined',
    replace: 'false',
    tests: of(tests, 'a daemon in its backoff is replaced at once, and a failed one can be retried'),
  },
  {
    rule: 'daemons',
    breaks: 'losses do not double the backoff',
    file: 'src/domain/tasks/decide-daemons.ts',
    find: 'task.interruptions + 1',
    replace: '1',
    tests: of(tests, 'early losses double the backoff up to an hour, and a stable attempt resets it'),
  },
  {
    rule: 'daemons',
    breaks: 'a daemon shares the blame for a death',
    file: 'src/domain/tasks/running-alone.ts',
    find: ' && each?.daemon === undefined',
    replace: '',
    tests: of(tests, 'daemons neither share the blame for a death nor keep a task from running alone'),
  },
  {
    rule: 'daemons',
    breaks: 'an agent with daemons never empties',
    file: 'src/domain/base/state.ts',
    find: ' - (member.daemons ?? 0)',
    replace: '',
    tests: of(tests, 'daemons neither share the blame for a death nor keep a task from running alone'),
  },
  {
    rule: 'daemons',
    breaks: 'a return ends a moving daemon',
    file: 'src/domain/reports/decide-reports.ts',
    find: 'task.daemon?.move !== undefined',
    replace: 'false',
    tests: of(tests, 'a return that crosses the abort does not end a moving daemon'),
  },
  {
    rule: 'daemons',
    breaks: 'the next owner does not wait for the last',
    file: 'src/domain/tasks/decide-daemons.ts',
    find: 'at + settings.leaveGraceMs',
    replace: 'at',
    tests: of(
      tests,
      'a new leader waits for a handler that ignores its signal, until leaveGraceMs has passed',
    ),
  },
  {
    rule: 'daemons',
    breaks: 'a daemon moves to an agent that has just joined',
    file: 'src/domain/placement/choice/daemons/daemons.ts',
    find: 'joinedAt + UPTIME_MS_MIN',
    replace: 'joinedAt',
    tests: of(tests, 'new agents get their shares after 30 s, by the fewest moves, one at a time'),
  },
  {
    rule: 'daemons',
    breaks: 'the slot of a moving daemon is not reserved',
    file: 'src/domain/placement/choice/free-slots.ts',
    find: ' + Number(this.#keptOn === id)',
    replace: '',
    tests: of(tests, 'the slot stays reserved against a backlog, also under a new leader'),
  },
  {
    rule: 'daemons',
    breaks: 'a daemon moves to an excluded agent',
    file: 'src/domain/placement/choice/daemons/daemons.ts',
    find: ' || avoidance.isExcluded(id, type)',
    replace: '',
    tests: of(tests, 'a broken agent is excluded, and then gets no working daemon'),
  },
  {
    rule: 'daemons',
    breaks: 'a paused daemon moves',
    file: 'src/domain/placement/choice/daemons/daemons.ts',
    find: 'couldStart(task) && !has',
    replace: '!has',
    tests: of(tests, 'no daemon moves while a pause would delay it'),
  },
  {
    rule: 'daemons',
    breaks: 'each failed attempt hides that a daemon is down',
    file: 'src/domain/tasks/apply-daemon.ts',
    find: 'wasWorking ? at : downSince',
    replace: 'at',
    tests: of(
      tests,
      'a daemon that is down for a minute needs attention, with its cause, and a running one never does',
    ),
  },
];
