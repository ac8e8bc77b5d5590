/** Polls for the assignments of tasks and the decisions of proposals, and for the outcomes that a wait session has refused. */
import type { EndStatus } from '../../domain/base/state.ts';
import { endStatuses, isOneOf } from '../../domain/base/statuses.ts';
import { ConclaveError, errorOf, namingFleet, problem, type Problem } from '../../domain/base/errors.ts';
import { missingTaskText } from '../../domain/tasks/missing-task.ts';
import type { Clock, Subscription } from '../../ports.ts';
import type { OutcomeView, ProposalView } from '../../wire/views/views.ts';
import { PendingResults, isFinal } from './pending-results.ts';
import type { Caller } from './caller.ts';
import type { Item } from './event-subscription.ts';
import { plainAwait, type Awaiter } from './awaiter.ts';

export interface Assigned {
  readonly agent: string;
  readonly attempt: number;
}

/** The outcome of a task that has ended. */
export type EndedView = OutcomeView & { readonly status: EndStatus };

export interface OutcomePoller {
  readonly outcomes: PendingResults<EndedView>;
  readonly assignments: PendingResults<Assigned>;
  readonly decisions: PendingResults<ProposalView>;
  /** Rejects all waits with this problem. */
  close(why: Problem): void;
}

export interface OutcomePollerOptions {
  readonly clock: Clock;
  readonly wait: Awaiter;
  readonly caller: Caller;
  readonly onItems: (kind: string, listen: (item: Item) => void) => Subscription;
}

/** How long the leader holds a long poll. It must be shorter than the timeout of one try (`TRY_MS` in caller.ts). */
const OUTCOMES_MS = 1_500;
/** Options for background polls, which nobody awaits directly and which ignore the client's `timeoutMs`. */
const behind = { timeoutMs: 120_000, wait: plainAwait };
/** Polling interval. Events arrive sooner, but can be missed. */
const POLL_MS = 1_000;

export function pollOutcomes({ clock, wait, caller, onItems }: OutcomePollerOptions): OutcomePoller {
  const askFor = async <T>(
    of: PendingResults<T>,
    question: { readonly ids: readonly string[]; readonly waitMs?: number },
    tell: (outcome: OutcomeView) => void,
  ): Promise<void> => {
    const { outcomes, dropped } = await caller.call('outcomes', question, behind);
    outcomes.forEach((outcome, i) => {
      // A null outcome carries no id, but outcomes are then in the order of the requested ids.
      const id = question.ids[i] ?? '';
      if (outcome === null)
        of.fail(
          id,
          errorOf(
            namingFleet(
              problem('NOT_FOUND', missingTaskText(id, dropped?.includes(id) === true)),
              caller.fleet,
            ),
          ),
        );
      else tell(outcome);
    });
  };
  const outcomes: PendingResults<EndedView> = new PendingResults<EndedView>({
    clock,
    wait,
    pauseMs: 0,
    ask: (ids) =>
      askFor(outcomes, { ids, waitMs: OUTCOMES_MS }, (outcome) => {
        if (hasEnded(outcome)) outcomes.settle(outcome.id, outcome);
      }),
  });
  const assignments: PendingResults<Assigned> = new PendingResults<Assigned>({
    clock,
    wait,
    pauseMs: POLL_MS,
    listen: () =>
      onItems('task.assigned', ({ id, agent, attempt }) => {
        if (typeof id === 'string' && typeof agent === 'string' && typeof attempt === 'number')
          assignments.settle(id, { agent, attempt });
      }),
    ask: (ids) =>
      askFor(assignments, { ids }, (outcome) => {
        const { id, agent, attempt, status } = outcome;
        if (agent !== null) assignments.settle(id, { agent, attempt });
        else if (hasEnded(outcome))
          assignments.fail(id, new ConclaveError('ALREADY_ENDED', `task ${id} is ${status}`));
      }),
  });
  const askDecisions = async (ids: readonly string[]): Promise<void> => {
    for (const id of ids) {
      // Events announce the decisions of all clients, and an event may have settled this wait during an earlier read.
      if (!decisions.isAwaited(id)) continue;
      try {
        const proposal = await caller.call('proposal', { id }, behind);
        if (proposal.status !== 'open') decisions.settle(id, proposal);
      } catch (error) {
        if (isFinal(error)) decisions.fail(id, error);
        else throw error;
      }
    }
  };
  const decisions: PendingResults<ProposalView> = new PendingResults<ProposalView>({
    clock,
    wait,
    pauseMs: POLL_MS,
    listen: () =>
      onItems('proposal.decided', ({ id }) => {
        void askDecisions([String(id)]).catch(() => undefined);
      }),
    ask: askDecisions,
  });
  return {
    outcomes,
    assignments,
    decisions,
    close: (why) => {
      for (const each of [outcomes, assignments, decisions]) each.close(why);
    },
  };
}

function hasEnded(outcome: OutcomeView): outcome is EndedView {
  return isOneOf(endStatuses, outcome.status);
}
