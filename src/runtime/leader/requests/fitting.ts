/** Shortens replies to fit into one message. Sizes are measured as JSON, since any reply may be requested in JSON. */
import { bytesInMessage } from '../../../domain/base/sizes.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { valueBytes } from '../../../domain/base/bytes.ts';
import { encode, type Format } from '../../../wire/encoding/codec.ts';
import type { ProposalView, TaskView } from '../../../wire/views/views.ts';
import type { Cut } from '../../reads/paging/cursor.ts';
import type { RequestQueue } from './request-queue.ts';

export type Limit = ReturnType<RequestQueue['limitFor']>;

/** Maximum size of a list in a reply. */
const ANSWER_BYTES_MAX = 524_288;
/** Worst-case ratio of JSON size to `valueBytes`: a control character takes six bytes. */
const JSON_GROWTH_MAX = 6;
/** Length of a reason or error in a shortened reply: 100 characters and "…". */
const SHORT_LENGTH_MAX = 101;

/** Keeps the leading items that fit into one message, and at least one. The caller requests the rest. */
export function fitting(limit: Limit): Cut {
  const bytesMax = listBytesMax(limit);
  return (items) =>
    valueBytes(items) * JSON_GROWTH_MAX < bytesMax ? items : leading(items, bytesMax, jsonBytes);
}

/** Like `fitting`, for outcomes in a reply of this format. In `columns` a result is its stored text, and need not be encoded. */
export function fittingOutcomes<Outcome extends { readonly [field: string]: unknown } | null>(
  outcomes: readonly Outcome[],
  limit: Limit,
  format: Format,
): readonly Outcome[] {
  const bytesMax = listBytesMax(limit);
  let bytes = 0;
  for (const each of outcomes)
    bytes +=
      bytesInMessage.outcome +
      JSON_GROWTH_MAX *
        (valueBytes(each?.['resultPreview'] ?? each?.['result']) + valueBytes(each?.['error']));
  if (bytes < bytesMax) return outcomes;
  return leading(outcomes, bytesMax, (each) =>
    format === 'columns' && typeof each?.['result'] === 'string' && isWhole(each)
      ? bytesInMessage.outcome + Buffer.byteLength(each['result'])
      : jsonBytes(each),
  );
}

type AnyOutcome = { readonly [field: string]: unknown } | null;

/** False if the client has yet to read the result, so that retention must keep its task. */
export function isWhole(outcome: AnyOutcome | undefined): boolean {
  return outcome?.['resultPreview'] === undefined;
}

function leading<Item>(items: readonly Item[], bytesMax: number, bytesOf: (item: Item) => number): Item[] {
  let bytes = 0;
  const count = items.findIndex((item) => {
    bytes += bytesOf(item);
    return bytes > bytesMax;
  });
  return items.slice(0, count === -1 ? items.length : Math.max(1, count));
}

function jsonBytes(value: unknown): number {
  return encode(value, 'json').length;
}

/** A decision must be deliverable however many voted, so this truncates the reasons, then drops the voter lists if needed. */
export function fittingProposal(whole: ProposalView, limit: Limit): ProposalView {
  if (fits(whole, limit)) return whole;
  const short = {
    ...withShortReasons(whole),
    people: whole.people && withShortReasons(whole.people),
    ...(whole.panel && { panel: withShortErrors(whole.panel) }),
    isShortened: true,
  };
  return fits(short, limit) ? short : { ...short, ballots: [], electorate: [] };
}

/** Truncates attempt errors so that one large task cannot break a listing. The task's final error is kept in full. */
export function fittingTask(whole: TaskView, limit: Limit): TaskView {
  if (whole.attempt < 2 || fits(whole, limit)) return whole;
  const attempts = whole.attempts.map(({ log: _, ...each }) => ({
    ...each,
    error: each.error && { message: truncated(each.error.message, SHORT_LENGTH_MAX) },
  }));
  return { ...whole, attempts, isShortened: true };
}

function fits(view: object, { answerBytesMax }: Limit): boolean {
  return encode(view, 'json').length + bytesInMessage.page <= answerBytesMax;
}

function withShortErrors(panel: NonNullable<ProposalView['panel']>): typeof panel {
  const seats = panel.seats.map(({ error, ...seat }) => ({
    ...seat,
    error: error && { ...error, message: truncated(error.message, SHORT_LENGTH_MAX) },
  }));
  return { ...panel, seats };
}

function withShortReasons<T extends Pick<ProposalView, 'ballots'>>(voted: T): T {
  const ballots = voted.ballots.map((each) => ({
    ...each,
    reason: each.reason === null ? null : truncated(each.reason, SHORT_LENGTH_MAX),
  }));
  return { ...voted, ballots };
}

export function listBytesMax({ answerBytesMax }: Limit): number {
  return Math.min(ANSWER_BYTES_MAX, answerBytesMax / 2);
}
