/** Fetches the large values that an attempt or a vote needs before its handler gets them. */
import { errorKinds, errorOf, problem, type Problem } from '../../../domain/base/errors.ts';
import type { LargeValue } from '../../../domain/base/stored-value.ts';
import { run } from '../../../coroutine.ts';
import { fromJsonText } from '../../../wire/encoding/json-text.ts';
import type { VoteRequest } from '../../../wire/messages/work.ts';
import type { WorkflowPage } from '../../../wire/messages/workflows.ts';
import type { AgentDependencies } from '../../messaging/dependencies.ts';
import { download, settled, type Channel, type Transferred } from '../../values/transfer.ts';
import type { AgentReport } from '../reports/reports.ts';
import { RetryLater } from '../attempts/retry-later.ts';
import type { RunningAttempt } from '../attempts/running-attempt.ts';

export interface TransferOptions extends Pick<AgentDependencies, 'clock' | 'bus' | 'rejections'> {
  /** The agent's report subject. */
  readonly subject: string;
  readonly incarnation: string;
}

type Large = Pick<LargeValue, 'bytes' | 'hash'>;

/** After this long without a part of a value, an attempt gives its slot back. */
export const PATIENCE_MS = 5_000;
/** When its task is tried again. */
const RETRY_MS = 5_000;
/** After this long without a part of the payload, a voter abstains. */
const VOTE_PATIENCE_MS = 30_000;
/** Values that one attempt fetches at once. */
const FETCHES_MAX = 4;
const stopped = problem('CLOSED', 'the attempt has ended');

function isWithdrawn({ code }: Problem): boolean {
  return code === 'CLOSED' || code === 'CONFLICT';
}

/** Calls `done` with the payload's stored form, or with the report that ends the attempt instead. */
export function fetchPayload(
  options: TransferOptions & { readonly isStopped: () => boolean },
  running: RunningAttempt,
  value: Large,
  done: (payload: string | AgentReport) => void,
): void {
  const { id, attempt } = running;
  const stoppedBy = (): Problem | null => (running.abort === null && !options.isStopped() ? null : stopped);
  const channel: Channel = { ...options, patienceMs: PATIENCE_MS, stoppedBy };
  const from = {
    task: id,
    field: 'payload',
    attempt: { incarnation: options.incarnation, id, attempt },
  } as const;
  run(download(channel, from, value), (fetched) => {
    if (fetched.kind === 'done') return done(fetched.value.toString());
    if (isWithdrawn(fetched.problem)) return done({ kind: 'returned', id, attempt });
    const { code, message } = fetched.problem;
    const failure = { kind: 'failed', id, attempt, error: { message, code } } as const;
    if (!errorKinds[code].isRetryable) return done({ ...failure, isFinal: true });
    done({ ...failure, isFinal: false, retryLater: { afterMs: RETRY_MS } });
  });
}

/**
 * Calls `done` with the page in which every large value has its text, at once if it has none. Otherwise `done` gets the error that
 * ends the attempt, or null if the attempt is no longer wanted.
 */
export function fetchLargeValues(
  options: TransferOptions,
  running: RunningAttempt,
  page: WorkflowPage,
  done: (page: WorkflowPage | Error | null) => void,
): void {
  const wanted = largeValuesIn(page);
  if (wanted.size === 0) return done(page);
  const { id, attempt } = running;
  const from = {
    task: id,
    field: 'workflow',
    attempt: { incarnation: options.incarnation, id, attempt },
  } as const;
  const texts = new Map<string, string>();
  const queue = wanted.values();
  let hasFailed = false;
  const stoppedBy = (): Problem | null =>
    hasFailed || (running.interruption ?? running.leftBecause) !== undefined ? stopped : null;
  const channel: Channel = { ...options, patienceMs: PATIENCE_MS, stoppedBy };
  const next = (): void => {
    const { value } = queue.next();
    if (value === undefined) return;
    run(download(channel, from, value), (fetched: Transferred<Buffer>) => {
      if (hasFailed) return;
      if (fetched.kind === 'failed') {
        hasFailed = true;
        done(errorFor(fetched.problem));
      } else if (texts.set(value.hash, fetched.value.toString()).size === wanted.size)
        done(withTexts(page, texts));
      else next();
    });
  };
  for (let i = 0; i < FETCHES_MAX; i += 1) next();
}

/** Ends an attempt whose input cannot be read now. It uses no retry. */
export function retryLaterFor({ message }: Problem): Error {
  return new RetryLater({ afterMs: RETRY_MS, message });
}

function errorFor(failure: Problem): Error | null {
  if (isWithdrawn(failure)) return null;
  return errorKinds[failure.code].isRetryable ? retryLaterFor(failure) : errorOf(failure);
}

/** By their hashes. */
export function largeValuesIn({ saved, messages }: WorkflowPage): Map<string, Large> {
  const found = new Map<string, Large>();
  for (const list of [saved, messages])
    for (const each of list) if ('large' in each) found.set(each.large.hash, each.large);
  return found;
}

/** `texts` are by hash. */
export function withTexts(page: WorkflowPage, texts: ReadonlyMap<string, string>): WorkflowPage {
  const filled = <Item extends object>(item: Item, field: string): Item => {
    const { large, ...others } = item as { readonly large?: Large };
    return large === undefined ? item : ({ ...others, [field]: texts.get(large.hash) } as Item);
  };
  return {
    ...page,
    saved: page.saved.map((each) => filled(each, 'value')),
    messages: page.messages.map((each) => filled(each, each.kind === 'sent' ? 'data' : 'result')),
  };
}

/** The request for an approval with the whole payload of its task. Throws if that cannot be read. */
export async function withLargePayload(
  options: Omit<TransferOptions, 'incarnation'>,
  { largePayload, ...request }: VoteRequest,
): Promise<VoteRequest> {
  if (largePayload === undefined) return request;
  const channel: Channel = { ...options, patienceMs: VOTE_PATIENCE_MS, stoppedBy: () => null };
  const fetched = await settled(
    download(channel, { task: largePayload.task, field: 'payload' }, largePayload),
  );
  if (fetched.kind === 'failed') throw errorOf(fetched.problem);
  const { payloadPreview: _, ...data } = request.data as Record<string, unknown>;
  return { ...request, data: { ...data, payload: fromJsonText(fetched.value.toString()) } };
}
