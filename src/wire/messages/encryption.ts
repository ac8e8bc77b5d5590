/** Schemas for the state of a fleet's encryption keys, and for the rewrite of stored data. */
import { Type, type Static } from '../validation/schema.ts';
import { Closed, type Shown } from '../views/views.ts';
import { RemoveSourceSchema } from './admin.ts';
import { Count, Id, KeyId } from './fields.ts';

export const EncryptionQuerySchema = Closed({ encryption: Type.Literal(true) });

const { reason, key } = RemoveSourceSchema.properties;
export const RewriteSchema = Closed({ rewrite: Type.Literal(true), reason, key });

/** The rewrite is complete when the ledger starts at `sequence` or later, and the value stream after `valuesUpTo`. */
export const RewriteReplySchema = Type.Object({ sequence: Count, valuesUpTo: Count });
export type RewriteReply = Static<typeof RewriteReplySchema>;

const TimeOrNull = Type.Union([Type.Number(), Type.Null()]);

export const EncryptionViewSchema = Type.Object({
  /** The key that seals entries, snapshots and values. */
  storingKey: KeyId,
  /** The key that stores once these live members put it first too, and the ledger's format can be raised. */
  change: Type.Optional(Type.Object({ to: KeyId, waitsFor: Type.Array(Id), waitsForTotal: Count })),
  /** Each key that a live member lists, or that has stored. */
  keys: Type.Array(
    Type.Object({
      id: KeyId,
      /** The live members that put it first, and those that list it at all. */
      first: Count,
      listed: Count,
      /** When it ceased to be the key that stores. */
      storedUntil: TimeOrNull,
      /** When the leader's process last accepted a message with it. */
      receivedAt: TimeOrNull,
    }),
  ),
  members: Count,
  valueGraceMs: Type.Number(),
});
export type EncryptionView = Shown<typeof EncryptionViewSchema>;
