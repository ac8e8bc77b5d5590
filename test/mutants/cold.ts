/** The rules by which tasks move to the value stream and come back. */
import { of, type Mutant, type Tests } from './mutant.ts';

const fleet = (title: string): Tests => of('simulation/cold/cold-tasks', title);
const unit = (title: string): Tests => of('unit/cold/cold-tasks', title);
const departures = 'src/domain/cold/departures.ts';

const rows: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: 'a task that changed while its core was written goes cold',
    file: departures,
    find: ' && areSame(piecesOf(task), plan.pieces)',
    replace: '',
    tests: fleet('that gets a message while it is being written stays in memory'),
  },
  {
    breaks: 'a saved value that was replaced while it was written becomes a stub',
    file: departures,
    find: 'task.durable?.saved.get(each.name) === each',
    replace: 'task.durable?.saved.has(each.name) === true',
    tests: unit('a saved value that was replaced while it was written stays in memory'),
  },
  {
    breaks: 'segments below the seal are recorded',
    file: departures,
    find: 'task === undefined || isSealed',
    replace: 'task === undefined',
    tests: unit('segments that the seal has overtaken are not recorded'),
  },
  {
    breaks: 'the copy of a part that is no longer there is recorded',
    file: departures,
    find: 'parts.some((part) => isAt(part, from))',
    replace: 'parts.length > 0',
    tests: unit('a pack is released only when its live parts have been copied'),
  },
  {
    breaks: 'a pack with live parts is released',
    file: 'src/domain/values/apply-values.ts',
    find: 'for (const sequence of packs.keys()) lowest = Math.min(lowest, sequence);',
    replace: '',
    tests: unit('a pack is released only when its live parts have been copied'),
  },
  {
    breaks: 'a retry makes a stub an unread message',
    file: 'src/domain/tasks/retry-refusals.ts',
    find: 'return lacked.length === 0 ? null : lacked;',
    replace: 'return null;',
    tests: fleet('is retried from a step, which makes its message unread again'),
  },
  {
    breaks: 'cold tasks are assigned while the stream cannot be read',
    file: 'src/domain/placement/order/task-order.ts',
    find: 'this.#options.canRecall?.() !== false',
    replace: 'true',
    tests: fleet('a missing one holds cold tasks, which use neither slots nor retries, until it is restored'),
  },
  {
    breaks: 'a new leader forgets the timers of compressed tasks',
    file: 'src/domain/fleet/timers.ts',
    find: 'if (state.tasks.compressedSize > 0) this.#loadLeftOut(state.at);',
    replace: '',
    tests: fleet(
      'share messages, take events, and keep their timers under a leader that starts from a snapshot',
    ),
  },
  {
    breaks: 'due timers wake every cold task at once',
    file: 'src/domain/fleet/timers.ts',
    find: 'this.#held.hold(timer.id)',
    replace: 'false',
    tests: fleet('timers that are due together do not fill the fleet, nor delay those of another type'),
  },
  {
    breaks: 'a timer that was held back is never released',
    file: 'src/domain/fleet/timers.ts',
    find: 'if (released !== null) this.#watchTask(this.#state.tasks.get(released), now);',
    replace: '',
    tests: fleet('timers that are due together do not fill the fleet, nor delay those of another type'),
  },
  {
    breaks: 'a run counts as small below format 5',
    file: 'src/domain/base/ended-tasks.ts',
    find: 'format >= introducedIn.smallRuns',
    replace: 'format >= introducedIn.runRetention',
    tests: of('migrations/histories'),
  },
  {
    breaks: 'small runs stay in memory until they are dropped for their size',
    file: 'src/runtime/leader/values/candidates.ts',
    find: 'const SMALL_RUNS_SHARE = 1 / 4;',
    replace: 'const SMALL_RUNS_SHARE = 4;',
    tests: of('simulation/cold/small-runs', 'small runs move out before their size makes the fleet drop any'),
  },
];

export const cold: readonly Mutant[] = rows.map((row) => ({ rule: 'value stream', ...row }));
