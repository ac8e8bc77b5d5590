/** A message that was published in time beats a timeout, and a failed recipient neither blocks a source nor loses its messages. */
import { of, type Mutant } from './mutant.ts';

const timeouts = (name: string) => of('sources/timeouts', name);
const passing = (name: string) => of('sources/passing', name);
const catchingUp = timeouts(
  'a machine that catches up sets and clears its delays as it would have live, and later events wait behind them',
);

export const sources: readonly Mutant[] = [
  {
    breaks: 'a reminder fires while its source is behind',
    file: 'src/domain/fleet/timers.ts',
    find: ' && this.#sourceHolds?.hold(next) !== true',
    replace: '',
    tests: timeouts('a reminder waits for the message that replaces it'),
  },
  {
    breaks: "a late message overtakes an instance's reminder",
    file: 'src/runtime/leader/leader.ts',
    find: 'releaseDueReminders(context);',
    replace: '',
    tests: timeouts('a late message that recalls an instance waits behind its reminder'),
  },
  {
    breaks: 'an instance that an event has woken fires a timer that must wait',
    file: 'src/machines/agenda.ts',
    find: 'first.at > deliveredUntil',
    replace: 'false',
    tests: catchingUp,
  },
  {
    breaks: 'a workflow that a message has woken ends a wait by a timer that must wait',
    file: 'src/sdk/steps/journal/open-waits.ts',
    find: 'mayHold ? due.findIndex(isHeld) : -1',
    replace: '-1',
    tests: timeouts(
      "a client's late message waits behind a held timeout, and hides no message that was published in time",
    ),
  },
  {
    breaks: 'a message counts from its delivery',
    file: 'src/domain/workflows/apply-workflow.ts',
    find: 'event.routed?.at ?? ',
    replace: '',
    tests: catchingUp,
  },
  {
    breaks: 'an old stream raises old alarms',
    file: 'src/domain/sources/plan-commit.ts',
    find: 'Math.max(earliest, (timeInCause',
    replace: 'Math.max(0, (timeInCause',
    tests: timeouts('after a seek, old messages count from the seek, and so raise no old alarms'),
  },
  {
    breaks: 'timers wait for a source that waits for them to make room in the fleet',
    file: 'src/domain/fleet/source-holds.ts',
    find: '!this.#lacksRoom(source)',
    replace: 'true',
    tests: timeouts('no timer waits for a source that lacks room in the fleet'),
  },
  {
    breaks: 'a timer waits for a source that waits for its task',
    file: 'src/domain/sources/delivered-until.ts',
    find: "routeOf(state, messages[0], state.at).kind !== 'room'",
    replace: 'true',
    tests: timeouts('no timer waits for a source that lacks room %s'),
  },
  {
    breaks: 'a deployment of a source lets the timers of its types fire',
    file: 'src/domain/sources/fed-types.ts',
    find: 'deliveredUntil >= (currentAttempt(task)?.assignedAt ?? 0)',
    replace: 'true',
    tests: timeouts("a new version inherits the former one's types until it has caught up"),
  },
  {
    breaks: 'the timers of a passed recipient fire before it has its messages',
    file: 'src/domain/sources/delivered-until.ts',
    find: 'until: passed.deliveredUntil',
    replace: 'until: Infinity',
    tests: passing('the timers of a passed recipient wait for its messages'),
  },
  {
    breaks: 'a message overtakes the passed ones of its recipient',
    file: 'src/domain/sources/commits.ts',
    find: 'if (blocked === undefined) return null;',
    replace: 'if (blocked === undefined || true) return null;',
    tests: passing(
      'a message that also has an item for another recipient stalls the source until the first has caught up',
    ),
  },
  {
    breaks: 'passed messages that the stream has dropped are lost in silence',
    file: 'src/domain/sources/passed-recipients.ts',
    find: 'lost: count }',
    replace: 'lost: 0 }',
    tests: passing(
      'passed messages that the stream drops are reported on their recipient, and the source reads on',
    ),
  },
];
