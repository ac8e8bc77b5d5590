/** Groups take turns, and no limit is exceeded or leaked. */
import { of, type Mutant } from './mutant.ts';

const reference = of(
  'unit/limits/limits-properties',
  'placement with groups and limits matches the reference, and exceeds no limit',
);

export const groups: readonly Mutant[] = [
  {
    rule: 'limits, running',
    breaks: 'one task more than the limit runs',
    file: 'src/domain/placement/order/limiter.ts',
    find: '?? 0) >= running;',
    replace: '?? 0) > running;',
    tests: of('unit/limits/limits', 'on a group does not replace the limit on its kind'),
  },
  {
    rule: 'limits, running',
    breaks: 'a handler that outlives its attempt frees its place',
    file: 'src/domain/limits/running-counts.ts',
    find: 'member === undefined ? [] : lingeringTasksOf(this.#state, member)',
    replace: 'member === undefined ? [] : lingeringTasksOf(this.#state, member).slice(0, 0)',
    tests: of(
      'simulation/limits/limits',
      'a frozen agent loses its place under a limit, and frees none when it thaws',
    ),
  },
  {
    rule: 'limits, running',
    breaks: 'dropping a task frees the place of its lingering handler',
    file: 'src/domain/fleet/remove-task.ts',
    find: '  keepScopesOf(state, task);\n',
    replace: '',
    tests: of('unit/limits/limits'),
  },
  {
    rule: 'limits, running',
    breaks: 'a group is not woken when one of its tasks ends',
    file: 'src/domain/limits/running-counts.ts',
    find: '    if (change < 0) this.#onFreed(group);\n',
    replace: '',
    tests: reference,
  },
  {
    rule: 'limits, rate',
    breaks: 'merged starts leave the window with the earliest of them',
    file: 'src/domain/limits/window.ts',
    find: '  live[last] = at;\n',
    replace: '',
    tests: of(
      'unit/limits/limits-properties',
      'a rate window never undercounts, and frees a start at most 1/64 of its period late',
    ),
  },
  {
    rule: 'limits, rate',
    breaks: 'snapshots omit the windows',
    file: 'src/domain/limits/limits-model.ts',
    find: 'write: (windows) => [...windows],',
    replace: 'write: () => [],',
    tests: of('simulation/limits/limits', 'counts retries, also across a fail-over from a snapshot'),
  },
  {
    rule: 'limits, rate',
    breaks: 'the leader does not wake when a window has room',
    file: 'src/runtime/leader/leader.ts',
    find: 'this.committer.pokeAt(this.capacityWatch.queue.nextAt(this.placement.roomAt));',
    replace: 'this.committer.pokeAt(null);',
    tests: of(
      'simulation/limits/limits',
      'holds in every window when 10,000 tasks are resumed, and wastes less than 5 %',
    ),
  },
  {
    rule: 'limits, rate',
    breaks: 'cheap tasks starve a costly one',
    file: 'src/domain/placement/order/limiter.ts',
    find: '!isReserved && costOf(task.spec) > 1',
    replace: 'at < 0',
    tests: of('unit/limits/limits', 'does not let cheap tasks starve a costly one'),
  },
  {
    rule: 'limits, fairness',
    breaks: 'a group keeps its turn after it is served',
    file: 'src/domain/placement/order/queues.ts',
    find: '      each.turn = this.#turn;\n',
    replace: '',
    tests: of('unit/limits/limits', 'with 1,000 tasks against 1, and ungrouped tasks share one turn'),
  },
  {
    rule: 'health',
    breaks: 'tasks that a limit holds count as starved',
    file: 'src/domain/placement/order/task-order.ts',
    find: ' && !this.limiter.holds(entry)',
    replace: '',
    tests: of(
      'simulation/limits/limits',
      'explain names the limit and when it has room; held tasks do not degrade the fleet',
    ),
  },
];
