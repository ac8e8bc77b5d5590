/**
 * Schemas for moving large values in parts. These requests go to subjects that their senders already have, with `VALUE_HEADER`:
 * a client's to `api.submit` and `api.task`, an agent's to its report subject.
 */
import { Type, type Static } from '../validation/schema.ts';
import { Closed } from '../views/views.ts';
import { Count, Id } from './fields.ts';

/** Request header. Its value is `upload` or `read`; on `api.outcomes`, any value says that the sender can read a large result. */
export const VALUE_HEADER = 'Conclave-Value';

/** Chosen at random by the uploader. */
export const UploadId = Type.String({ pattern: '^[A-Za-z0-9_-]{8,63}$' });
const Base64 = Type.String({ description: 'bytes of the JSON text in UTF-8, as base64' });
/** An agent names the attempt that needs the value. */
const attempt = Type.Optional(Closed({ incarnation: Id, id: Id, attempt: Type.Integer({ minimum: 1 }) }));

/** The first request has no `data`. A repeated or misplaced part is ignored, and the reply says where to continue. */
export const UploadSchema = Closed({
  upload: UploadId,
  bytes: Type.Integer({ minimum: 1 }),
  offset: Type.Optional(Count),
  data: Type.Optional(Base64),
  attempt,
});
export type UploadMessage = Static<typeof UploadSchema>;

/** The upload is stored once `received` equals `bytes`. `partBytes` is the most that one part may have. */
export const UploadReplySchema = Type.Object({ received: Count, partBytes: Type.Integer({ minimum: 1 }) });
export type UploadReply = Static<typeof UploadReplySchema>;

export const ReadValueSchema = Closed({
  task: Id,
  field: Type.Enum(['payload', 'result']),
  offset: Count,
  attempt,
});
export type ReadValueMessage = Static<typeof ReadValueSchema>;

export const ValuePartSchema = Type.Object({ data: Base64 });
export type ValuePart = Static<typeof ValuePartSchema>;

/** Gives up the values that the value stream no longer has. It goes to `api.remove`. */
export const AcceptLossSchema = Closed({ lostValues: Type.Literal(true) });
