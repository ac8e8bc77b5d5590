/**
 * Display labels of the statecharts, attached to each machine as `meta.labels`. The names of states, events and guards are
 * released and cannot change; these labels can.
 */

/** Keyed by the names that `conclave graph --format json` prints. */
export interface ChartLabels {
  readonly states: Readonly<Record<string, string>>;
  readonly events: Readonly<Record<string, string>>;
  readonly guards: Readonly<Record<string, string>>;
}

export const agentLabels: ChartLabels = {
  states: {
    online: 'Online',
    'online.connecting': 'Connecting',
    'online.joining': 'Joining',
    'online.joining.asking': 'Asking to join',
    'online.joining.waiting': 'Waiting to ask again',
    'online.active': 'Member',
    'online.active.idle': 'Idle',
    'online.active.busy': 'Busy',
    'online.active.full': 'All slots in use',
    'online.where': 'Resume where it was',
    offline: 'Offline',
    leaving: 'Leaving',
    'leaving.draining': 'Finishing its tasks',
    'leaving.goodbye': 'Telling the leader',
    left: 'Left',
    heartbeat: 'Heartbeats',
    'heartbeat.silent': 'Not started',
    'heartbeat.beating': 'Sending',
    'heartbeat.beating.steady': 'On schedule',
    'heartbeat.beating.early': 'Next one is early',
    'heartbeat.stopped': 'Stopped',
    voting: 'Voting',
    'voting.idle': 'No open vote',
    'voting.deciding': 'Deciding',
    'voting.casting': 'Sending its ballot',
    'voting.retrying': 'Waiting to resend',
  },
  events: {
    'connection.up': 'connected to NATS',
    'connection.lost': 'connection lost',
    'join.accepted': 'join accepted',
    'join.postponed': 'cannot join yet',
    'join.refused': 'join refused',
    'membership.unknown': 'unknown to the leader',
    expelled: 'removed or replaced',
    'load.changed': 'load changed',
    leave: 'asked to leave',
    'leave.answered': 'leader confirmed',
    'after joinRetry': 'retry delay passed',
    'after leaveWork': 'grace period ended',
    'after leavePatience': 'no answer in time',
    done: 'agent left',
    'role.changed': 'became standby or leader',
    'heartbeat.now': 'urgent change',
    'heartbeat.soon': 'health, load or progress changed',
    'after heartbeatInterval': 'interval passed',
    'after heartbeatGap': 'minimum gap passed',
    'vote.requested': 'asked to vote',
    'vote.closed': 'vote closed',
    'ballot.ready': 'ballot ready',
    'ballot.failed': 'ballot not acknowledged',
    'ballot.answered': 'ballot acknowledged',
    'after ballotRetry': 'retry delay passed',
  },
  guards: {
    isFull: 'no slot is free',
    isIdle: 'no task is running',
    isJoining: 'it is joining',
    isIntervalShorter: 'the interval was shortened',
    isOnlyDeciding: 'another vote is undecided',
    hasNoOpenVote: 'no vote is left',
  },
};

export const electionLabels: ChartLabels = {
  states: {
    follower: 'Following',
    dormant: 'Dormant',
    campaigning: 'Campaigning',
    'campaigning.delaying': 'Waiting its turn',
    'campaigning.standing': 'Candidacy announced',
    deferring: 'Yielding to a better candidate',
    claiming: 'Claiming the ledger',
    leading: 'Leading',
  },
  events: {
    vacancy: 'no leader',
    dismissed: 'not needed as standby',
    called: 'needed as standby',
    'leader.alive': 'leader is alive',
    'term.started': 'another agent won',
    answer: 'better candidate answered',
    candidacy: 'another agent campaigns',
    'claim.won': 'won',
    'claim.lost': 'lost',
    'term.over': 'term ended',
    always: 'at once',
    'after candidacyDelay': 'its turn came',
    'after answerWindow': 'no better candidate answered',
    'after claimWindow': 'it did not claim in time',
  },
  guards: {
    canLead: 'it is able to lead',
    isKnownBest: 'it ranks first',
    isIgnored: 'that agent failed to claim before',
    isBetterAndNotIgnored: 'that agent ranks higher',
  },
};

export const coordinatorLabels: ChartLabels = {
  states: {
    standby: 'Standby',
    catchingUp: 'Catching up',
    claiming: 'Claiming the ledger',
    term: 'In its term',
    'term.leading': 'Leading',
    'term.resigning': 'Handing over',
  },
  events: {
    claim: 'chosen to claim',
    caughtUp: 'caught up',
    'catchUp.failed': 'could not catch up',
    'append.committed': 'entry stored',
    'append.foreign': 'another agent wrote first',
    'append.unresolved': 'write not confirmed in time',
    resign: 'resigns',
  },
  guards: {},
};

export const memberLabels: ChartLabels = {
  states: {
    unknown: 'Not joined',
    present: 'Member',
    'present.alive': 'Alive',
    'present.suspect': 'Suspect',
    'present.draining': 'Draining',
    left: 'Left',
    dead: 'Dead',
    forgotten: 'Forgotten',
  },
  events: {
    'member.joined': 'joined',
    'member.updated': 'profile changed',
    'member.left': 'left',
    'member.died': 'declared dead',
    'member.draining': 'told to drain',
    'member.resumed': 'resumed',
    'member.forgotten': 'record expired',
    'member.removed': 'removed by an operator',
    missed: 'heartbeat missed',
    answered: 'responded',
    silent: 'no response in time',
  },
  guards: {},
};

export const taskLabels: ChartLabels = {
  states: {
    unborn: 'Not submitted',
    waiting: 'Waiting',
    'waiting.awaiting_approval': 'Awaiting approval',
    'waiting.scheduled': 'Scheduled',
    'waiting.suspended': 'Suspended',
    'waiting.pending': 'Pending',
    active: 'On an agent',
    'active.assigned': 'Assigned',
    'active.running': 'Running',
    cancelling: 'Cancelling',
    completed: 'Completed',
    failed: 'Failed',
    cancelled: 'Cancelled',
  },
  events: {
    'task.submitted': 'submitted',
    'task.approved': 'approved',
    'task.defaulted': "its type's defaults applied",
    'task.due': 'start time reached',
    'task.suspended': 'handler waits',
    'task.woken': 'wait ended',
    'task.assigned': 'assigned to an agent',
    'task.started': 'handler started',
    'task.attemptResumed': 'lost attempt is still running',
    'task.attemptFailed': 'attempt failed, will retry',
    'task.attemptLost': 'attempt lost',
    'task.attemptReturned': 'handed back',
    'task.completed': 'handler returned',
    'task.failed': 'failed permanently',
    'task.cancelling': 'cancel requested',
    'task.cancelled': 'cancelled',
    'task.retried': 'retried on request',
  },
  guards: {
    isGated: 'it needs approval',
    isQueued: 'its name is in use',
    isLater: 'it starts later',
    hasBackoff: 'it is a daemon',
    isFinishing: 'it is unfinished, and is to be finished',
    isDelivered: 'its refused message was delivered',
  },
};

export const proposalLabels: ChartLabels = {
  states: {
    unborn: 'Not proposed',
    open: 'Open for votes',
    approved: 'Approved',
    rejected: 'Rejected',
    expired: 'Expired',
    withdrawn: 'Withdrawn',
  },
  events: { 'proposal.opened': 'proposed', 'ballot.cast': 'ballot cast', 'proposal.decided': 'vote closed' },
  guards: { isApproved: 'it passed', isRejected: 'it was voted down', isWithdrawn: 'it is no longer needed' },
};
