/**
 * An agent, as three parallel regions:
 * - `lifecycle`: connect, join, work, leave. It only counts running attempts; the runtime runs the handlers.
 * - `heartbeat`: decides when each heartbeat is sent. It keeps sending while the agent is offline or leaving.
 * - `voting`: calls the vote handler, sends the ballot, and resends it until a leader answers.
 *
 * Events carry no payloads and no proposal data, because inspectors receive every event.
 */
import { setup, stateIn } from 'xstate';
import { agentLabels } from './labels.ts';

export type AgentEvent =
  | { readonly type: 'connection.up' }
  | { readonly type: 'connection.lost' }
  | { readonly type: 'join.accepted' }
  /** Temporary refusal: there is no leader, or the current holder of the id is not responding. */
  | { readonly type: 'join.postponed' }
  /** Permanent refusal: the profile is invalid, or a live agent holds the id. */
  | { readonly type: 'join.refused' }
  /** The leader does not know this incarnation: join again. */
  | { readonly type: 'membership.unknown' }
  /** Membership has ended permanently: another incarnation holds the id, or the agent was removed. */
  | { readonly type: 'expelled' }
  /** The number of running attempts or of slots changed. */
  | { readonly type: 'load.changed'; readonly running: number; readonly slots: number }
  | { readonly type: 'leave' }
  | { readonly type: 'leave.answered' }
  /** Raised by XState when `lifecycle` reaches `left`. */
  | { readonly type: 'xstate.done.state.lifecycle' }
  /** The process became a standby or the leader. Others rely on its heartbeats from now on, even before it has joined. */
  | { readonly type: 'role.changed' }
  /** A change that the fleet must learn immediately. */
  | { readonly type: 'heartbeat.now' }
  /** A frequent change: health, load or progress. */
  | { readonly type: 'heartbeat.soon' }
  | { readonly type: 'vote.requested'; readonly proposal: string }
  | { readonly type: 'ballot.ready'; readonly proposal: string }
  /** A vote closed while its handler was running. */
  | { readonly type: 'vote.closed' }
  /** No answer, or a temporary refusal. */
  | { readonly type: 'ballot.failed' }
  /** A leader counted a ballot or refused it permanently. */
  | { readonly type: 'ballot.answered' };

