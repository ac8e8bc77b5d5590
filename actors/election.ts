/**
 * Selects which agent tries to lead, using the bully algorithm (Garcia-Molina, "Elections in a Distributed Computing System",
 * 1982). Safety does not depend on it: a claimant must still win the ledger's compare-and-set.
 *
 * A candidate that knows every score and ranks first claims immediately. Any other candidate waits for a delay that depends on its
 * rank, announces itself, and gives higher-ranked candidates time to answer. A candidate that answers also campaigns.
 */
import { assign, setup } from 'xstate';
import type { ElectionCause } from '../src/domain/base/events.ts';
import { electionLabels } from './labels.ts';

export type ElectionEvent =
  /** The leader is gone, is unresponsive, resigned or handed over; or an election was requested. */
  | { readonly type: 'vacancy'; readonly cause: ElectionCause; readonly now: number }
  /** The leader answered a probe, or an entry of its term arrived. */
  | { readonly type: 'leader.alive' }
  /** Another agent announced its candidacy. */
  | { readonly type: 'candidacy'; readonly from: string; readonly isBetter: boolean; readonly now: number }
  /** A higher-ranked agent replied that it is campaigning too. */
  | { readonly type: 'answer'; readonly from: string }
  /** Another agent appended a newer term-start. */
  | { readonly type: 'term.started' }
  | { readonly type: 'claim.won' }
  | { readonly type: 'claim.lost' }
  /** Our term is over. */
  | { readonly type: 'term.over' }
  /** Enough other agents are standbys, so this one may go dormant. */
  | { readonly type: 'dismissed' }
  /** This agent was named a standby, or it no longer hears from any leader. */
  | { readonly type: 'called' };

export interface ElectionContext {
  cause: ElectionCause;
  /** Monotonic time at which the vacancy was noticed. */
  since: number;
  /** Higher-ranked agents that answered but did not claim in time. They are ignored for the rest of this election. */
  ignored: readonly string[];
  deferredTo: string | null;
}

export const electionMachine = setup({
  types: { context: {} as ElectionContext, events: {} as ElectionEvent },
  guards: {
    /** Caught up, able to append, electable, not draining. */
    canLead: () => true,
    /** This agent receives heartbeats from every possible candidate and outranks them all. */
    isKnownBest: () => false,
    isIgnored: ({ context, event }) =>
      (event.type === 'candidacy' || event.type === 'answer') && context.ignored.includes(event.from),
    isBetterAndNotIgnored: ({ context, event }) =>
      event.type === 'candidacy' && event.isBetter && !context.ignored.includes(event.from),
  },
  actions: {
    announceCandidacy: () => undefined,
    /** Tell a lower-ranked candidate that this agent is campaigning. */
    answer: () => undefined,
    /** Hand the claim to the coordinator. */
    claim: (_, _params: { cause: ElectionCause; since: number }) => undefined,
    announceVictory: () => undefined,
    /** Stop following the ledger and receiving heartbeats. */
    sleep: () => undefined,
    /** Resume following the ledger, receiving heartbeats and probing the leader. */
    wake: () => undefined,
    noteVacancy: assign(({ event }) =>
      event.type === 'vacancy' ? { cause: event.cause, since: event.now, ignored: [], deferredTo: null } : {},
    ),
    noteDeferral: assign(({ event }) =>
      event.type === 'answer' || event.type === 'candidacy' ? { deferredTo: event.from } : {},
    ),
    ignoreDeferredTo: assign(({ context }) =>
      context.deferredTo === null ? {} : { ignored: [...context.ignored, context.deferredTo] },
    ),
  },
  delays: { candidacyDelay: 0, answerWindow: 0, claimWindow: 0 },
}).createMachine({
  id: 'election',
  meta: { labels: electionLabels },
  context: { cause: 'start', since: 0, ignored: [], deferredTo: null },
  initial: 'dormant',
  states: {
    follower: {
      description: 'Another agent leads, or the leader has not been missed yet.',
      on: {
        vacancy: { guard: 'canLead', target: 'campaigning', actions: 'noteVacancy' },
        dismissed: 'dormant',
      },
    },
    dormant: {
      description: 'Electable, but not needed: it has just joined, or there are enough standbys.',
      entry: 'sleep',
      exit: 'wake',
      on: { called: 'follower' },
    },
    campaigning: {
      initial: 'delaying',
      on: {
        'leader.alive': 'follower',
        'term.started': 'follower',
        answer: [{ guard: 'isIgnored' }, { target: 'deferring', actions: 'noteDeferral' }],
        candidacy: [
          { guard: 'isBetterAndNotIgnored', target: 'deferring', actions: 'noteDeferral' },
          { guard: 'isIgnored' },
          { actions: 'answer' },
        ],
      },
      states: {
        delaying: {
          description:
            'Better-ranked candidates wait less, so the best one claims first and claims rarely collide.',
          after: { candidacyDelay: 'standing' },
        },
        standing: {
          entry: 'announceCandidacy',
          always: { guard: 'isKnownBest', target: '#election.claiming' },
          after: { answerWindow: '#election.claiming' },
        },
      },
    },
    deferring: {
      description: 'A better candidate is campaigning. It is ignored if it does not claim in time.',
      on: { 'leader.alive': 'follower', 'term.started': 'follower' },
      after: { claimWindow: { target: 'campaigning', actions: 'ignoreDeferredTo' } },
    },
    claiming: {
      entry: { type: 'claim', params: ({ context }) => ({ cause: context.cause, since: context.since }) },
      on: { 'claim.won': 'leading', 'claim.lost': 'follower' },
    },
    leading: {
      entry: 'announceVictory',
      on: {
        'term.over': 'follower',
        candidacy: { actions: 'announceVictory' },
      },
    },
  },
});
