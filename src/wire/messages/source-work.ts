/** Schemas of what the leader and an agent tell each other about a source. */
import { PASSED_RECIPIENTS_MAX } from '../../domain/base/source.ts';
import { PROBLEM_TEXT_MAX } from '../../domain/base/work-problems.ts';
import { Type, type Static } from '../validation/schema.ts';
import { Closed } from '../views/views.ts';
import { Count, Elapsed, ofAttempt, Text } from './fields.ts';

const CountOrNull = Type.Union([Count, Type.Null()]);
const TextOrNull = Type.Union([Type.String(), Type.Null()]);

const AddressSchema = Type.Union([
  Type.Object({ id: Type.String() }),
  Type.Object({ type: Type.String(), name: Type.String() }),
]);

const identityFields = {
  origin: Type.Optional(Closed({ stream: Text(255), created: Text(64) })),
  lastRead: Type.Optional(Closed({ sequence: Count, time: Type.Number(), nanos: Count })),
  group: Type.Optional(Text(255)),
};

export const AssignedSourceSchema = Type.Object({
  name: Type.String(),
  /** Only for the source's current task: see `StoredSource`. */
  stored: Type.Optional(
    Type.Object({
      stream: TextOrNull,
      created: TextOrNull,
      position: Type.Union([Count, Type.Enum(['first', 'new']), Type.Null()]),
      since: Type.Number(),
      refusedInRow: Count,
      ...identityFields,
      /** The version that had taken over, and whose agents have left. */
      departedVersion: Type.Optional(Count),
      /** The subjects of that version, if it may return. This attempt's commits then have `skipsAdded`. */
      awaitedSubjects: Type.Optional(Type.Array(Type.String())),
      /** The recipients whose messages after the sequence `after` are to be read again. */
      passed: Type.Optional(
        Type.Array(Type.Object({ key: Type.String(), addresses: Type.Array(AddressSchema), after: Count })),
      ),
    }),
  ),
});
export type AssignedSource = Static<typeof AssignedSourceSchema>;

/** See `SourceCommit`. */
export const SourceAdvanceSchema = Closed({
  after: CountOrNull,
  position: Count,
  stream: Text(255),
  created: Text(64),
  refusedInRow: Count,
  ...identityFields,
  skipped: Type.Optional(Count),
  skipsAdded: Type.Optional(Type.Boolean()),
  // These three are only for ledger format 11 or later.
  deliveredUntil: Type.Optional(Type.Number()),
  offsetMs: Type.Optional(Type.Number()),
  reread: Type.Optional(
    Closed({
      keys: Type.Array(Type.String(), { maxItems: PASSED_RECIPIENTS_MAX }),
      after: Count,
      position: Count,
    }),
  ),
});

const SourceWarningSchema = Type.Object({ text: Text(PROBLEM_TEXT_MAX), remedy: Text(PROBLEM_TEXT_MAX) });
export type SourceWarning = Static<typeof SourceWarningSchema>;

export const SourceReadingSchema = Type.Object({
  ...ofAttempt,
  /** How many matching messages follow the position, or null if the stream does not say. */
  lag: CountOrNull,
  /** `cause` is a `WaitCause`, or one of a later release. */
  wait: Type.Optional(
    Type.Object({
      cause: Text(32),
      text: Text(PROBLEM_TEXT_MAX),
      forMs: Elapsed,
      heldBy: Type.Optional(Text(255)),
    }),
  ),
  /** When the stream stored the oldest message that is not done, in Unix milliseconds. */
  behindSince: Type.Optional(Type.Number()),
  /** The stream's first sequence. */
  first: Type.Optional(Count),
  warnings: Type.Optional(Type.Array(SourceWarningSchema, { maxItems: 16 })),
});
export type SourceReading = Omit<Static<typeof SourceReadingSchema>, keyof typeof ofAttempt>;