export const agentMachine = setup({
  types: { events: {} as AgentEvent },
  guards: {
    isFull: ({ event }) => event.type === 'load.changed' && event.running >= event.slots,
    isIdle: ({ event }) => event.type === 'load.changed' && event.running === 0,
    isJoining: stateIn({ lifecycle: { online: 'joining' } }),
    /** The next heartbeat is due later than the current interval allows. */
    isIntervalShorter: () => false,
    /** Every ballot is answered, but the vote handler is still running for another proposal. */
    isOnlyDeciding: () => false,
    hasNoOpenVote: () => true,
  },
  actions: {
    requestJoin: () => undefined,
    startWorking: () => undefined,
    /** Abort running attempts and stop sending messages. */
    stopWorking: () => undefined,
    /** Ask the leader to stop assigning tasks to this agent. */
    announceDrain: () => undefined,
    /** Abort running attempts so that the leader can reassign their tasks. */
    handBack: () => undefined,
    requestLeave: () => undefined,
    /** Note when the next heartbeat is due. */
    beginInterval: () => undefined,
    /** Note how late the interval's timer fired. */
    measureLag: () => undefined,
    sendHeartbeat: () => undefined,
    /** Call the vote handler, unless it has already decided. */
    decide: () => undefined,
    sendBallot: () => undefined,
    /** Send every ballot whose request failed. */
    resendBallots: () => undefined,
  },
  delays: {
    joinRetry: 0,
    leaveWork: 0,
    leavePatience: 0,
    heartbeatInterval: 1_000,
    heartbeatGap: 0,
    ballotRetry: 0,
  },
}).createMachine({
  id: 'agent',
  meta: { labels: agentLabels },
  type: 'parallel',
  states: {
    lifecycle: {
      id: 'lifecycle',
      initial: 'online',
      states: {
        online: {
          initial: 'connecting',
          on: {
            'connection.lost': 'offline',
            expelled: 'left',
          },
          states: {
            connecting: { on: { 'connection.up': 'joining', leave: '#lifecycle.left' } },
            joining: {
              initial: 'asking',
              on: {
                'join.accepted': 'active',
                'join.refused': '#lifecycle.left',
                leave: '#lifecycle.leaving.goodbye',
              },
              states: {
                asking: { entry: 'requestJoin', on: { 'join.postponed': 'waiting' } },
                waiting: { after: { joinRetry: 'asking' } },
              },
            },
            active: {
              initial: 'idle',
              entry: 'startWorking',
              on: {
                'load.changed': [
                  { guard: 'isFull', target: '.full' },
                  { guard: 'isIdle', target: '.idle' },
                  { target: '.busy' },
                ],
                'membership.unknown': 'joining',
                leave: '#lifecycle.leaving',
              },
              states: { idle: {}, busy: {}, full: {} },
            },
            where: { type: 'history', history: 'deep' },
          },
        },
        offline: {
          description: 'Handlers keep running; their reports are queued.',
          on: { 'connection.up': 'online.where', leave: 'leaving' },
        },
        leaving: {
          description: 'Leaving was requested. Reconnecting does not restart the timers.',
          initial: 'draining',
          on: { 'membership.unknown': 'left' },
          states: {
            draining: {
              description: 'Finishes its running tasks.',
              entry: 'announceDrain',
              on: { 'load.changed': { guard: 'isIdle', target: 'goodbye' } },
              after: { leaveWork: { target: 'goodbye', actions: 'handBack' } },
            },
            goodbye: {
              entry: 'requestLeave',
              on: { 'leave.answered': '#lifecycle.left' },
              after: { leavePatience: '#lifecycle.left' },
            },
          },
        },
        left: { type: 'final', entry: 'stopWorking' },
      },
    },
    heartbeat: {
      initial: 'silent',
      on: { 'xstate.done.state.lifecycle': '.stopped' },
      states: {
        silent: {
          on: { 'join.accepted': { guard: 'isJoining', target: 'beating' }, 'role.changed': 'beating' },
        },
        beating: {
          initial: 'steady',
          entry: ['beginInterval', 'sendHeartbeat'],
          after: { heartbeatInterval: { target: 'beating', reenter: true, actions: 'measureLag' } },
          on: {
            'role.changed': { target: 'beating', reenter: true },
            'heartbeat.now': [
              { guard: 'isIntervalShorter', target: 'beating', reenter: true },
              { actions: 'sendHeartbeat' },
            ],
          },
          states: {
            steady: { on: { 'heartbeat.soon': 'early' } },
            early: {
              description: 'Further changes share the early heartbeat, which bounds the rate.',
              after: { heartbeatGap: { target: 'steady', actions: 'sendHeartbeat' } },
            },
          },
        },
        stopped: { type: 'final' },
      },
    },
    voting: {
      description: 'With several open votes, the state is that of the most advanced one.',
      initial: 'idle',
      on: { 'vote.requested': { actions: 'decide' }, 'ballot.ready': { actions: 'sendBallot' } },
      states: {
        idle: { on: { 'vote.requested': { target: 'deciding', actions: 'decide' } } },
        deciding: {
          on: {
            'ballot.ready': { target: 'casting', actions: 'sendBallot' },
            'vote.closed': { guard: 'hasNoOpenVote', target: 'idle' },
          },
        },
        casting: {
          on: {
            'ballot.failed': 'retrying',
            'ballot.answered': [
              { guard: 'isOnlyDeciding', target: 'deciding' },
              { guard: 'hasNoOpenVote', target: 'idle' },
            ],
          },
        },
        retrying: { after: { ballotRetry: { target: 'casting', actions: 'resendBallots' } } },
      },
    },
  },
});
