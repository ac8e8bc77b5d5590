/** A limit or a pause only delays work. */
import { of, type Mutant } from './mutant.ts';

const changes = (...names: string[]) => of('simulation/limits/changing-limits', ...names);
const cleanups = (...names: string[]) => of('simulation/limits/held-cleanups', ...names);
const waiting = changes('lets them wait, and the others pass, until it allows them');

export const delays: readonly Mutant[] = [
  {
    rule: 'limits, rate',
    breaks: 'a new limit fails the accepted tasks that cost too much for it',
    file: 'src/domain/limits/lowerings.ts',
    find: 'current.ordinal >= lowering.tasksCreated',
    replace: 'true',
    tests: waiting,
  },
  {
    rule: 'limits, rate',
    breaks: 'the later children of an actor wait for a higher limit',
    file: 'src/domain/limits/lowerings.ts',
    find: '!isWorkflowRun(parent)',
    replace: 'false',
    tests: changes('fails the later children of actors, machines and successors (fail-over: %s)'),
  },
  {
    rule: 'limits, rate',
    breaks: 'a task that costs too much waits for ever',
    file: 'src/domain/placement/order/overpriced.ts',
    find: 'next.at > now',
    replace: 'next.at > -Infinity',
    tests: changes('ends after ten minutes, and the task fails (fail-over: %s)'),
  },
  {
    rule: 'limits, rate',
    breaks: 'a task that costs too much waits until its deadline',
    file: 'src/domain/placement/order/overpriced.ts',
    find: 'at, halfway, ',
    replace: 'at, ',
    tests: changes('lets a parent fall back %s'),
  },
  {
    rule: 'limits, rate',
    breaks: 'a task that costs too much misses a timer that its parent sets later',
    file: 'src/domain/placement/order/limiter.ts',
    find: 'this.overpriced.suspended(event.id)',
    replace: 'void 0',
    tests: changes('lets a parent fall back %s'),
  },
  {
    rule: 'limits, rate',
    breaks: 'a task that costs too much holds back those behind it',
    file: 'src/domain/placement/order/limiter.ts',
    find: '    this.#queues.remove(task);\n',
    replace: '',
    tests: waiting,
  },
  {
    rule: 'limits, rate',
    breaks: 'a later child of an earlier run fails for its cost',
    file: 'src/domain/limits/lowerings.ts',
    find: '!isWorkflowRun(parent)',
    replace: 'true',
    tests: changes('lets the later children of an earlier run wait (fail-over: %s)'),
  },
  {
    rule: 'limits, rate',
    breaks: 'a limit on tasks counts their cost',
    file: 'src/domain/limits/limits.ts',
    find: "rate?.counts === 'tasks' ? 1 : cost",
    replace: 'cost',
    tests: changes('combines a limit on requests with one on tokens'),
  },
  {
    rule: 'limits, rate',
    breaks: 'a quota is reset when its rate is dropped and returns',
    file: 'src/domain/limits/limits-feature.ts',
    find: 'state.format >= introducedIn.keptWindows',
    replace: 'false',
    tests: changes(),
  },
  {
    rule: 'limits, cleanups',
    breaks: 'a pause uses up the time of a cleanup',
    file: 'src/domain/placement/order/cleanup-holds.ts',
    find: "!== undefined) return 'pause';",
    replace: '!== undefined) continue;',
    tests: of(
      'simulation/limits/only-delays',
      'every task and every cleanup has the same effects as without pauses and limits',
    ),
  },
  {
    rule: 'limits, cleanups',
    breaks: 'a limit that fills up while a cleanup waits for an agent uses up its time',
    file: 'src/domain/placement/order/cleanup-holds.ts',
    find: 'if (this.#admits(spec)) this.#noteAdmitted(id, spec);',
    replace: 'if (this.#admits(spec)) continue;',
    tests: cleanups('lets each cleanup (%s) take its turn under %s'),
  },
  {
    rule: 'limits, cleanups',
    breaks: 'a limit keeps a cancelled task open for more than a day',
    file: 'src/domain/tasks/cleanup.ts',
    find: 'LIMITED_MS_MAX = DAY_MS;',
    replace: 'LIMITED_MS_MAX = 30 * DAY_MS;',
    tests: cleanups('delays the end of a cleanup by at most a day'),
  },
  {
    rule: 'limits, sources',
    breaks: 'a source fills the fleet while a rate limit holds its backlog',
    file: 'src/domain/sources/own-backlog.ts',
    find: ' || survey.isThrottled',
    replace: '',
    tests: of('sources/capacity', 'a backlog that a rate limit holds leaves capacity to clients'),
  },
];
