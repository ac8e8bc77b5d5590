/**
 * The output of an agent's attempts: publishes it, and keeps the latest pieces for readers that missed them. Publishing is at most
 * once and never waits. An agent whose handlers write nothing has no buffer, timer or subscription.
 */
import { attemptKey } from '../../domain/base/state.ts';
import type { ReportedOutput } from '../../domain/output/record-output.ts';
import type { Incoming, Subscription } from '../../ports.ts';
import { contentTypes } from '../../wire/encoding/codec.ts';
import { BacklogSchema } from '../../wire/messages/output.ts';
import { validatorFor } from '../../wire/validation/validator.ts';
import type { AgentDependencies } from '../messaging/dependencies.ts';
import { mayAnswer, refuse } from '../messaging/respond.ts';
import { Timeout } from '../messaging/timeout.ts';
import { AttemptBuffer } from './attempt-buffer.ts';
import { encodeWithdrawal, type EncodedPiece } from './encode-piece.ts';
import type { Checkpoint, Try } from './tries.ts';
import { Withheld } from './withheld.ts';
import { UNSAVED_TRIES_MAX, type OutputChunk } from '../../domain/output/records.ts';

interface AttemptId {
  readonly id: string;
  readonly attempt: number;
  /** They get each log line that readers get. */
  readonly hooks?: { logged(piece: EncodedPiece): void };
}

export interface TryToken {
  readonly step?: string;
  readonly try?: { readonly number: number; readonly startedAt: number } | undefined;
}

/** Where a piece comes from: the try of a step, by its token, or the code outside steps, which may be replaying. */
export type Writer = TryToken | 'handler' | 'replay';
export type TryEnd = 'saved' | 'withdrawn';

const MIB = 1_048_576;
const ATTEMPT_BYTES_MAX = MIB;
const AGENT_BYTES_MAX = 32 * MIB;
/** How long the pieces of an ended attempt are kept. */
const KEPT_MS = 60_000;
/** Limit on the buffers of ended attempts, and on the counts that are remembered after them. */
const ENDED_MAX = 10_000;
/** Size of one message, unless it has a single piece. */
const MESSAGE_BYTES_MAX = 98_304;
/** Size of the pieces in one report, unless it has a single piece. */
const CHUNK_BYTES_MAX = 32_768;
/** Bytes published per second, and in a burst. More would delay heartbeats and reports, so readers must fetch it. */
const PUBLISHED_BYTES_MAX = 16 * MIB;
const validator = validatorFor(BacklogSchema);
const headers = { 'Content-Type': contentTypes.json };
const utf8 = new TextEncoder();

/** How a try has ended, for what it writes later. It is kept on the token, because a `WeakMap` entry for each step slows the collector. */
const endKey = Symbol('end');
type EndedTry = { [endKey]?: TryEnd };

export class AgentOutput {
  readonly #options: AgentDependencies;
  readonly #running = new Map<string, AttemptBuffer>();
  /** In order of expiry. */
  readonly #ended = new Map<string, { readonly buffer: AttemptBuffer; readonly until: number }>();
  /** The counts of expired buffers, so that a reader learns of its gap even if the ledger has no record of the attempt's output. */
  readonly #counts = new Map<string, number>();
  readonly #unpublished = new Set<AttemptBuffer>();
  readonly #withheld = new Withheld();
  readonly #flush: Timeout;
  readonly #expiry: Timeout;
  #subscription: Subscription | null = null;
  #bytes = 0;
  #allowance = { bytes: PUBLISHED_BYTES_MAX, at: 0 };
  #isClosed = false;

  constructor(options: AgentDependencies) {
    this.#options = options;
    this.#flush = new Timeout(options.clock);
    this.#expiry = new Timeout(options.clock);
  }

