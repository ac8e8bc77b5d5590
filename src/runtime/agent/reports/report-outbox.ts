/**
 * Delivers an agent's reports to the leader in batches, one request at a time, retrying until answered. A `started` report is
 * dropped if the attempt's outcome is queued too, since the outcome implies the start.
 */
import { errorKinds, problem as problemWith, type Problem } from '../../../domain/base/errors.ts';
import { bytesInMessage } from '../../../domain/base/sizes.ts';
import { LARGE_VALUE_HINT } from '../../../domain/base/value-bytes.ts';
import { attemptKey } from '../../../domain/base/state.ts';
import { RESEND_MS } from '../../messaging/inbox-call.ts';
import type { RequestOutcome } from '../../../ports.ts';
import { ReportReplySchema, type ReportReply } from '../../../wire/messages/answers.ts';
import { answerHeaders } from '../../../wire/messages/headers.ts';
import { contentTypes, encode } from '../../../wire/encoding/codec.ts';
import { validatorFor } from '../../../wire/validation/validator.ts';
import type { ReportMessage } from '../../../wire/messages/work.ts';
import { answered, type Answered } from '../../messaging/answered.ts';
import type { Attempts } from '../attempts/attempts.ts';
import type { HeldResults } from '../workflows/held-results.ts';
import { withoutEdits } from './edited-changes.ts';
import { changesBytesOf } from './stored-changes.ts';
import { explainOlderLeader, failureFor, isOutcome, type AgentReport } from './reports.ts';
import type { Shortage } from './shortage.ts';
import type { AgentDependencies } from '../../messaging/dependencies.ts';
import { Timeout } from '../../messaging/timeout.ts';
import { ReportUploads, type ReportUploadsOptions, type UploadPlan } from './report-uploads.ts';

export interface ReportOutboxOptions extends ReportUploadsOptions, Pick<AgentDependencies, 'log'> {
  readonly shortage: Shortage;
  /** Notified of attempts that are no longer ours, of starts that have been recorded, and of answers to commits. */
  readonly attempts: Pick<Attempts, 'stale' | 'recorded' | 'answered'>;
  readonly held: Pick<HeldResults, 'keepOutcome' | 'answered'>;
  /** Adds the attempt's output to a report. */
  readonly withOutput: (report: AgentReport) => AgentReport;
  /** The leader does not know this incarnation. */
  readonly onUnknown: () => void;
  /** `sequence` is an entry that the leader of `term` has committed. */
  readonly onTerm: (term: number, sequence?: number) => void;
  /** Called when a batch of reports has been recorded. */
  readonly onAnswered: () => void;
}

/** Maximum reports per message. */
const BATCH_MAX = 500;
/** Maximum size of a batch. A single report may exceed it. */
const BATCH_BYTES_MAX = 262_144;
const noReason = problemWith('INTERNAL', 'the leader gave no reason');
const validator = validatorFor(ReportReplySchema);
const headers = { 'Content-Type': contentTypes.columns };

export class ReportOutbox {
  readonly #options: ReportOutboxOptions;
  #waiting: AgentReport[] = [];
  #inFlight: readonly AgentReport[] = [];
  #forget: (() => void) | null = null;
  readonly #next: Timeout;
  readonly #uploads: ReportUploads;
  /** The task's type for each result or suspension that has not been answered, in case it must be held. */
  readonly #types = new Map<string, string>();
  #isStopped = false;
  /** Halved each time the leader refuses a batch permanently, to isolate the offending report. */
  #batchMax = BATCH_MAX;

  constructor(options: ReportOutboxOptions) {
    this.#options = options;
    this.#next = new Timeout(options.clock);
    this.#uploads = new ReportUploads(options);
  }

  get pending(): number {
    return this.#waiting.length + this.#inFlight.length + this.#uploads.reports.size;
  }

  /** Whether an outcome of this attempt is queued or in flight. */
  carries(key: string): boolean {
    const isIt = (report: AgentReport): boolean =>
      isOutcome(report) && attemptKey(report.id, report.attempt) === key;
    return (
      this.pending > 0 &&
      (this.#waiting.some(isIt) || this.#inFlight.some(isIt) || [...this.#uploads.reports].some(isIt))
    );
  }

  /** `type` is that of the task, and comes with the report that ends an attempt. */
  add(report: AgentReport, type?: string): void {
    const plan = this.#uploads.planFor(report);
    const mayBeUploaded = plan !== null || 'changes' in report || 'mayUpload' in report;
    if (type !== undefined && mayBeUploaded) this.#types.set(report.id, type);
    if (plan === null) this.#queue(report);
    else this.#upload(plan);
  }

  #queue(report: AgentReport): void {
    this.#waiting.push(report);
    this.#schedule(0);
  }

