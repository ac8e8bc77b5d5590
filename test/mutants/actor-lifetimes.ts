/** The rules that keep the stored calls of an actor, repeat its reminders, and end it when it is idle. */
import { of, type Mutant } from './mutant.ts';

const stored = 'Stored work is not lost to a passing condition';
const busy = (name: string) => of('plain-actors/busy-recipients', name);
const repeats = 'A repeating reminder has at most one stored call, and never stops by itself';
const repeating = (name: string) => of('plain-actors/repeating-reminders', name);
const ends = 'Only an actor that is idle ends by itself';
const idle = (name: string) => of('plain-actors/idle', name);

export const actorLifetimes: readonly Mutant[] = [
  {
    rule: stored,
    breaks: 'a client overtakes the delayed calls of an actor',
    file: 'src/domain/tasks/decide-send.ts',
    find: 'delayed === undefined && hasCapacityFor',
    replace: 'hasCapacityFor',
    tests: busy('the sends of a method are delayed, and nothing overtakes them'),
  },
  {
    rule: stored,
    breaks: 'a request overtakes the delayed messages of its own method',
    file: 'src/domain/reports/sends.ts',
    find: 'messages.some(overtakes)',
    replace: 'false',
    tests: busy('a request does not overtake the delayed messages of its method to a workflow'),
  },
  {
    rule: stored,
    breaks: 'two actors wait for room in each other for ever',
    file: 'src/domain/reports/sends.ts',
    find: 'recipient, blockersOf)',
    replace: 'recipient)',
    tests: busy('when %s'),
  },
  {
    rule: stored,
    breaks: 'a call is refused for a wait that room has ended',
    file: 'src/domain/reports/sends.ts',
    find: 'isMoving || lackOfCapacity(state, task, [outgoing]) === null',
    replace: 'false',
    tests: busy(
      'a method waits once the backlog is full too, and a wait that room has ended closes no cycle',
    ),
  },
  {
    rule: stored,
    breaks: 'a method goes on waiting when there is room',
    file: 'src/domain/messages/mailbox-waits.ts',
    find: "context.emit({ type: 'task.due', id });",
    replace: '',
    tests: busy('the requests of methods wait, and go on as soon as there is room'),
  },
  {
    rule: stored,
    breaks: 'a failed actor stores a call whose caller waits',
    file: 'src/domain/tasks/recipients.ts',
    find: ' && outgoing.request === undefined',
    replace: '',
    tests: busy('stores one-way calls and reminders, and refuses those that wait for an answer'),
  },
  {
    rule: repeats,
    breaks: 'the calls of a slow reminder pile up',
    file: 'src/domain/messages/routes.ts',
    find: '(message) => !isUnread(state, message)',
    replace: '() => true',
    tests: repeating('times are skipped while its call runs, and other reminders pass it'),
  },
  {
    rule: repeats,
    breaks: 'a missed time is made up for when the call has ended',
    file: 'src/domain/messages/messages-feature.ts',
    find: '{ ...resumed, dueAt: nextTimeOf(reminder, state.at) }',
    replace: 'resumed',
    tests: repeating('times are skipped while its call runs, and other reminders pass it'),
  },
  {
    rule: ends,
    breaks: 'an actor with a reminder ends',
    file: 'src/domain/tasks/idle-actors.ts',
    find: 'if (hasWorkAhead(state, id)) durable',
    replace: 'if (false) durable',
    tests: idle('is not idle while it has a reminder, and counts anew when that is cancelled'),
  },
  {
    rule: ends,
    breaks: 'an actor ends with a call that has yet to wake it',
    file: 'src/domain/tasks/idle-actors.ts',
    find: 'durable?.sent === 0 ?',
    replace: 'durable !== undefined ?',
    tests: of('unit/plain-actors/idle-actors'),
  },
  {
    rule: ends,
    breaks: 'an actor with a state expires',
    file: 'src/domain/tasks/expiry.ts',
    find: "if (kindOf(task) === 'actor') return",
    replace: 'if (idleEndOf(task) !== null) return',
    tests: idle('does not apply to an actor that has a state, and warns once'),
  },
];
