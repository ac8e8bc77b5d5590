/** Schemas of a task's output, which goes from an agent straight to its readers, always as JSON, and may also be stored. */
import { LOG_TAIL_BYTES, UNSAVED_TRIES_MAX } from '../../domain/output/records.ts';
import { Type, type Static } from '../validation/schema.ts';
import { Closed, type Shown } from '../views/views.ts';
import { Count, Id, ofAttempt, Text } from './fields.ts';

/** Largest value or log line, as JSON. */
export const PIECE_BYTES_MAX = 65_536;

const number = Type.Integer({ minimum: 1, description: 'counts from 1 within the attempt' });
const ofPiece = {
  number,
  /** Only if a step wrote it: the number of the first piece of that try. */
  try: Type.Optional(number),
  /** Only in a backlog: the try has been withdrawn since. */
  isWithdrawn: Type.Optional(Type.Boolean()),
};
const WithdrawalSchema = Type.Object({
  try: number,
  /** Pieces that are not withdrawn have been written since the try's first one. */
  isInterleaved: Type.Boolean(),
});
export type Withdrawal = Static<typeof WithdrawalSchema>;
const pieces = Type.Array(
  Type.Union([
    Type.Object({ ...ofPiece, kind: Type.Literal('value'), value: Type.Unknown() }),
    Type.Object({
      ...ofPiece,
      kind: Type.Literal('log'),
      text: Type.String(),
      fields: Type.Optional(Type.Record(Type.String(), Type.Unknown())),
      /** The step that wrote it. */
      step: Type.Optional(Type.String()),
      /** The number of that step's try, and the ledger time of its start. */
      stepTry: Type.Optional(Type.Object({ number: Type.Integer(), startedAt: Type.Number() })),
      /** The line is not the handler's, and announces that a step is tried again. */
      withdraws: Type.Optional(WithdrawalSchema),
    }),
  ]),
);
export type WrittenPiece = Static<typeof pieces>[number];

/** Published on `output.<task>.<agent>`. */
export const OutputSchema = Type.Object({
  attempt: ofAttempt.attempt,
  pieces,
  /** The handler has ended, so readers need not wait for their next poll of the task. */
  isLast: Type.Optional(Type.Boolean()),
});

/** Asks an agent for the pieces after a number. */
export const BacklogSchema = Type.Object({ ...ofAttempt, after: Count });

export const BacklogReplySchema = Type.Object({
  /** Number of pieces written so far; 0 if the agent does not know the attempt. */
  count: Count,
  /** The oldest pieces after `after` that the agent still has, in order. The reader asks again for the rest. */
  pieces,
});
export type BacklogReply = Static<typeof BacklogReplySchema>;

/** In the reports of an attempt that has written. */
export const ReportedOutputSchema = Closed({
  /** Number of pieces written so far. In a `saved` report, up to the last one that a later attempt does not write again. */
  pieces: Count,
  /** The tries among those pieces that are not saved. */
  unsaved: Type.Optional(Type.Array(number, { minItems: 1, maxItems: UNSAVED_TRIES_MAX })),
  /** The end of the log. Stored only from a `failed` report. */
  log: Type.Optional(Text(LOG_TAIL_BYTES)),
});

const tries = Type.Array(number, { maxItems: UNSAVED_TRIES_MAX });

/** The `text` of a chunk, once parsed: pieces, and runs of values with consecutive numbers. */
export const ChunkTextSchema = Type.Array(
  Type.Union([Type.Object({ ...ofPiece, values: Type.Array(Type.Unknown()) }), pieces.items]),
);

/** A report that stores pieces: see `OutputChunk`. It is never refused. */
export const ChunkReportSchema = Closed({
  kind: Type.Literal('wrote'),
  ...ofAttempt,
  from: Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER }),
  to: Type.Integer({ minimum: 1, maximum: Number.MAX_SAFE_INTEGER }),
  text: Text(2 * PIECE_BYTES_MAX),
  withdrawn: Type.Optional(tries),
});

/** Asks for the stored output behind a piece. */
export const StoredOutputQuerySchema = Closed({
  id: Id,
  outputAfter: Closed({ attempt: ofAttempt.attempt, number: Count }),
});
export type StoredOutputQuery = Static<typeof StoredOutputQuerySchema>;

export const StoredOutputPageSchema = Closed({
  /** In order. The first and the last may be incomplete, and an attempt between two of them wrote nothing. */
  attempts: Type.Array(
    Closed({
      attempt: ofAttempt.attempt,
      agent: Type.String(),
      /** As in the task's `output`, like the next two. */
      pieces: Type.Union([Count, Type.Null()]),
      kept: Count,
      unsaved: Type.Optional(tries),
      /** Tries that are withdrawn although their pieces do not say so. */
      withdrawn: Type.Optional(tries),
      chunks: Type.Array(Type.String()),
    }),
  ),
  /** Output between the position and the first of `attempts` may be missing. */
  isCut: Type.Boolean(),
});
export type StoredOutputPage = Shown<typeof StoredOutputPageSchema>;
