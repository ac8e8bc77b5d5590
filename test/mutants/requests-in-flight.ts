/** Rules for several reports and work messages in flight. */
import { of, type Mutant } from './mutant.ts';

const inFlight = (name: string) => of('simulation/messaging/requests-in-flight', name);
const window = 'src/runtime/messaging/request-window.ts';
const queue = 'src/runtime/agent/reports/report-queue.ts';
const outbox = 'src/runtime/agent/reports/report-outbox.ts';
const unanswered = inFlight('a replica with %s answers no commit');
const dispatch = 'src/runtime/leader/dispatch/dispatch.ts';
const resent = inFlight('after %s, reports are sent again in their first order, and alone until an answer');

const mutants: readonly Omit<Mutant, 'rule'>[] = [
  {
    breaks: 'any number of requests are in flight',
    file: window,
    find: ' && this.flights.length < FLIGHTS_MAX',
    replace: '',
    tests: inFlight('eight requests are in flight at most'),
  },
  {
    breaks: 'the requests in flight have any size',
    file: window,
    find: ' && this.#bytes < BYTES_MAX',
    replace: '',
    tests: inFlight('no request follows those that have 256 KB together'),
  },
  {
    breaks: 'the answer to a request from before a failure opens the window',
    file: window,
    find: '||= flight.isTrial',
    replace: '= true',
    tests: resent,
  },
  {
    breaks: 'overlapping reports exceed the rate limit',
    file: queue,
    find: ' && this.#clock.now() >= this.#overlapsAt',
    replace: '',
    tests: inFlight('requests overlap only below half of the rate limit'),
  },
  {
    breaks: 'a report overtakes an earlier one of its task',
    file: queue,
    find: ' || busy.has(this.#groupOf(report))',
    replace: '',
    tests: inFlight("a task's report waits for its earlier one, and others pass it"),
  },
  {
    breaks: "the reports of an instance's promises overtake each other",
    file: queue,
    find: 'this.#instances.get(id) ?? id',
    replace: 'id',
    tests: inFlight("the ends of an instance's promises keep their order when the first report is lost"),
  },
  {
    breaks: 'reports are sent again in the order of their refusals',
    file: queue,
    find: '.sort((a, b) => a.number - b.number)',
    replace: '',
    tests: resent,
  },
  {
    breaks: 'an assignment is put into a second message',
    file: 'src/runtime/leader/dispatch/work-items.ts',
    find: 'if (isBusy(entry[0])) continue;',
    replace: '',
    tests: inFlight('eight messages are in flight at most, and no assignment is in two of them'),
  },
  {
    breaks: 'an abort overtakes its assignment',
    file: 'src/runtime/leader/dispatch/work-message.ts',
    find: '!isBusy(each.id)',
    replace: 'true',
    tests: inFlight('an abort waits for the answer to its assignment'),
  },
  {
    breaks: 'an agent of an earlier release gets several messages at a time',
    file: dispatch,
    find: "?.includes('pipelining') !== true",
    replace: ' === null',
    tests: inFlight('an agent that has not announced pipelining gets one message at a time'),
  },
  {
    breaks: 'an agent that does not answer gets several messages at a time',
    file: dispatch,
    find: '      box.window.failed();\n      clock',
    replace: '      clock',
    tests: inFlight('after a timeout, work is sent again in its first order, and alone until an answer'),
  },
  {
    breaks: 'an assignment that arrives after its abort runs',
    file: 'src/runtime/agent/assigned-work.ts',
    find: 'this.attempts.neverStart(id, attempt);',
    replace: '',
    tests: inFlight('an assignment that arrives after its abort does not run'),
  },
  {
    breaks: 'a busy agent reads the ledger entry by entry',
    file: outbox,
    find: 'if (this.#reports.isLoneCommit(batch)) this',
    replace: 'this',
    tests: inFlight('the replica is hurried for a commit only while no other task has a report'),
  },
  {
    breaks: 'a standby that awaits its commit pauses between batches',
    file: 'src/nats/ledger/follower.ts',
    find: 'if (consumer?.pull === undefined) return;',
    replace: 'if (consumer?.pull !== null) return;',
    tests: of(
      'integration/pull-batches',
      'a reader gets the entries that it awaits without a pause, and then pauses again',
    ),
  },
  {
    breaks: 'any entry answers the commit in flight',
    file: outbox,
    find: 'task.durable?.commit === commit',
    replace: 'task.durable !== undefined',
    tests: unanswered,
  },
  {
    breaks: "an earlier attempt's commit answers the one in flight",
    file: outbox,
    find: 'task.attempt === attempt',
    replace: 'true',
    tests: unanswered,
  },
  {
    breaks: 'the reply to a commit that the replica has answered is taken for the next one',
    file: outbox,
    find: 'if (settled?.has(report) === true) return;',
    replace: '',
    tests: inFlight(
      'a commit that the replica has answered lets the next one go, and its reply does not answer that',
    ),
  },
  {
    breaks: 'a commit that the replica has answered is sent again, and answered twice',
    file: outbox,
    find: 'sendAgain(unsettledIn(failed));',
    replace: 'sendAgain(batch);',
    tests: inFlight('after %s, what the replica has answered is not sent again'),
  },
  {
    breaks: 'assignments wait until a standby has applied its whole backlog',
    file: 'src/nats/ledger/follower.ts',
    find: 'entry.backlog > 0;',
    replace: 'entry.backlog < 0;',
    tests: of(
      'integration/pull-batches',
      'a backlog of slow entries leaves room for other work, and later entries stay behind it',
    ),
  },
];

export const requestsInFlight: readonly Mutant[] = mutants.map((each) => ({ rule: '6, in flight', ...each }));
