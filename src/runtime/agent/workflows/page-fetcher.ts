/** Fetches the saved values and messages that did not fit into an assignment. Retries until the leader answers. */
import { errorKinds, errorOf } from '../../../domain/base/errors.ts';
import { given } from '../../../domain/base/fields.ts';
import type { RequestOutcome } from '../../../ports.ts';
import { contentTypes, DEPTH_FORWARDED_MAX, encode } from '../../../wire/encoding/codec.ts';
import {
  FetchReplySchema,
  NEWS_CURSOR,
  type WorkflowPage,
  type FetchMessage,
  type FetchReply,
} from '../../../wire/messages/workflows.ts';
import { validatorFor } from '../../../wire/validation/validator.ts';
import { answered } from '../../messaging/answered.ts';
import {
  fetchLargeValues,
  PATIENCE_MS,
  retryLaterFor,
  type TransferOptions,
} from '../payloads/large-values.ts';
import { RESEND_MS } from '../../messaging/inbox-call.ts';
import type { RunningAttempt } from '../attempts/running-attempt.ts';

export type PageFetcherOptions = TransferOptions;

export interface PageRequest {
  readonly running: RunningAttempt;
  readonly cursor: string;
  readonly heldAt?: number | undefined;
  /** When the leader first refused this page, in monotonic time. */
  readonly refusedAt?: number | undefined;
  /** `reply` is absent for the page in an assignment. */
  readonly onPage: (page: WorkflowPage, reply: FetchReply | undefined) => void;
  /** Called once. `isComplete` is false if the attempt was aborted, or is no longer assigned to this agent. */
  readonly onDone: (isComplete: boolean) => void;
  readonly onError: (error: Error) => void;
}

const validator = validatorFor(FetchReplySchema, DEPTH_FORWARDED_MAX);
const headers = { 'Content-Type': contentTypes.columns };

export function fetchPages(options: PageFetcherOptions, request: PageRequest): void {
  const { bus, subject, incarnation } = options;
  const { running, cursor, onDone } = request;
  if ((running.interruption ?? running.leftBecause) !== undefined) {
    onDone(false);
    return;
  }
  const { id, attempt } = running;
  const fetch = { id, attempt, cursor, ...given({ heldAt: request.heldAt }) };
  const data = encode({ incarnation, fetch } satisfies FetchMessage, 'columns');
  bus.request({ subject, data, headers, timeoutMs: 4 * RESEND_MS, mayStayLocal: true }, (outcome) => {
    received(options, request, outcome);
  });
}

/** Gives the request this page, with its large values, and then the later ones. */
export function takePage(
  options: PageFetcherOptions,
  page: WorkflowPage,
  request: Omit<PageRequest, 'cursor'>,
  reply?: FetchReply,
): void {
  fetchLargeValues(options, request.running, page, (whole) => {
    if (whole === null) return request.onDone(false);
    if (whole instanceof Error) return request.onError(whole);
    request.onPage(whole, reply);
    if (page.next === undefined) request.onDone(true);
    else fetchPages(options, { ...request, cursor: page.next, refusedAt: undefined });
  });
}

function received(options: PageFetcherOptions, request: PageRequest, outcome: RequestOutcome): void {
  const heard = answered(outcome, { ...options, validator });
  if (heard.kind === 'answer') {
    const { page } = heard.value;
    if (page === null) request.onDone(false);
    else takePage(options, page, request, heard.value);
  } else if (
    heard.kind === 'refused' &&
    heard.problem.code === 'LIMIT_REACHED' &&
    !request.cursor.startsWith(NEWS_CURSOR)
  ) {
    // The leader may be unable to use the value stream. The handler has not begun, so the attempt can give its slot back.
    const { refusedAt = options.clock.now() } = request;
    if (options.clock.now() - refusedAt >= PATIENCE_MS) request.onError(retryLaterFor(heard.problem));
    else options.clock.setTimeout(() => fetchPages(options, { ...request, refusedAt }), RESEND_MS / 2);
  } else if (heard.kind !== 'refused' || errorKinds[heard.problem.code].isRetryable) {
    options.clock.setTimeout(() => fetchPages(options, request), RESEND_MS / 2);
  } else if (heard.problem.code === 'NOT_A_MEMBER') request.onDone(false);
  else request.onError(errorOf(heard.problem));
}
