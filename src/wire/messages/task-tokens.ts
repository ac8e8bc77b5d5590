/** What a backend asks for when it mints a token for one task. Only HTTP servers get this request. */
import { VALUE_BYTES_MAX } from '../../domain/values/references.ts';
import { Type, type Static } from '../validation/schema.ts';
import { Closed } from '../views/views.ts';
import { Id, TypeName } from './fields.ts';
import { Label, StartSchema, versionFields } from './workflows.ts';

/** Lifetime of a token: by default, and at most. */
export const TASK_TOKEN_MS = 900_000;
export const TASK_TOKEN_MS_MAX = 86_400_000;
/** Default limit of a message that is sent with a token. */
export const TASK_MESSAGE_BYTES = 16_384;

const Labels = Type.Array(Label, { maxItems: 64 });

export const TaskTokenSchema = Closed({
  id: Type.Optional(Id),
  type: Type.Optional(TypeName),
  name: Type.Optional(Label),
  ttlMs: Type.Optional(Type.Integer({ minimum: 1_000, maximum: TASK_TOKEN_MS_MAX })),
  send: Type.Optional(Labels),
  minVersion: versionFields.minVersion,
  as: Type.Optional(Type.Unknown()),
  events: Type.Optional(Type.Boolean()),
  messageBytes: Type.Optional(Type.Integer({ minimum: 1, maximum: VALUE_BYTES_MAX })),
  context: Type.Optional(Type.Union([Type.Boolean(), Labels])),
  descendants: Type.Optional(Type.Boolean()),
  queued: Type.Optional(Type.Boolean()),
  start: Type.Optional(StartSchema),
  once: Type.Optional(Type.Boolean()),
});
export type TaskTokenRequest = Static<typeof TaskTokenSchema>;
