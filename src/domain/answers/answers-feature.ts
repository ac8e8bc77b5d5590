/** How answers leave the state, and the check that no caller waits in vain. `workflows/apply-requests.ts` has how they enter it. */
import { present } from '../../lib/assert.ts';
import type { Feature, InvariantCheck, TimerSource } from '../base/feature.ts';
import type { TaskId } from '../base/ids.ts';
import { isEnded, type FleetState } from '../base/state.ts';
import { dropAnswer, requestsTo, retireAnswer } from './answer-tables.ts';
import { ANSWER_KEPT_MS } from './answers-model.ts';
import { decideExpiredAnswers } from './decide-answers.ts';

/** Answers expire in batches that are at least this far apart. */
const EXPIRY_INTERVAL_MS = 10_000;
/** No caller can fetch its answer while the fleet has no leader, so a new leader lets none expire for this long. */
const NEW_TERM_GRACE_MS = 30_000;

const expiry: TimerSource = {
  name: 'answers.expiry',
  ids: () => ['next'],
  changedBy: { 'answers.expired': 'all' },
  // Only the first of the due answers sets the time, and it does so to exactly this value.
  changedByTask: ({ answersExpireAt, at }) => (answersExpireAt === at + ANSWER_KEPT_MS ? 'next' : null),
  dueAt: ({ answersExpireAt, leaderSince }) =>
    answersExpireAt === null ? null : Math.max(answersExpireAt, leaderSince + NEW_TERM_GRACE_MS),
  fire: decideExpiredAnswers,
};

export const answersFeature: Feature<'answers'> = {
  apply: {
    'answers.delivered': (state, { tickets }) => {
      for (const ticket of tickets)
        retireAnswer(state, present(state.dueAnswers.byTicket.get(ticket), 'a delivered answer'));
    },
    'answers.expired': (state) => {
      state.answersExpireAt = null;
      for (const answer of state.dueAnswers.byTicket.values()) {
        if (answer.at + ANSWER_KEPT_MS > state.at) {
          state.answersExpireAt = Math.max(answer.at + ANSWER_KEPT_MS, state.at + EXPIRY_INTERVAL_MS);
          return;
        }
        retireAnswer(state, answer);
      }
    },
    'answers.dropped': (state, { tickets }) => {
      for (const table of [state.dueAnswers, state.keyedAnswers])
        for (const ticket of tickets) dropAnswer(state, table, ticket);
    },
  },
  timers: [expiry],
  checkState: (state, check) => {
    const { openRequests, dueAnswers, keyedAnswers, answersExpireAt, keys } = state;
    for (const id of openRequests.byTask.keys()) checkCallee(state, id, check);
    check(dueAnswers.byTicket.size === 0 || answersExpireAt !== null, 'the due answers never expire');
    for (const { id, key = '' } of keyedAnswers.byTicket.values())
      check(keys.has(key), `task ${id}: an answer has outlived its key`);
  },
  checkChanges: (state, check, { tasks }) => {
    for (const id of tasks) if (requestsTo(state, id) !== undefined) checkCallee(state, id, check);
  },
};

function checkCallee({ tasks }: FleetState, id: TaskId, check: InvariantCheck): void {
  const task = tasks.peek(id);
  check(
    task !== undefined && (!isEnded(task) || task.status === 'failed'),
    `task ${id}: has open requests, and can answer none`,
  );
}
