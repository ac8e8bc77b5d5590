/**
 * The formats that are read and never written. An entry is replayed under the rules of the format in which it was written, so `apply`,
 * the readers of snapshots and the checks of a recorded ledger ask this table. No decision may, since a leader works at or above
 * `FORMAT_FLOOR`. `test/support/import-rules.ts` lists the files that may import it.
 */

/** The format of a ledger without `format.raised`, unless its entries are of format 1. */
export const FORMAT_UNRAISED = 2;

/** What one task could save in format 3. `apply` cut the results and errors of children to fit. */
export const FORMAT_3_SAVED_BYTES_MAX = 2_097_152;

/** The first format with each rule or stored field. */
export const introducedIn = {
  /** Saved values, waits, messages and children. */
  workflows: 3,
  /** Groups, their pauses, and limits on concurrency and rate. */
  limits: 3,
  /** The record of outages and deaths. */
  incidents: 3,
  /** Task options beyond the fixed fields of a task. */
  storedOptions: 3,
  /** A token of its own for each attempt. */
  attemptTokens: 3,
  /** Bounds on how often a task loses its attempt. */
  interruptions: 3,
  /** A cancellation that ends by force, or at the time limit. */
  forcedCancellation: 3,
  /** A separate retention for failed tasks. */
  failedRetention: 3,
  /** Idempotency keys that live while their work is open. */
  keyLifetimes: 3,
  /** An object of optional fields in a task's snapshot row. */
  addedTaskFields: 4,
  /** Higher bounds on what a task saves. */
  longWorkflows: 4,
  /** A count of failures that each new step resets. */
  retriesPerStep: 4,
  /** The ballots in the message that ends a vote. */
  ballotsInMessages: 4,
  /** The step or message that made an attempt fail. */
  blame: 4,
  /** A retry from a step, and of failed children in place. */
  repairs: 4,
  /** Messages that wait for their recipient, or are dropped. */
  messageBacklogs: 4,
  /** A message's key that lives while its recipient is open. */
  messageKeys: 4,
  /** A separate retention for runs, and `keepMs`. */
  runRetention: 4,
  /** When a run reached its current state. */
  enteredTimes: 4,
  /** A pause that outlives its schedule. */
  keptSchedulePauses: 4,
  /** One record for consecutive skipped ticks. */
  mergedSkips: 4,
  /** Ticks that any open task of their schedule skips. */
  overlapOfAllRuns: 4,
  /** A retry of a tick's task after its `lateMs`. */
  retriedTicks: 4,
  /** A count of the ended tasks that the value stream had no space for. */
  earlyDrops: 5,
  /** More promises without a slot, and asynchronous actions that give theirs up. */
  slotlessWaits: 5,
  /** Outcomes that agents hold while the value stream is full. */
  heldUploads: 5,
  /** A task's versions from before a rollback, while the older code only waits. */
  reversibleRollbacks: 5,
  /** Overdue sleeps that a retry forgets. */
  messageRepairs: 5,
  /** A small ended run that counts as compressed while it stays in memory. */
  smallRuns: 5,
  /** The part of an actor's backlog that one attempt is sent. */
  callWindows: 6,
  /** Values that come back as they went in, and results of steps that are stored in part. */
  exactValues: 6,
  /** The counts of actors' calls, and their rejections. */
  callCounts: 6,
  /** An actor's call that is dropped alone, and the time at which a call began. */
  droppedCalls: 6,
  /** When a workflow began or began afresh, and when its first steps ended. */
  recordedTimes: 6,
  /** A retried task's answer to a caller that has not gone on without it. */
  lateAnswers: 6,
  /** A message's key that outlasts a failure, and is evicted in a shortage. */
  callKeys: 6,
  /** Step keys that derive from the cause and the input of a task or call. */
  causalKeys: 7,
  /** The sender, the steps and the caller of an actor's ended call. */
  callTraces: 7,
  /** Steps that begin at most once. */
  atMostOnce: 7,
  /** The step of a cold task that keeps failing. */
  failingSteps: 7,
  /** The types of messages that a cleanup waits for. */
  cleanupWaits: 7,
  /** Ids of events that differ from those which a restore has discarded. */
  renumberedEvents: 7,
  /** The latest run that a limit has dropped before its age. */
  historyReach: 7,
  /** The marks with which Python reads a value as its annotation says. */
  typeMarks: 7,
  /** A bound on the keys that one entry renews or removes. */
  boundedKeyExpiry: 7,
  /** A source's origin, last message, skipped sequences and takeovers, and the source of a task or message. */
  sourceOrigins: 8,
  /** When the hold of an open vote ended. */
  resumedVotes: 8,
  /** That a failure hook's task was retried before it was dropped or archived. */
  outdatedHooks: 8,
  /** Python's marks for refused fields, and for the bytes and mappings of errors. */
  extendedMarks: 8,
  /** The starts of a rate that was dropped from its limit. */
  keptWindows: 9,
  /** When a limit fell below the cost of tasks, and how long they then wait. */
  loweredLimits: 9,
  /** Daemons that must report progress, and when their attempts become stable. */
  progressTimeouts: 9,
  /** The former version of a daemon that has yet to be stable on a higher one. */
  daemonUpgrades: 9,
  /** The Raft group of a source's stream. */
  raftGroups: 9,
  /** Forgotten agents whose attempts can still be resumed. */
  unlistedMembers: 9,
  /** The erasure of what retention drops. */
  erasedDrops: 10,
  /** That balance has moved a daemon, which may then return. */
  daemonReturns: 10,
  /** The messages of an actor's method that leave with its state. */
  heldSends: 10,
  /** That a name was in use before a task whose payload is refused. */
  usedNames: 10,
  /** A cancelled child's grace, and the result that it may still give. */
  cancelledResults: 10,
  /** That an operator has retried a failed workflow. */
  manualRetries: 10,
  /** The settings that electable agents give. */
  settings: 10,
} as const;