  #upload(plan: UploadPlan): void {
    this.#uploads.send(plan, (sent) => {
      for (const each of sent.kind === 'done' ? [sent.value] : this.#instead(plan.original, sent.problem))
        this.#queue(each);
    });
  }

  /** Resends the batch in flight after a leader change: the previous leader will not answer it. */
  askAgain(): void {
    this.#forget?.();
    this.#forget = null;
    this.#waiting = [...this.#inFlight, ...this.#waiting];
    this.#inFlight = [];
    this.#send();
  }

  /** Call before asking to join again: results must reach the leader before it can assign their tasks to this agent again. */
  sendResults(): void {
    if (this.#waiting.some(({ kind }) => kind === 'completed')) this.askAgain();
  }

  stop(): void {
    this.#isStopped = true;
    this.#uploads.stop();
  }

  /** A delay of 0 batches the reports of the current event-loop turn. */
  #schedule(ms: number): void {
    if (this.#next.isSet || this.#inFlight.length > 0) return;
    this.#next.set(ms, () => this.#send());
  }

  #send(): void {
    if (this.#isStopped || this.#inFlight.length > 0 || this.#waiting.length === 0) return;
    this.#waiting = withoutKnownStarts(this.#waiting);
    const bytesMax = Math.min(BATCH_BYTES_MAX, this.#options.bus.payloadBytesMax / 2);
    const count = fitting(this.#waiting.slice(0, this.#batchMax), bytesMax);
    const batch = this.#waiting.slice(0, count);
    this.#waiting = this.#waiting.slice(count);
    const { bus, subject, incarnation } = this.#options;
    const data = encode({ incarnation, reports: batch } satisfies ReportMessage, 'columns');
    // The bus would only say that it did not send, and resending for ever would block every later report.
    if (data.length + bytesInMessage.headers > bus.payloadBytesMax && bus.isOnline) {
      const what = `the report has ${data.length} bytes, too many for one NATS message; ${LARGE_VALUE_HINT}`;
      this.#notRecorded(batch, problemWith('TOO_LARGE', what));
      return;
    }
    this.#inFlight = batch;
    // The timeout covers a commit: longer than the leader's append retry, shorter than its limit for giving up.
    const request = { subject, data, headers, timeoutMs: 4 * RESEND_MS, mayStayLocal: true };
    this.#forget = bus.request(request, (outcome) => {
      this.#forget = null;
      this.#inFlight = [];
      this.#answered(batch, outcome);
    });
  }

  #answered(batch: readonly AgentReport[], outcome: RequestOutcome): void {
    if (this.#isStopped) return;
    const heard = this.#heard(batch, outcome);
    if (heard.kind !== 'answer') {
      this.#notRecorded(batch, heard.kind === 'refused' ? heard.problem : null);
      return;
    }
    this.#batchMax = BATCH_MAX;
    if (this.#waiting.length > 0) this.#schedule(0);
    const sequence = outcome.kind === 'reply' ? Number(outcome.headers[answerHeaders.sequence]) : 0;
    this.#options.onTerm(heard.value.term, sequence || 0);
    this.#recorded(batch, heard.value);
  }

  #recorded(batch: readonly AgentReport[], { answers, refusals = [] }: ReportReply): void {
    const { attempts, onAnswered } = this.#options;
    batch.forEach((report, i) => {
      const { kind, id, attempt } = report;
      if (answers[i] !== 'refused' && isOutcome(report)) this.#types.delete(id);
      if (answers[i] === 'stale') attempts.stale(id, attempt);
      else if (answers[i] === 'refused') {
        const refusal = refusals.find(({ index }) => index === i) ?? noReason;
        for (const each of this.#afterRefusal(report, refusal)) this.#queue(each);
      } else if (kind === 'started') attempts.recorded(id, attempt);
      else if (kind === 'saved') attempts.answered(id, attempt, null);
      else if (kind === 'completed' || kind === 'suspended') this.#options.held.answered(id, attempt, null);
    });
    onAnswered();
  }

  /** What to send in place of a refused report. Nothing yet if uploads can help. */
  #afterRefusal(report: AgentReport, problem: Problem): AgentReport[] {
    const whole = withoutEdits(this.#uploads.originalOf(report));
    const plan = whole === null ? this.#uploads.planAfter(report, problem) : this.#uploads.planFor(whole);
    if (plan === null) return whole === null ? this.#instead(report, problem) : [whole];
    this.#upload(plan);
    return [];
  }

  /**
   * Replaces a refused report so that it does not block the others. A commit is rejected, and a result or a suspension is held or becomes a
   * failure with the reason. Any other report is dropped: the leader treats an attempt missing from heartbeats as lost.
   */
  #instead(report: AgentReport, problem: Problem): AgentReport[] {
    const { kind, id, attempt } = report;
    if (kind === 'completed' || kind === 'suspended') {
      const { held, withOutput, shortage } = this.#options;
      if (held.keepOutcome(report, problem, this.#types.get(id))) return [];
      return [withOutput(failureFor(report, explainOlderLeader(problem), shortage))];
    }
    // A leader of an earlier release has taken over since the assignment.
    if (report.kind === 'diverged')
      return [this.#options.withOutput({ kind: 'failed', id, attempt, error: report.error, isFinal: false })];
    if (kind === 'saved') this.#options.attempts.answered(id, attempt, explainOlderLeader(problem));
    else
      this.#options.log.warn(
        { task: id, attempt, kind, reason: `${problem.code}: ${problem.message}` },
        'a report was permanently rejected and has been dropped',
      );
    return [];
  }

  /** Parses the reply, which must contain one answer per report. */
  #heard(batch: readonly AgentReport[], outcome: RequestOutcome): Answered<ReportReply> {
    const { subject, rejections } = this.#options;
    const heard = answered<ReportReply>(outcome, { validator, subject, rejections });
    if (heard.kind !== 'answer' || heard.value.answers.length === batch.length) return heard;
    const what = `${heard.value.answers.length} answers to ${batch.length} reports`;
    const why = problemWith('INVALID', what);
    rejections.count(subject, why);
    return { kind: 'unusable', why };
  }

  /** `problem` is null if there was no usable reply. */
  #notRecorded(batch: readonly AgentReport[], problem: Problem | null): void {
    // A 0.2.0 leader does not know the field, nor a 0.3.0 leader its `unsaved`. Readers still get the output from this agent.
    const unknown = problem?.fields?.find(({ field }) => /^reports\.\d+\.output(\.unsaved)?$/.test(field));
    const known =
      unknown === undefined
        ? batch
        : batch.map(unknown.field.endsWith('output') ? withoutOutput : withoutUnsaved);
    if (known.some((report, i) => report !== batch[i])) {
      this.#waiting = [...known, ...this.#waiting];
      this.#schedule(0);
      return;
    }
    if (problem?.code === 'INVALID' && batch.some((report) => 'retryLater' in report)) {
      this.#options.log.warn(
        { reason: problem.message },
        'the leader runs an older release, so RetryLater uses a retry',
      );
      this.#waiting = [...batch.map(withoutRetryLater), ...this.#waiting];
      this.#schedule(0);
      return;
    }
    const isForGood =
      problem !== null && problem.code !== 'NOT_A_MEMBER' && !errorKinds[problem.code].isRetryable;
    const again =
      isForGood && batch.length === 1 ? batch.flatMap((each) => this.#afterRefusal(each, problem)) : batch;
    this.#waiting = [...again, ...this.#waiting];
    if (isForGood) this.#batchMax = Math.max(1, Math.ceil(batch.length / 2));
    if (problem?.code === 'NOT_A_MEMBER') this.#options.onUnknown();
    this.#schedule(isForGood ? 0 : RESEND_MS / 2);
  }
}