  write(attempt: AttemptId, piece: EncodedPiece, writer: Writer): void {
    if (this.#isClosed) return;
    if (writer === 'replay') {
      this.#withheld.add(attemptKey(attempt.id, attempt.attempt), piece);
      return;
    }
    this.addToLogTail(attempt, piece);
    const end = writer === 'handler' ? 'saved' : (writer as EndedTry)[endKey];
    if (end === 'withdrawn') return;
    const buffer = this.#bufferOf(attempt);
    const token = writer === 'handler' || end === 'saved' ? null : writer;
    this.#add(buffer, piece, buffer.tries.wrote(token, buffer.count + 1));
    if (piece.line !== undefined) attempt.hooks?.logged(piece);
  }

  /** Adds a log line only to the stored end of the log, and not for readers. */
  addToLogTail(attempt: AttemptId, { line }: EncodedPiece): void {
    if (line !== undefined && !this.#isClosed) this.#bufferOf(attempt).addLogLine(line);
  }

  /** Publishes or discards what the attempt wrote during a replay. */
  settleWithheld(attempt: AttemptId, isNew: boolean): void {
    if (this.#withheld.isEmpty) return;
    const held = this.#withheld.take(attemptKey(attempt.id, attempt.attempt));
    if (held === undefined || !isNew || this.#isClosed) return;
    for (const piece of held.pieces) this.write(attempt, piece, 'handler');
    if (held.dropped === 0) return;
    const buffer = this.#bufferOf(attempt);
    this.#publish(buffer);
    this.#bytes -= buffer.skip(held.dropped);
  }

  tryEnded(attempt: AttemptId, token: object, end: TryEnd): void {
    (token as EndedTry)[endKey] = end;
    const buffer = this.#runningBuffer(attempt);
    if (buffer === undefined) return;
    if (end === 'saved') buffer.tries.save(token);
    else {
      const withdrawal = buffer.tries.withdraw(token, buffer.count + 1);
      if (withdrawal === null) return;
      if (withdrawal.try <= buffer.stored)
        buffer.withdrawn = [...buffer.withdrawn.slice(1 - UNSAVED_TRIES_MAX), withdrawal.try];
      this.#add(buffer, encodeWithdrawal(withdrawal), null);
    }
  }

  /** Call for each commit. Returns null if the attempt has no output. */
  checkpoint(attempt: AttemptId): Checkpoint | null {
    const buffer = this.#runningBuffer(attempt);
    if (buffer === undefined) return null;
    this.#publish(buffer);
    return buffer.tries.checkpoint();
  }

  /** The next pieces of a running attempt that have not been sent to be stored, or null. */
  takeChunk(attempt: AttemptId): OutputChunk | null {
    const bytesMax = Math.min(CHUNK_BYTES_MAX, this.#options.bus.payloadBytesMax / 8);
    return this.#runningBuffer(attempt)?.takeChunk(bytesMax) ?? null;
  }

  /** Call with the last report of an attempt before it is sent. Ends its buffer, and adds `output` if it has any. */
  reported<Report extends AttemptId & { readonly kind: string }>(report: Report): Report {
    this.settleWithheld(report, false);
    if (this.#running.size === 0 && this.#ended.size === 0) return report;
    const key = attemptKey(report.id, report.attempt);
    // A suspension that the leader refuses is followed by a failure.
    const buffer = this.#running.get(key) ?? this.#ended.get(key)?.buffer;
    if (buffer === undefined) return report;
    if (this.#running.delete(key)) this.#end(key, buffer);
    if (report.kind === 'suspended') return { ...report, output: buffer.tries.upTo(buffer.count) };
    const log = report.kind === 'failed' ? buffer.logTail : null;
    const output: ReportedOutput = log === null ? { pieces: buffer.count } : { pieces: buffer.count, log };
    return { ...report, output };
  }

  close(): void {
    this.#isClosed = true;
    this.#flush.clear();
    this.#expiry.clear();
    this.#subscription?.close();
    this.#running.clear();
    this.#ended.clear();
    this.#unpublished.clear();
  }

  #runningBuffer({ id, attempt }: AttemptId): AttemptBuffer | undefined {
    return this.#running.size === 0 ? undefined : this.#running.get(attemptKey(id, attempt));
  }

  #bufferOf({ id, attempt }: AttemptId): AttemptBuffer {
    const key = attemptKey(id, attempt);
    const known = this.#running.get(key);
    if (known !== undefined) return known;
    const { bus, subjects } = this.#options;
    this.#subscription ??= bus.subscribe(subjects.backlog(this.#options.id), (request) =>
      this.#answer(request),
    );
    const buffer = new AttemptBuffer(id, attempt);
    this.#running.set(key, buffer);
    return buffer;
  }

  #add(buffer: AttemptBuffer, piece: EncodedPiece, of: Try | null): void {
    this.#bytes += buffer.add(piece, of);
    this.#unpublished.add(buffer);
    // A handler may write more than the buffer holds without yielding.
    if (buffer.unpublishedBytes >= MESSAGE_BYTES_MAX) this.#publish(buffer);
    else if (!this.#flush.isSet) this.#flush.set(0, () => this.#publishAll());
    this.#bytes -= buffer.trim(ATTEMPT_BYTES_MAX);
    if (this.#bytes > AGENT_BYTES_MAX) this.#freeCapacity();
  }

  /** Evicts ended attempts, oldest first, and then cuts the running ones to an equal share. */
  #freeCapacity(): void {
    this.#publishAll();
    while (this.#bytes > AGENT_BYTES_MAX && this.#ended.size > 0) this.#expireOldest();
    if (this.#bytes <= AGENT_BYTES_MAX) return;
    // Free some extra, so that the next write does not scan all buffers again.
    const share = (AGENT_BYTES_MAX - MIB) / this.#running.size;
    for (const buffer of this.#running.values()) this.#bytes -= buffer.trim(share);
  }

  #publishAll(): void {
    for (const buffer of this.#unpublished) this.#publish(buffer);
  }

  #publish(buffer: AttemptBuffer, isLast = false): void {
    if (!this.#unpublished.delete(buffer) && !isLast) return;
    const { bus, subjects, id } = this.#options;
    const subject = subjects.output(buffer.id, id);
    do {
      const { json, last } = buffer.page(buffer.published, MESSAGE_BYTES_MAX);
      buffer.published = last;
      const end = isLast && last === buffer.count ? ',"isLast":true' : '';
      const data = utf8.encode(`{"attempt":${buffer.attempt},"pieces":${json}${end}}`);
      if (this.#mayPublish(data.length)) bus.publish({ subject, data, headers });
    } while (buffer.published < buffer.count);
    buffer.unpublishedBytes = 0;
  }

  #mayPublish(bytes: number): boolean {
    const { clock, bus } = this.#options;
    const at = clock.now();
    const earned = ((at - this.#allowance.at) / 1_000) * PUBLISHED_BYTES_MAX;
    const left = Math.min(PUBLISHED_BYTES_MAX, this.#allowance.bytes + Math.max(0, earned)) - bytes;
    if (left < 0 || bus.isCongested) return false;
    this.#allowance = { bytes: left, at };
    return true;
  }

  #end(key: string, buffer: AttemptBuffer): void {
    this.#publish(buffer, true);
    this.#ended.set(key, { buffer, until: this.#now() + KEPT_MS });
    if (this.#ended.size > ENDED_MAX) this.#expireOldest();
    if (!this.#expiry.isSet) this.#expireDue();
  }

  /** Also counts the idle time that a simulation skips. */
  #now(): number {
    const { clock } = this.#options;
    return (clock.ledgerClock ?? clock).now();
  }

  #expireDue(): void {
    const now = this.#now();
    for (const { until } of this.#ended.values()) {
      if (until > now) {
        this.#expiry.set(Math.max(until - now, 1_000), () => this.#expireDue());
        return;
      }
      this.#expireOldest();
    }
  }

  #expireOldest(): void {
    const [oldest] = this.#ended;
    if (oldest === undefined) return;
    const [key, { buffer }] = oldest;
    this.#ended.delete(key);
    this.#bytes -= buffer.bytes;
    this.#counts.set(key, buffer.count);
    const [first = ''] = this.#counts.keys();
    if (this.#counts.size > ENDED_MAX) this.#counts.delete(first);
  }

  #answer(request: Incoming): void {
    if (!mayAnswer(request, null, this.#options)) return;
    const admitted = validator.admit(request.data, request.headers);
    if (admitted.kind === 'bad') {
      refuse(request, admitted.problem, { term: 0, sequence: 0 });
      return;
    }
    this.#expireDue();
    const { id, attempt, after } = admitted.value;
    const key = attemptKey(id, attempt);
    const buffer = this.#running.get(key) ?? this.#ended.get(key)?.buffer;
    const count = buffer?.count ?? this.#counts.get(key) ?? 0;
    const pieces = buffer?.page(after, MESSAGE_BYTES_MAX).json ?? '[]';
    request.respond(utf8.encode(`{"count":${count},"pieces":${pieces}}`), headers);
  }
}
