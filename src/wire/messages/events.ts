/** Schemas of published events, and of the request for live statechart snapshots. */
import { Type, type Static } from '../validation/schema.ts';
import { Closed } from '../views/views.ts';
import { Count, Ms, Names, Text } from './fields.ts';

/** Requests live statechart snapshots from `agents` (default: all) for `forMs` (default: 10 s). */
export const WatchSchema = Closed({ agents: Type.Optional(Names), forMs: Type.Optional(Ms(60_000)) });

/** A batch of published events of one kind from one entry. */
export const EventMessageSchema = Type.Object({
  /** The same as in the subject. */
  kind: Text(64),
  sequence: Count,
  term: Count,
  /** Ledger time. */
  at: Type.Number(),
  items: Type.Array(Type.Record(Type.String(), Type.Unknown()), { maxItems: 10_000 }),
});
export type EventMessage = Static<typeof EventMessageSchema>;
