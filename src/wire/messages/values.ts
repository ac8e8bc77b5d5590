/**
 * Schemas for moving large values in parts. These requests go to subjects that their senders already have, with `VALUE_HEADER`:
 * a client's to that of the request that names the value or shows it, an agent's to its report subject.
 */
import { Type, type Static } from '../validation/schema.ts';
import { Closed } from '../views/views.ts';
import { Count, Id, KeyId } from './fields.ts';
import { KEYS_MAX } from '../../domain/base/key-ids.ts';

/** Request header. Its value is `upload` or `read`; `probe` on `api.barrier` asks whether the leader can reach the stream; `accept` says that the sender of another request repeats it with uploads if it is too large. */
export const VALUE_HEADER = 'Conclave-Value';

/** Chosen at random by the uploader. */
export const UploadId = Type.String({ pattern: '^[A-Za-z0-9_-]{8,63}$' });
export const Hash = Type.String({ maxLength: 64, description: 'SHA-256 of the JSON text, in base64url' });
/** Stands for a value that is null in its place, and is read in parts. */
export const LargeSchema = Type.Object({ bytes: Count, hash: Type.String() });
const Base64 = Type.String({ description: 'bytes of the JSON text in UTF-8, as base64' });
/** An agent names the attempt that needs the value. */
const attempt = Type.Optional(Closed({ incarnation: Id, id: Id, attempt: Type.Integer({ minimum: 1 }) }));

/** The smallest payload that may be uploaded as `overflow`. The reference to a much smaller one would save nothing. */
export const OVERFLOW_BYTES_MIN = 4_096;

/** The first request has no `data`. A repeated or misplaced part is ignored, and the reply says where to continue. */
export const UploadSchema = Closed({
  upload: UploadId,
  bytes: Type.Integer({ minimum: 1 }),
  offset: Type.Optional(Count),
  data: Type.Optional(Base64),
  attempt,
  /** If the attempt's task holds a value with this hash, the upload is complete at once. */
  hash: Type.Optional(Hash),
  /**
   * A client's payload that is small enough for a request, but not together with the others of its list. `keyed`: its task has an
   * idempotency key.
   */
  overflow: Type.Optional(Type.Enum(['plain', 'keyed'])),
});
export type UploadMessage = Static<typeof UploadSchema>;

/** The upload is stored once `received` equals `bytes`. `partBytes` is the most that one part may have. */
export const UploadReplySchema = Type.Object({ received: Count, partBytes: Type.Integer({ minimum: 1 }) });
export type UploadReply = Static<typeof UploadReplySchema>;

export const ReadValueSchema = Closed({
  /** The task's id, the schedule's name, or the ticket of an answer. */
  task: Type.String({ minLength: 1, maxLength: 255 }),
  /** `workflow` is the saved value or message with `hash`, and `schedule` the payload of a schedule's task. */
  field: Type.Enum(['payload', 'result', 'workflow', 'schedule', 'answer']),
  hash: Type.Optional(Hash),
  offset: Count,
  attempt,
});
export type ReadValueMessage = Static<typeof ReadValueSchema>;

/** The operation to whose subject a client sends the read of each field. */
export const readOperations = {
  payload: 'task',
  result: 'task',
  workflow: 'workflow',
  schedule: 'schedules',
  answer: 'send',
} as const satisfies Record<ReadValueMessage['field'], string>;

export const ValuePartSchema = Type.Object({ data: Base64 });
export type ValuePart = Static<typeof ValuePartSchema>;

/**
 * `obstacle` is absent if the leader can ask about the stream. `damage` describes the live
 * records that it has failed to read.
 */
export const ProbeReplySchema = Type.Object({
  obstacle: Type.Optional(Type.String()),
  /** Beside `obstacle`: whether it is a missing permission. */
  isForbidden: Type.Optional(Type.Boolean()),
  damage: Type.Optional(Type.Object({ text: Type.String(), remedy: Type.String() })),
});
export type ProbeReply = Static<typeof ProbeReplySchema>;

/**
 * Gives up the data that lies outside the value stream's range. With `scan`, which the client chooses at random, the leader also reads
 * every live record, and gives up the unreadable ones.
 */
export const AcceptLossSchema = Closed({
  lostValues: Type.Literal(true),
  scan: Type.Optional(UploadId),
  dryRun: Type.Optional(Type.Boolean()),
  /** With `scan`: the records that these encryption keys have sealed are given up too. */
  lostKeys: Type.Optional(Type.Array(KeyId, { maxItems: KEYS_MAX })),
  /** Agrees that the names of lost cold tasks become free, if they cannot be kept. */
  resetColdTasks: Type.Optional(Type.Boolean()),
});
export type AcceptLossMessage = Static<typeof AcceptLossSchema>;

export const LossReplySchema = Type.Object({
  lost: Count,
  /** The scan has not ended, and nothing is decided: send the request again. It counts messages. */
  scanning: Type.Optional(Type.Object({ read: Count, total: Count })),
  /** The first of the tasks, schedules and backlogs that need the lost data, and their number. */
  holders: Type.Optional(Type.Array(Type.String())),
  holdersTotal: Type.Optional(Count),
  /** The blocks of the archive that `lost` includes, and the runs, keys and cold tasks in them. */
  archived: Type.Optional(
    Type.Object({ blocks: Count, runs: Count, keys: Count, coldTasks: Type.Optional(Count) }),
  ),
});
export type LossReply = Static<typeof LossReplySchema>;

/** Beside a value: see `marked-text.ts`. An upload has its marks in its text, and a client sends an empty string beside it. */
export const typeMarks = Type.Optional(Type.String());
