/** How much one answer can carry. It is measured as JSON, in which every answer can be given. */
import { truncated } from '../../lib/cut-text.ts';
import { valueBytes } from '../../domain/model/bytes.ts';
import { encode } from '../../wire/codec.ts';
import type { ProposalView, TaskView } from '../../wire/views.ts';
import type { Cut } from '../reads/cursor.ts';
import type { RequestQueue } from './request-queue.ts';

export type Limit = ReturnType<RequestQueue['limitFor']>;

/** Longest list in an answer. */
const ANSWER_BYTES_MAX = 524_288;
/** How much longer JSON can be than what `valueBytes` says: a control character takes six. */
const JSON_GROWTH_MAX = 6;
/** An outcome without its result and its error, as JSON, at the most. */
const OUTCOME_BYTES = 200;
/** What a page has beside its items. */
const PAGE_BYTES = 1_000;
/** A reason or an error in a shortened answer: a hundred characters and "…". */
const SHORT_LENGTH_MAX = 101;

/** Keeps the first items that one message can carry; who asks for more goes on from there. */
export function fitting(limit: Limit): Cut {
  const bytesMax = listBytesMax(limit);
  return (items) => {
    if (valueBytes(items) * JSON_GROWTH_MAX < bytesMax) return items;
    let bytes = 0;
    const count = items.findIndex((item) => {
      bytes += encode(item, 'json').length;
      return bytes > bytesMax;
    });
    return items.slice(0, count === -1 ? items.length : Math.max(1, count));
  };
}

/** As `fitting`, without measuring what every outcome has. */
export function fittingOutcomes<Outcome extends Readonly<Record<string, unknown>>>(
  outcomes: Outcome[],
  limit: Limit,
): readonly Outcome[] {
  let bytes = 0;
  for (const { result, error } of outcomes)
    bytes += OUTCOME_BYTES + JSON_GROWTH_MAX * (valueBytes(result) + valueBytes(error));
  return bytes < listBytesMax(limit) ? outcomes : fitting(limit)(outcomes);
}

/** A decision must reach whoever waits for it, however many have voted: first the reasons are cut, then the lists of voters go. */
export function fittingProposal(whole: ProposalView, limit: Limit): ProposalView {
  if (fits(whole, limit)) return whole;
  const short = {
    ...withShortReasons(whole),
    people: whole.people && withShortReasons(whole.people),
    isShortened: true,
  };
  return fits(short, limit) ? short : { ...short, ballots: [], electorate: [] };
}

/** One task must not end a list: the errors of its attempts are cut. The error that it ended with stays whole. */
export function fittingTask(whole: TaskView, limit: Limit): TaskView {
  if (whole.attempt < 2 || fits(whole, limit)) return whole;
  const attempts = whole.attempts.map((each) => ({
    ...each,
    error: each.error && { message: truncated(each.error.message, SHORT_LENGTH_MAX) },
  }));
  return { ...whole, attempts, isShortened: true };
}

function fits(view: object, { answerBytesMax }: Limit): boolean {
  return encode(view, 'json').length + PAGE_BYTES <= answerBytesMax;
}

function withShortReasons<T extends Pick<ProposalView, 'ballots'>>(voted: T): T {
  const ballots = voted.ballots.map((each) => ({
    ...each,
    reason: each.reason === null ? null : truncated(each.reason, SHORT_LENGTH_MAX),
  }));
  return { ...voted, ballots };
}

function listBytesMax({ answerBytesMax }: Limit): number {
  return Math.min(ANSWER_BYTES_MAX, answerBytesMax / 2);
}
