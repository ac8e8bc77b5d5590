/** Schemas (typebox) of the replies to agents, and of every error. */
import { Count, Id, TermStarts } from './fields.ts';
import { Type } from '../validation/schema.ts';
import { errorKinds, type ErrorCode } from '../../domain/base/errors.ts';
import type { Shown } from '../views/views.ts';
import { SettingValuesSchema } from './settings.ts';

/** The body of an error reply. */
export const ProblemSchema = Type.Object({
  code: Type.Enum(Object.keys(errorKinds) as ErrorCode[]),
  message: Type.String(),
  fields: Type.Optional(Type.Array(Type.Object({ field: Type.String(), message: Type.String() }))),
  /** Although the code is retryable, waiting does not help. */
  isLasting: Type.Optional(Type.Boolean()),
  /** For `ID_TAKEN`: the incarnation that holds the id. */
  obstacle: Type.Optional(Type.String()),
});

export const JoinReplySchema = Type.Object({
  term: Count,
  /** The leader's incarnation, and the sequence of its term's first entry. */
  incarnation: Id,
  fencingToken: Count,
  /** All that the leader keeps. */
  terms: TermStarts,
  heartbeatIntervalMs: Type.Integer({ minimum: 1, maximum: 3_600_000 }),
  /** Ledger time of the leader. */
  ledgerAt: Type.Number({ minimum: 0 }),
  /** The fleet's ledger format. */
  format: Count,
  /** The ledger has stored the types that the agent announced. */
  hasTypes: Type.Optional(Type.Boolean()),
  /** The leader has decided on the settings that the join gave. */
  hasSettings: Type.Optional(Type.Boolean()),
  /** The fleet's stored settings, if it has any. */
  settings: Type.Optional(SettingValuesSchema),
});
export type JoinReply = Shown<typeof JoinReplySchema>;

export const ReportReplySchema = Type.Object({
  term: Count,
  /**
   * One for each report, in the same order. Only a suspension or a report with changes can be `refused`: nothing of it was applied,
   * and its attempt continues.
   */
  answers: Type.Array(
    Type.Union([Type.Literal('recorded'), Type.Literal('stale'), Type.Literal('refused')]),
    { maxItems: 10_000 },
  ),
  /** The reason for each `refused`. `index` is the report's position. */
  refusals: Type.Optional(Type.Array(Type.Object({ index: Count, ...ProblemSchema.properties }))),
});
export type ReportReply = Shown<typeof ReportReplySchema>;

export const BallotReplySchema = Type.Object({
  term: Count,
  /** For a list: the ballots that were not counted, each with its position. These refusals are final. */
  refusals: Type.Optional(Type.Array(Type.Object({ index: Count, ...ProblemSchema.properties }))),
});
