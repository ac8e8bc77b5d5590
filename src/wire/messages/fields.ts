/**
 * Field schemas that several messages share, and the generic request bodies. Limits that depend on a fleet's settings are checked
 * where the settings are known.
 */
import { FIRST_VERSION, VERSION_MAX } from '../../domain/versions/versions.ts';
import { Type, type Static } from '../validation/schema.ts';
import { Closed, PAGE_ITEMS_MAX } from '../views/views.ts';
import { YEAR_MS } from '../../lib/duration.ts';
import { ID_PATTERN, isPersonName, nameProblem, nameRules, TYPE_PATTERN } from '../../lib/parse/name.ts';
import { KEY_ID_PATTERN } from '../../domain/base/key-ids.ts';

/** The name of a fleet or an agent. */
export const Name = Type.String({ pattern: ID_PATTERN, description: nameRules.id.allowed });
export const Names = Type.Array(Name, { maxItems: 256 });
export const TypeName = Type.String({ pattern: TYPE_PATTERN, description: nameRules.type.allowed });
export const TypeNames = Type.Array(TypeName, { maxItems: 256 });
/** Checked by a function, because many readers of JSON Schema reject a pattern with Unicode properties. */
export const PersonName: typeof Name = Type.Refine(
  Type.String({ minLength: 1, description: nameRules.person.allowed }),
  isPersonName,
  () => nameProblem('person'),
);
export const TeamName: typeof Name = Type.Refine(
  Type.String({ minLength: 1, description: nameRules.team.allowed }),
  nameRules.team.test,
  () => nameProblem('team'),
);
export const Share = Type.Number({ minimum: 0, maximum: 1 });
/** The version of a task type. */
export const Version = Type.Integer({ minimum: FIRST_VERSION, maximum: VERSION_MAX });
export const Count = Type.Integer({ minimum: 0 });
export const Text = (maxLength: number) => Type.String({ maxLength });
export const idempotencyKey = Type.Optional(
  Type.String({
    minLength: 1,
    maxLength: 255,
    description:
      'a request with the same key gets the first response while its work is open, and for three days after that',
  }),
);
/** A `key` that begins with this stands for a caller's `Idempotency-Key`, and is kept as long as one. */
export const CALLERS_KEY_PREFIX = 'conclave-http:';
/** Generated for each call and reused in its retries. The leader remembers it for minutes. */
export const key = Type.Optional(
  Type.String({ minLength: 1, maxLength: 255, description: 'identifies the retries of one call' }),
);
export const Id = Type.String({ minLength: 1, maxLength: 63 });
export const Elapsed = Type.Number({ minimum: 0 });
export const Ms = (maximum: number) => Type.Integer({ minimum: 1, maximum });
/** Identifies one attempt of one task. */
export const ofAttempt = { id: Id, attempt: Type.Integer({ minimum: 1 }) };
export const LONGEST_MS = YEAR_MS;

export const reason = Type.Optional(Text(1_024));
export const ByIdSchema = Closed({ id: Id });
/** A change to one item. `key` identifies retries. */
export const ChangeSchema = Closed({ id: Id, key });
export type ChangeMessage = Static<typeof ChangeSchema>;
/** Pagination: `skip` is for the first page, `cursor` for later ones. */
export const page = {
  skip: Type.Optional(Count),
  limit: Type.Optional(Type.Integer({ minimum: 1, maximum: PAGE_ITEMS_MAX })),
  /** `next` from the previous page. */
  cursor: Type.Optional(Text(64)),
};
export const order = Type.Optional(Type.Enum(['oldest', 'newest']));
export const preview = Type.Optional(
  Type.Integer({
    minimum: 0,
    maximum: 65_536,
    description: 'replaces each value whose JSON text has more characters than this by null and a preview',
  }),
);
export const NothingSchema = Closed({});

/** Names a request. Whoever knows it can fetch the answer, so its caller chooses it at random. */
export const Ticket = Type.String({ pattern: '^[A-Za-z0-9_-]{16,63}$' });

/** The ledger's latest terms, oldest first, each with the sequence and the ledger time of its first entry. */
export const TermStarts = Type.Array(
  Type.Object({ term: Count, sequence: Count, startedAt: Type.Number() }),
  { maxItems: 1_000 },
);

/** The id of an encryption key, or `unsealed`. */
export const KeyId = Type.String({ pattern: KEY_ID_PATTERN });
