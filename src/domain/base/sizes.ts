/**
 * What records take apart from their variable parts, in bytes: one table for each place where they are counted without being
 * encoded. test/unit/base/sizes.test.ts compares the first three with the real encoders.
 */

/**
 * Estimates. `apply` adds them up in `state.bytes`, so every replica must use the same ones: changing a value needs a new ledger
 * format. Tasks and proposals include their place in a retention queue.
 */
export const bytesInSnapshot = {
  task: 160,
  attempt: 110,
  /** The versions that have run a task. */
  versions: 50,
  /** The seed of a task or call, with the name of its field. */
  keySeed: 25,
  key: 20,
  /** What each optional field adds to the key of a message, without the name of its type. */
  generatedKey: 15,
  movedKey: 55,
  endedKey: 28,
  receipt: 35,
  /** An open request or an answer, without its ticket, key and value. */
  request: 50,
  /** The empty state of a task that waits. */
  workflow: 40,
  enteredAt: 24,
  savedValue: 30,
  journal: 60,
  message: 50,
  child: 50,
  outputRecord: 20,
  unsavedTry: 9,
  /** With its digests. */
  chartVersion: 100,
  proposal: 200,
  voter: 6,
  ballot: 30,
  /** The window of a rate limit, and each of its numbers. */
  window: 8,
  windowNumber: 7,
} as const;

/** Like `bytesInSnapshot`, in the compressed pages that hold cold tasks. */
export const bytesInPage = {
  /** A compressed task, with one attempt and an empty workflow. */
  task: 30,
  /** How much of its wake condition, note, and current and visited states it is taken to share with similar tasks. */
  shared: 200,
  /** In a small run: an attempt before the last, and a saved value and its journal entry without their texts. */
  attempt: 50,
  savedValue: 15,
  journal: 15,
  /** A part of a segment. */
  part: 20,
} as const;

/** What the leader reserves in an entry before it decides. */
export const bytesInEntry = {
  /** An entry without its events, including one request key. */
  entry: 2_000,
  /** Any event, without its body. */
  event: 200,
  /** Field names, numbers and the sender's name, on top of `event`. */
  task: 90,
  /** A task's idempotency key: its digest and expiry. */
  key: 80,
  /** The event, with ids and the sender's name. */
  proposal: 220,
  /** Without the voter's name. */
  voter: 22,
  /** With the name, where the names are not at hand. */
  namedVoter: 90,
  /** A `work.paused` event with its reason. */
  deferral: 1_200,
  /** The task id and the attempt number. */
  attempt: 34,
  /** The fields around a saved value, or of a child's link to its parent, without the name or key. */
  item: 60,
  /** What the leader adds to a child, as its parent's agent estimates it. */
  child: 300,
  /** The failure of a `settled` child, without the name or key that its error quotes. */
  refusedChild: 450,
  /** A field's name and framing. */
  field: 25,
  /** One task of a bulk change: its id twice, plus the event names. */
  bulkTask: 250,
  /** A schedule's definition without its task. */
  schedule: 2_000,
  /** A tick's events without the task's fields. */
  tick: 1_200,
  /** A `schedule.moved` event. */
  move: 130,
  /** An id in a list. */
  id: 32,
  /** A reference to a record of the value stream. */
  reference: 80,
  /** An `attempt.wrote` event without its log and its tries, and each of those tries. */
  output: 200,
  unsavedTry: 9,
} as const;

/** What a sender reserves in a message, to decide how many items fit. */
export const bytesInMessage = {
  /** Our headers, which the broker counts towards the message size. */
  headers: 500,
  /** With encryption keys: a frame and the map in which it is stored, or a frame and the JSON around a message's headers. */
  sealing: 128,
  /** A report without its result or error; an estimate. */
  report: 80,
  /** A saved value in a report, without its name and content. */
  savedValue: 64,
  /** The record of a step without its value, and each number of a message that it has read. */
  stepRecord: 300,
  number: 5,
  /** The record around a result or a message, within one saved value. */
  resultRecord: 1_024,
  /** An assignment without its payload; an estimate. */
  assignment: 100,
  /** A whole message with one assignment: its headers, and the fields other than payload and target. */
  loneAssignment: 1_200,
  /** A saved value or a message that an attempt is given, without its name and content. */
  inputItem: 140,
  /** An outcome as JSON, without its result and error. */
  outcome: 200,
  /** A page without its items. */
  page: 1_000,
  /** The JSON around the data of a piece of output. */
  piece: 96,
  /** In the answer of an MCP tool: a piece of output without its data, and what surrounds a part of a long value. */
  toolItem: 100,
  toolPart: 500,
} as const;

/** Rough estimates of the objects around buffered data, so that a buffer of tiny items is bounded too. */
export const bytesInMemory = {
  /** A commit apart from its values. */
  commit: 512,
  /** A piece of output besides its text: in an agent that replays, and in a reader. */
  withheldPiece: 64,
  heldPiece: 100,
  /** A public event without its item. */
  event: 120,
} as const;