function withoutOutput(report: AgentReport): AgentReport {
  if (!('output' in report)) return report;
  const { output: _, ...rest } = report;
  return rest;
}

function withoutUnsaved(report: AgentReport): AgentReport {
  if (!('output' in report) || report.output.unsaved === undefined) return report;
  return { ...report, output: { pieces: report.output.pieces } };
}

function withoutRetryLater(report: AgentReport): AgentReport {
  if (report.kind !== 'failed') return report;
  const { retryLater: _, ...failure } = report;
  return failure;
}

function withoutKnownStarts(reports: AgentReport[]): AgentReport[] {
  if (!reports.some(({ kind }) => kind === 'started')) return reports;
  const ended = new Map(reports.filter(isOutcome).map(({ id, attempt }) => [id, attempt]));
  return reports.filter(({ kind, id, attempt }) => kind !== 'started' || ended.get(id) !== attempt);
}

/** Number of leading reports that fit into one message. */
function fitting(reports: readonly AgentReport[], bytesMax: number): number {
  let bytes = 0;
  let count = 0;
  for (const report of reports) {
    bytes += bytesInMessage.report;
    if ('output' in report) bytes += encode(report.output, 'msgpack').length;
    if (report.kind === 'completed') bytes += Buffer.byteLength(report.result as string | Uint8Array);
    if (report.kind === 'failed')
      bytes += encode([report.error, report.retryLater, report.thrown], 'msgpack').length;
    if (report.kind === 'wrote') bytes += Buffer.byteLength(report.text);
    if ('changes' in report) bytes += changesBytesOf(report.changes);
    if (count > 0 && bytes > bytesMax) break;
    count += 1;
  }
  return count;
}
