/** Tasks are kept from agents that fail them, and from no others. */
import { of, type Mutant } from './mutant.ts';

const rules = 'unit/placement/failing-agents';
const fleets = 'simulation/placement/broken-agents';

export const failingAgents: readonly Mutant[] = [
  {
    rule: 'tasks, failing agents',
    breaks: 'a retry returns to the agent that has failed it',
    file: 'src/domain/placement/choice/failing/avoidance.ts',
    find: 'if (penalty(usual) === 0) return usual;',
    replace: 'if (penalty(usual) < Infinity) return usual;',
    tests: of(rules, 'goes to a free agent that has not failed it, even a busier one'),
  },
  {
    rule: 'tasks, failing agents',
    breaks: 'retries wait in a shared outage',
    file: 'src/domain/placement/choice/failing/avoidance.ts',
    find: 'hasUnexcluded, hasSound: false }',
    replace: 'hasUnexcluded, hasSound: true }',
    tests: of(rules, 'nothing waits in a shared outage, and after it a probe comes at once'),
  },
  {
    rule: 'tasks, failing agents',
    breaks: 'a probe takes the oldest retry',
    file: 'src/domain/placement/choice/failing/avoidance.ts',
    find: ' && !this.#options.order.queues.hasLowerLane(queue)',
    replace: '',
    tests: of(rules, 'the least-tried retry is a probe every 30 s, and its success ends the wait'),
  },
  {
    rule: 'tasks, failing agents',
    breaks: 'a task waits for an agent that cannot take it',
    file: 'src/domain/placement/choice/failing/avoidance.ts',
    find: ' || !this.#options.slots.classes.isAble(member.id, wanted)',
    replace: '',
    tests: of(rules, 'leaves the agent other types, and the work that no other can take'),
  },
  {
    rule: 'tasks, failing agents',
    breaks: 'a cleanup waits for a sound agent',
    file: 'src/domain/placement/choice/failing/avoidance.ts',
    find: ' || queue.lane === CLEANUP_LANE',
    replace: '',
    tests: of(fleets, 'a cleanup waits for no sound agent'),
  },
  {
    rule: 'tasks, failing agents',
    breaks: 'a cleanup stays in its former queue too',
    file: 'src/domain/placement/order/queues.ts',
    find: 'if (before !== undefined) this.#leave(before);',
    replace: '',
    tests: of(rules),
  },
  {
    rule: 'tasks, failing agents',
    breaks: 'each retry may wait for the full time again',
    file: 'src/domain/placement/choice/failing/lanes.ts',
    find: 'this.#leftMs.get(task.spec.id) ?? WAIT_MS_MAX',
    replace: 'WAIT_MS_MAX',
    tests: of(rules),
  },
  {
    rule: 'tasks, failing agents',
    breaks: 'a failure from before the end of an outage excludes an agent',
    file: 'src/domain/placement/choice/failing/streaks.ts',
    find: 'if (attempt.assignedAt >= (',
    replace: 'if (at >= (',
    tests: of(rules, 'takes three successes elsewhere, and a failure that began after them'),
  },
  {
    rule: 'tasks, failing agents',
    breaks: 'a restarted agent stays excluded',
    file: 'src/domain/placement/choice/failing/streaks.ts',
    find: 'streak.incarnation !== kept',
    replace: 'kept === undefined',
    tests: of(
      fleets,
      'the log, the status and explain name an excluded agent and its error, until it restarts',
    ),
  },
  {
    rule: 'tasks, failing agents',
    breaks: 'a pause that retryAfter asks for counts as a failure',
    file: 'src/domain/placement/choice/failing/outcomes.ts',
    find: 'isAsked ? null :',
    replace: 'false ? null :',
    tests: of(fleets),
  },
  {
    rule: 'tasks, failing agents',
    breaks: 'a final error counts against its agent',
    file: 'src/domain/tasks/decide-attempts.ts',
    find: '!how.isFinal && how.delayMs',
    replace: 'how.delayMs',
    tests: of(rules),
  },
];
