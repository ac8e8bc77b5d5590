/**
 * A leader's lifecycle, from its claim to the last entry of its term (ledger rules 1, 4, 5 and 10 in docs/internals/design.md).
 * The outcomes of ledger reads and appends drive the chart. Only the agent in `leading` makes decisions about tasks and proposals
 * and appends them.
 *
 * The task chart is the child of `leading`, with one instance per task. The instances are not spawned as actors: `table.ts`
 * compiles the child, and the leader steps each task through that table.
 */
import { assign, setup } from 'xstate';
import type { Candidate, ElectionCause, HandoverReason } from '../src/domain/base/events.ts';
import { coordinatorLabels } from './labels.ts';
import { taskMachine } from './task.ts';

export interface Claim {
  readonly cause: ElectionCause;
  readonly candidates: readonly Candidate[];
  /** Monotonic time of the suspicion or request that caused the claim. */
  readonly since: number;
  /** Monotonic time at which a leader last confirmed its leadership to this process; -Infinity if none has. */
  readonly ledAt: number;
  /** Who requested the election; null if it was not requested or the requester is unknown. */
  readonly by: string | null;
}

export type CoordinatorEvent =
  | { readonly type: 'claim'; readonly claim: Claim }
  /** Every entry in the stream has been applied. */
  | { readonly type: 'caughtUp' }
  | { readonly type: 'catchUp.failed' }
  /** Our term-start or handover was stored at the expected sequence. */
  | { readonly type: 'append.committed' }
  /** Another process's entry is at the expected sequence, so that process leads. */
  | { readonly type: 'append.foreign' }
  /** The outcome of the append was not determined in time. The entry may still be stored. */
  | { readonly type: 'append.unresolved' }
  | { readonly type: 'resign'; readonly reason: HandoverReason };

export const coordinatorMachine = setup({
  types: {
    context: {} as { claim: Claim | null },
    events: {} as CoordinatorEvent,
    emitted: {} as { type: 'term.begun' } | { type: 'term.resigned'; reason: HandoverReason },
  },
  actors: { task: taskMachine },
  actions: {
    /** Read the stream's last sequence from its leader and apply what is missing. */
    catchUp: () => undefined,
    /** Append the term-start at the next sequence, by compare-and-set. */
    appendTermStart: (_, _params: { claim: Claim | null }) => undefined,
    claimLost: () => undefined,
    /** Start serving requests, placing tasks, monitoring members and dispatching messages. */
    beginTerm: () => undefined,
    /** Append the handover as the last entry of this term. */
    appendHandover: (_, _params: { reason: HandoverReason }) => undefined,
    /** Stop all effects, discard unacknowledged state and follow the ledger again. */
    endTerm: () => undefined,
  },
}).createMachine({
  id: 'coordinator',
  meta: { labels: coordinatorLabels },
  context: { claim: null },
  initial: 'standby',
  states: {
    standby: {
      description: 'Follows the ledger.',
      on: {
        claim: {
          target: 'catchingUp',
          actions: assign({ claim: ({ event }) => event.claim }),
        },
      },
    },
    catchingUp: {
      entry: 'catchUp',
      on: {
        caughtUp: 'claiming',
        'catchUp.failed': { target: 'standby', actions: 'claimLost' },
      },
    },
    claiming: {
      description: 'The term-start is being appended.',
      entry: { type: 'appendTermStart', params: ({ context }) => ({ claim: context.claim }) },
      on: {
        'append.committed': 'term',
        'append.foreign': { target: 'standby', actions: 'claimLost' },
        'append.unresolved': { target: 'standby', actions: 'claimLost' },
      },
    },
    term: {
      initial: 'leading',
      entry: 'beginTerm',
      exit: 'endTerm',
      on: { 'append.foreign': 'standby', 'append.unresolved': 'standby' },
      states: {
        leading: {
          description: 'The only agent whose appends the ledger accepts.',
          meta: { child: 'task' },
          on: {
            resign: {
              target: 'resigning',
              actions: { type: 'appendHandover', params: ({ event }) => ({ reason: event.reason }) },
            },
          },
        },
        resigning: {
          description: 'The handover is the last entry of the term; no further decisions are made.',
          on: { 'append.committed': '#coordinator.standby' },
        },
      },
    },
  },
});
