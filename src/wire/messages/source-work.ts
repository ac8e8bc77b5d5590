/** Schemas of what the leader and an agent tell each other about a source. Format 7. */
import { PROBLEM_TEXT_MAX } from '../../domain/base/work-problems.ts';
import { Type, type Static } from '../validation/schema.ts';
import { Closed } from '../views/views.ts';
import { Count, Elapsed, ofAttempt, Text } from './fields.ts';

const CountOrNull = Type.Union([Count, Type.Null()]);
const TextOrNull = Type.Union([Type.String(), Type.Null()]);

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
    }),
  ),
});
export type AssignedSource = Static<typeof AssignedSourceSchema>;

/** See `SourceAdvance`. */
export const SourceAdvanceSchema = Closed({
  after: CountOrNull,
  position: Count,
  stream: Text(255),
  created: Text(64),
  refusedInRow: Count,
});

export const SourceReadingSchema = Type.Object({
  ...ofAttempt,
  /** How many matching messages follow the position, or null if the stream does not say. */
  lag: CountOrNull,
  /** `cause` is a `WaitCause`, or one of a later release. */
  wait: Type.Optional(Type.Object({ cause: Text(32), text: Text(PROBLEM_TEXT_MAX), forMs: Elapsed })),
});
export type SourceReading = Pick<Static<typeof SourceReadingSchema>, 'lag' | 'wait'>;
