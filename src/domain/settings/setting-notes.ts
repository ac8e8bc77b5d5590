/**
 * The unit and the meaning of each setting, as `conclave config` and docs/reference/limits.md show them. A test compares the two.
 */
import type { Settings } from './settings.ts';

export interface SettingNote {
  readonly unit: string;
  readonly reason: string;
}

export const settingNotes: Readonly<Record<keyof Settings, SettingNote>> = {
  heartbeatIntervalMs: {
    unit: 'ms',
    reason:
      'How often an agent sends a heartbeat, until its leader orders another interval. 10 to 60000. Smaller values find frozen processes sooner, larger ones cause less traffic.',
  },
  heartbeatsPerSecondMax: {
    unit: 'beats/s',
    reason:
      'Most heartbeats of the whole fleet together. In a large fleet, the leader makes the interval longer, up to a minute.',
  },
  suspectAfterIntervals: {
    unit: 'intervals',
    reason:
      'An agent is suspect after this many missing heartbeats. At least 2, since one heartbeat can be lost.',
  },
  deadAfterIntervals: {
    unit: 'intervals',
    reason: 'An agent is dead after this many missing heartbeats. Above `suspectAfterIntervals`.',
  },
  unreachableMs: {
    unit: 'ms',
    reason:
      'An agent is dead when NATS has said for this long that its process is not connected. Longer than a reconnect takes.',
  },
  forgetMembersMs: { unit: 'ms', reason: 'How long lists show agents that have left or died.' },
  refuseRemovedMs: {
    unit: 'ms',
    reason: 'How long a process that was removed by an operator cannot join again.',
  },
  leaveGraceMs: {
    unit: 'ms',
    reason:
      'How long an agent may take to leave. It finishes the tasks that it can, and hands back the others.',
  },
  probeIntervalMs: {
    unit: 'ms',
    reason:
      'How long a leader has to answer a standby that asks whether it is there. It is asked two or three times as often.',
  },
  leaderSilenceMs: {
    unit: 'ms',
    reason:
      'Standbys elect another leader when the leader has not answered for this long. At least twice `probeIntervalMs`.',
  },
  standbysMax: {
    unit: 'agents',
    reason:
      'How many agents follow the ledger to take over from the leader. At least 1. The others sleep, and wake within ten seconds if the leader and all standbys are gone.',
  },
  preemptMargin: {
    unit: 'score',
    reason:
      "The leader hands over when a standby's score is higher than its own by more than this. 0: never. Health and load change a score by up to 1 each.",
  },
  preemptTenureMs: {
    unit: 'ms',
    reason: 'How long a leader must have led before it hands over to one with a higher score.',
  },
  appendTimeoutMs: {
    unit: 'ms',
    reason:
      'A write to the ledger that has no answer after this long is repeated on a new connection. The leader of a ledger with one copy resigns after 2.5 times as long.',
  },
  appendResignReplicatedMs: {
    unit: 'ms',
    reason:
      'The leader of a ledger with several copies resigns when it has not known for this long whether a write was stored. NATS itself needs 4–10 s to replace a server.',
  },
  entryBytesMax: {
    unit: 'bytes',
    reason:
      'The largest request, and the largest entry of the ledger that holds more than one. At most half of what the NATS server allows for a message (1 MiB by default), and not below `payloadBytesMax`.',
  },
  entryEventsMax: {
    unit: 'events',
    reason:
      'An entry of the ledger is closed once it has this many events. The events of one request stay together.',
  },
  snapshotEntries: {
    unit: 'entries',
    reason: 'The fleet saves a snapshot after this many entries. Older entries can then be deleted.',
  },
  snapshotBytes: { unit: 'bytes', reason: 'A snapshot is also due after this many bytes of entries.' },
  snapshotLookMs: {
    unit: 'ms',
    reason: 'How often an agent checks whether a snapshot is due, and how full the ledger is.',
  },
  ledgerFullShare: {
    unit: 'share',
    reason:
      'When the ledger uses more than this share of its byte limit, submits and proposals are refused until old entries are deleted. At most 1.',
  },
  ledgerKeptMs: {
    unit: 'ms',
    reason:
      'How far back you can look into the past. Old entries are deleted sooner if they take more than half of the byte limit. 0: as soon as possible.',
  },
  formatMax: {
    unit: 'format',
    reason:
      'The highest ledger format that this agent agrees to. Set 2 during an upgrade to keep the way back to 0.2.0 open. It cannot lower a format that was raised.',
  },
  formatDelayMs: {
    unit: 'ms',
    reason:
      'How long every electable agent must have agreed to a higher ledger format before the leader raises it.',
  },
  maxRetries: {
    unit: 'tries',
    reason: 'How often a failed task is tried again, unless the task says otherwise. May be 0.',
  },
  retryBackoffMs: {
    unit: 'ms',
    reason:
      'The pause before the first retry. It doubles each time, up to `retryBackoffMsMax`, and half of it is random.',
  },
  retryBackoffMsMax: {
    unit: 'ms',
    reason: 'The longest pause before a retry. Unless set, it is at least `retryBackoffMs`.',
  },
  payloadBytesMax: { unit: 'bytes', reason: 'The largest payload, result, or proposal.' },
  submitTasksMax: { unit: 'tasks', reason: 'Most tasks in one submit.' },
  tasksMax: {
    unit: 'tasks',
    reason: 'Most tasks that the fleet keeps, ended ones included. Above it, submits are refused.',
  },
  keptBytesMax: {
    unit: 'bytes',
    reason:
      'Most bytes of tasks, proposals and keys that the fleet keeps. Above it, submits and proposals are refused. A ledger below 1 GiB lowers it in proportion. A snapshot has room for 256 MiB, and needs some of it for other things.',
  },
  endedTasksMax: {
    unit: 'tasks',
    reason:
      'Most completed and cancelled tasks that the fleet keeps. The oldest are dropped first. At least a twentieth below `tasksMax`.',
  },
  endedTasksBytesMax: {
    unit: 'bytes',
    reason:
      'Most bytes of ended tasks that the fleet keeps, except young and awaited results. Unless set, a third of `keptBytesMax`.',
  },
  endedTasksMs: {
    unit: 'ms',
    reason:
      'How long an ended task is kept, if there is room for it. A day is enough to look at what failed overnight.',
  },
  requestWindowMs: {
    unit: 'ms',
    reason:
      'How long a request can be retried with the same key. Give clients the same value: they stop retrying before it ends.',
  },
  failedTasksMax: {
    unit: 'tasks',
    reason:
      'Most failed tasks that the fleet keeps, beside `endedTasksMax`, for 14 days or `endedTasksMs`, whichever is longer. Needs ledger format 3.',
  },
  idempotencyWindowMs: {
    unit: 'ms',
    reason:
      "How long after a task's end its idempotency key still returns it. In ledger format 2: after its submit.",
  },
  requestKeysMax: {
    unit: 'keys',
    reason:
      'Most request keys, and most idempotency keys, that the fleet remembers. Above it, submits and proposals are refused.',
  },
  membersMax: {
    unit: 'members',
    reason: 'Most agents that the fleet knows, with those that have left or died.',
  },
  proposalsOpenMax: { unit: 'proposals', reason: 'Most open proposals.' },
  decidedProposalsMax: {
    unit: 'proposals',
    reason:
      'Most decided proposals that the fleet keeps, without approvals of tasks. The oldest are dropped first.',
  },
  decidedProposalsBytesMax: {
    unit: 'bytes',
    reason: 'Most bytes of decided proposals that the fleet keeps. Unless set, a twelfth of `keptBytesMax`.',
  },
  decidedProposalsMs: {
    unit: 'ms',
    reason: 'How long a decided proposal is kept, if there is room for it. Unless set, `endedTasksMs`.',
  },
  votersMax: { unit: 'voters', reason: 'Most voters in one vote.' },
  agentRequestsPerSecondMax: {
    unit: 'requests/s',
    reason: 'Most joins, reports and ballots of one agent that the leader answers in a second.',
  },
  clientRequestsPerSecondMax: {
    unit: 'requests/s',
    reason:
      'Most requests of one client that the leader answers in a second. An HTTP server is one client, however many people use it.',
  },
  quorum: {
    unit: 'share',
    reason:
      'The share of the votes that must take part, unless a proposal says otherwise. Above 0, at most 1.',
  },
  proposalTimeoutMs: { unit: 'ms', reason: 'How long a vote may take, unless a proposal says otherwise.' },
};
