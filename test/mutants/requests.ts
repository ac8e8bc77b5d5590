/** Requests and their answers. */
import { of, type Mutant } from './mutant.ts';

const rule = 'requests and answers';

export const requests: readonly Mutant[] = [
  {
    rule,
    breaks: 'a late answer changes what a running caller was shown',
    file: 'src/domain/workflows/apply-requests.ts',
    find: 'if (!mayBeRunning(task)) renewAnswer',
    replace: 'renewAnswer',
    tests: of(
      'workflows/failed-callees',
      'an answer that comes while the caller runs waits for the end of that attempt',
    ),
  },
  {
    rule,
    breaks: 'a failed caller does not get a late answer before that expires',
    file: 'src/domain/workflows/apply-requests.ts',
    find: 'if (!mayBeRunning(task)) renewAnswer(state, task, listed);',
    replace: '',
    tests: of(
      'workflows/failed-callees',
      'a caller that is retried 180000 ms after its callee gets the answer',
    ),
  },
  {
    rule,
    breaks: 'a caller waits again for a callee that is still failed',
    file: 'src/domain/workflows/apply-requests.ts',
    find: "state.tasks.head(request.id)?.status !== 'failed' &&",
    replace: '',
    tests: of(
      'workflows/failed-callees',
      'a caller that is retried first is warned, and loses nothing by failing again',
    ),
  },
  {
    rule,
    breaks: 'a second failure of the callee is told again',
    file: 'src/domain/workflows/apply-requests.ts',
    find: ' || caller.isTold === true) return;',
    replace: ') return;',
    tests: of('workflows/failed-callees', 'a callee may fail again after its caller was deleted'),
  },
  {
    rule,
    breaks: 'format 5 keeps the request of a caller that was told',
    file: 'src/domain/workflows/apply-requests.ts',
    find: 'if (state.format < introducedIn.lateAnswers) return;',
    replace: '',
    tests: of('migrations/histories'),
  },
  {
    rule,
    breaks: 'an answer leaves before its commit',
    file: 'src/runtime/leader/waits/client-waits.ts',
    find: 'this.#answers.open(wait, waiter)',
    replace:
      'this.#answers.open(wait, { format: waiter.format, settle: (result) => waiter.settle(result, true) })',
    tests: of('simulation/answers/answers', 'no answer leaves before its entry is committed'),
  },
  {
    rule: 'requests, room',
    breaks: 'a request beyond the open children is rejected',
    file: 'src/sdk/steps/kinds/request.ts',
    find: 'open.size < OPEN_CHILDREN_MAX',
    replace: 'open.size < Infinity',
    tests: of('workflows/wide-fan-out'),
  },
  {
    rule,
    breaks: 'a ticket is published',
    file: 'src/runtime/reads/events/public-fields.ts',
    find: 'request: false',
    replace: 'request: true',
    tests: of(
      'simulation/answers/answers',
      'neither a ticket nor an answer is on a public subject, or in a view',
    ),
  },
  {
    rule,
    breaks: 'an answer is published',
    file: 'src/runtime/reads/events/public-fields.ts',
    find: 'answers: false',
    replace: 'answers: true',
    tests: of(
      'simulation/answers/answers',
      'neither a ticket nor an answer is on a public subject, or in a view',
    ),
  },
  {
    rule,
    breaks: 'an accepted request is answered with null',
    file: 'src/domain/workflows/apply-requests.ts',
    find: ' && event.accepted?.includes(number) !== true',
    replace: '',
    tests: of(
      'workflows/requests',
      'an accepted request stays open across suspensions, and may be answered out of order or inside a step',
    ),
  },
  {
    rule,
    breaks: 'the caller of a request that is passed on is told that it has no answer',
    file: 'src/domain/workflows/apply-requests.ts',
    find: '!isPassedOn(state, task, request)',
    replace: 'true',
    tests: of('workflows/requests', 'unread requests pass to a successor, and accepted ones do not'),
  },
  {
    rule,
    breaks: 'a handler goes on before its answer is stored',
    file: 'src/sdk/steps/kinds/accept.ts',
    find: "stored: 'first'",
    replace: "stored: 'lazily'",
    tests: of(
      'workflows/requests',
      'the first answer counts, and is stored although the handler then throws',
    ),
  },
  {
    rule,
    breaks: 'a second request takes the ticket of another',
    file: 'src/domain/answers/decide-answers.ts',
    find: 'isTicketUsed(context.state, each)',
    replace: 'false',
    tests: of(
      'simulation/answers/answers',
      'a client in JSON gets the answer of its own ticket, which no other request can use',
    ),
  },
  {
    rule,
    breaks: 'answers expire while no leader can deliver them',
    file: 'src/domain/answers/answers-feature.ts',
    find: 'leaderSince + NEW_TERM_GRACE_MS',
    replace: '0',
    tests: of('simulation/answers/answers', 'an answer outlasts an outage that is longer than its time'),
  },
  {
    rule,
    breaks: 'an answer goes while its key lives',
    file: 'src/domain/answers/answer-tables.ts',
    find: '?.ticket === ticket',
    replace: "?.ticket === ''",
    tests: of('simulation/answers/answers', 'gives every client the first answer for as long as it lives'),
  },
  {
    rule,
    breaks: 'an answer outlives the deletion of its task',
    file: 'src/domain/answers/decide-answers.ts',
    find: 'chains.has(chainOf(id))',
    replace: 'ids.includes(id)',
    tests: of(
      'simulation/answers/answers',
      'deleting a task removes its open requests, and the answers of its whole chain',
    ),
  },
  {
    rule,
    breaks: 'a batch forgets which of its events were ignored',
    file: 'src/wire/messages/ignored-events.ts',
    find: '?? 0) > number',
    replace: '?? 0) > Infinity',
    tests: of('machines/answers', 'each request is told whether its event was ignored, and never wrongly'),
  },
];
