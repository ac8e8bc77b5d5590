/** Schemas of the read with which an HTTP server, which has no directory, gets rows of the archive from the leader. */
import { Type, type Static } from '../validation/schema.ts';
import { Closed, described, type Shown } from '../views/views.ts';
import { Id, TypeName } from './fields.ts';
import { Label } from './workflows.ts';

export const LOOKUPS_MAX = 50;

export const ArchivedRunsQuerySchema = Closed({
  archivedRuns: Type.Array(Type.Union([Closed({ id: Id }), Closed({ type: TypeName, name: Label })]), {
    minItems: 1,
    maxItems: LOOKUPS_MAX,
  }),
});
export type ArchivedRunsQuery = Static<typeof ArchivedRunsQuerySchema>;

export const ArchivedRunsSchema = Type.Object({
  runs: Type.Array(
    Type.Object({
      row: Type.Optional(Type.String(described('as the ledger format stores it, in base64'))),
      isInMemory: Type.Optional(Type.Literal(true)),
    }),
    described('one for each of the leading lookups that fit; empty for a run that is not kept'),
  ),
});
export type ArchivedRuns = Shown<typeof ArchivedRunsSchema>;
