/** The fixed limits of tasks that wait. docs/reference/limits.md lists them. */

/** A larger saved value goes to the value stream. */
export const SAVED_VALUE_BYTES_MAX = 262_144;
const HANDLER_VALUES_MAX = 10_000;
/** Leaves capacity for one part beside each of the handler's values, such as the result of a call of the AI SDK. */
export const SAVED_VALUES_MAX = 2 * HANDLER_VALUES_MAX;
/** A task's saved values together with the unread results of its children. */
const SAVED_BYTES_MAX = 268_435_456;

/** The most that a task keeps in memory of its children's unread results, and of its saved values if the fleet has no value stream. */
export const IN_MEMORY_BYTES_MAX = 16_777_216;
/** Once a task has this many bytes of unread results in memory, further ones go to the value stream, unless they are small. */
export const INLINE_RESULTS_BYTES_MAX = 2_097_152;
/** A value of at most this size is never uploaded to save capacity, since its reference would be nearly as large. */
export const SMALL_VALUE_BYTES_MAX = 1_024;

export interface WorkflowBounds {
  /** Of all kinds. The leader enforces this. */
  readonly values: number;
  /** How many of `values` the journal keeps free for parts. */
  readonly parts: number;
  readonly bytes: number;
}

/** What one task may save. */
export const WORKFLOW_BOUNDS: WorkflowBounds = {
  values: SAVED_VALUES_MAX,
  parts: HANDLER_VALUES_MAX,
  bytes: SAVED_BYTES_MAX,
};

export function tooManyValuesText({ values, parts }: WorkflowBounds): string {
  return `a task keeps at most ${values - parts} saved values; use continueAsNew, or move some of its work into child tasks`;
}

/** Unread messages that were sent to one task. The outcomes of its children and votes do not count. */
export const UNREAD_MAX = 1_000;
export const UNREAD_BYTES_MAX = 1_048_576;
/** The refused messages that are kept for one task. Beyond them, the oldest is dropped. */
export const REFUSED_KEPT_MAX = 1_000;
/** Messages from tasks that are delayed for one recipient. Beyond this, their senders wait. */
export const BACKLOG_MAX = 10_000;
export const BACKLOG_BYTES_MAX = 4_194_304;
/** The reminders of one task that are not in its mailbox yet. */
export const REMINDERS_MAX = 1_000;
export const REMINDERS_BYTES_MAX = 1_048_576;
/** The longest wait or delay: a hundred years. */
export const WAIT_MS_MAX = 3_155_760_000_000;
/** How long a message from an instance waits for a task to hold its name. */
export const HOLDER_WAIT_MS = 60_000;

/** Open children and votes of one task. */
export const OPEN_CHILDREN_MAX = 1_000;
/** Levels of descendants below a task that a client submitted. */
export const LEVELS_MAX = 8;
/** Ended children and votes that a task still lists. */
export const ENDED_CHILDREN_KEPT = 100;

/** Attempts that a task keeps when it suspends. */
export const SUSPENDED_ATTEMPTS_KEPT = 10;

/** The name of a task or a saved value, the key of a child, the type of a message, or a state's path. */
export const NAME_LENGTH_MAX = 255;
export const NOTE_LENGTH_MAX = 255;
export const KIND_LENGTH_MAX = 32;
export const STATES_MAX = 64;
/** The JSON text of a timer's event in an instance's history. */
export const MOVE_DATA_LENGTH_MAX = 16_384;
export const WAKE_TYPES_MAX = 64;
/** Messages that one report may send. */
export const SENDS_MAX = 1_000;
/** Tasks that one has started without a parent, and whose ids it has not read. Each `start` has a saved value, so a handler never exceeds this. */
export const UNREAD_STARTS_MAX = HANDLER_VALUES_MAX;
/** A message's idempotency key outlives its window while it is among this many of its open recipient's latest messages. */
export const KEYED_MESSAGES_KEPT = 10_000;

/** How many errors of a step's earlier tries are kept, and the length of each. */
export const FAILED_TRIES_KEPT = 10;
export const TRY_ERROR_LENGTH_MAX = 200;
/** A try keeps the innermost causes of its error. */
export const TRY_CAUSES_MAX = 3;

/** No message has this number. A client that asks a workflow for it wants only the task's id and status. */
export const NO_MESSAGE = Number.MAX_SAFE_INTEGER;

/** The default of `cleanupMs`: seven days. */
export const CLEANUP_MS = 604_800_000;
/** How long a running step or child may go on after a cancellation, before its signal is aborted. */
export const CANCEL_GRACE_MS = 10_000;
/** A step between two tries gets a last one only if that can begin this soon after the cancellation. */
export const LAST_TRY_WITHIN_MS = 60_000;

/** How long the first effect after a failure waits for the other steps of its `Promise.all`, and for a try that has timed out. */
export const GROUP_WAIT_MS = 60_000;
export const TIMED_OUT_TRY_WAIT_MS = 10_000;

/** An unfinished run lists this many steps. Finishing it brings up any others. */
export const UNFINISHED_STEPS_MAX = 100;
