/** An agent's side of large values: it fetches a payload before the handler starts, and uploads a result before its report. */
import { errorKinds, problem, type Problem } from '../../domain/base/errors.ts';
import { type LargeValue, VALUES_FORMAT } from '../../domain/values/references.ts';
import type { Random } from '../../ports.ts';
import { run } from '../../coroutine.ts';
import { download, upload, type Channel, type Transferred } from '../values/transfer.ts';
import type { PageFetcherOptions } from './page-fetcher.ts';
import type { AgentReport } from './reports.ts';
import type { RunningAttempt } from './running-attempt.ts';

/** After this long without a part of its payload, an attempt gives its slot back. */
const PAYLOAD_PATIENCE_MS = 5_000;
/** When its task is tried again. */
const PAYLOAD_RETRY_MS = 5_000;
const stopped = problem('CLOSED', 'the attempt has ended');

/** Calls `done` with the payload's stored form, or with the report that ends the attempt instead. */
export function fetchPayload(
  options: PageFetcherOptions & { readonly isStopped: () => boolean },
  running: RunningAttempt,
  value: Pick<LargeValue, 'bytes' | 'hash'>,
  done: (payload: string | AgentReport) => void,
): void {
  const { id, attempt } = running;
  const stoppedBy = (): Problem | null => (running.abort === null && !options.isStopped() ? null : stopped);
  const channel: Channel = { ...options, patienceMs: PAYLOAD_PATIENCE_MS, stoppedBy };
  const from = {
    task: id,
    field: 'payload',
    attempt: { incarnation: options.incarnation, id, attempt },
  } as const;
  run(download(channel, from, value), (fetched) => {
    if (fetched.kind === 'done') return done(fetched.value.toString());
    const { code, message } = fetched.problem;
    if (code === 'CLOSED' || code === 'CONFLICT') return done({ kind: 'returned', id, attempt });
    const failure = { kind: 'failed', id, attempt, error: { message, code } } as const;
    if (!errorKinds[code].isRetryable) return done({ ...failure, isFinal: true });
    done({ ...failure, isFinal: false, retryLater: { afterMs: PAYLOAD_RETRY_MS } });
  });
}

/** Whether the attempt's result may be large. A child's may not, since its parent saves it among its own values. */
export function mayUpload({ assignment, formats }: RunningAttempt): boolean {
  return assignment.parent === undefined && (formats.reachableFormat ?? 0) >= VALUES_FORMAT;
}

export interface ResultUploadsOptions extends PageFetcherOptions {
  readonly random: Pick<Random, 'id'>;
  /** A larger result is uploaded. */
  readonly inlineBytesMax: number;
}

type Completion = Extract<AgentReport, { readonly kind: 'completed' }>;

/** The handler has done its work, so an upload is retried for as long as the leader wants the result. */
export class ResultUploads {
  /** The reports whose results are being uploaded. */
  readonly reports = new Set<AgentReport>();
  readonly #options: ResultUploadsOptions;
  /** The report with the result itself, by the report that names its upload. */
  readonly #originals = new WeakMap<AgentReport, Completion>();
  #isStopped = false;

  constructor(options: ResultUploadsOptions) {
    this.#options = options;
  }

  isNeededBy(report: AgentReport): boolean {
    if (report.kind !== 'completed' || report.resultUpload !== undefined) return false;
    const result = report.result as string | Uint8Array;
    const { inlineBytesMax } = this.#options;
    return 3 * result.length > inlineBytesMax && Buffer.byteLength(result) > inlineBytesMax;
  }

  originalOf(report: AgentReport): AgentReport | undefined {
    return this.#originals.get(report);
  }

  /** Calls `done` with the report to send in its place. */
  send(completion: AgentReport, done: (outcome: Transferred<AgentReport>) => void): void {
    const report = completion as Completion;
    const { incarnation, random } = this.#options;
    const { id, attempt } = report;
    const result = report.result as string | Uint8Array;
    const to = { upload: random.id(), attempt: { incarnation, id, attempt } };
    const stoppedBy = (): Problem | null => (this.#isStopped ? stopped : null);
    const channel: Channel = { ...this.#options, patienceMs: Infinity, stoppedBy };
    this.reports.add(report);
    run(upload(channel, to, typeof result === 'string' ? Buffer.from(result) : result), (outcome) => {
      this.reports.delete(report);
      if (outcome.kind === 'failed') return done(outcome);
      const sent = { ...report, result: 'null', resultUpload: to.upload };
      this.#originals.set(sent, report);
      done({ kind: 'done', value: sent });
    });
  }

  stop(): void {
    this.#isStopped = true;
  }
}
