/**
 * Appends given bytes at a given ledger sequence and determines the outcome. Implements ledger rules 2–5 and 8 in
 * docs/internals/design.md.
 *
 * I6  Between `write` and its outcome only these bytes are sent, and only to this sequence.
 * I7  The outcome is `committed` only if the sequence holds exactly these bytes, and `foreign` only if it holds other bytes or lies
 *   below the stream's first sequence.
 * I8  Sequences in errors and reads are used only to decide whether the entry is ours.
 */
import { doubledMs } from '../../lib/backoff.ts';
import { assert, assertNever } from '../../lib/assert.ts';
import { JETSTREAM_SILENT } from '../../domain/health/ledger-fault-text.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type {
  AppendOutcome,
  Clock,
  Ledger,
  LedgerConnection,
  EntryOutcome,
  TimerHandle,
} from '../../ports.ts';
import { AppendPatience } from './append-patience.ts';
import { LedgerFault } from './ledger-fault.ts';
import type { Log } from '../messaging/log.ts';
import { UNSEALED } from '../../domain/base/key-ids.ts';

export type WriteOutcome = 'committed' | 'foreign' | 'unresolved';

interface Write {
  readonly data: Uint8Array;
  readonly keyId: string;
  readonly sequence: number;
  readonly startedAt: number;
  giveUp: TimerHandle;
  /** Added to `patienceMs` for a slow link. */
  extraMs: number;
  readonly done: (outcome: WriteOutcome) => void;
}

export interface AppenderOptions {
  readonly clock: Clock;
  readonly ledger: Ledger;
  readonly settings: Pick<Settings, 'appendTimeoutMs' | 'appendResignReplicatedMs'>;
  readonly log: Log;
  /** The ledger is unusable until an operator intervenes. */
  readonly onBroken: (error: Error) => void;
}

/** Pause before a connection or an append is tried again. */
const RETRY_MS = 50;
/** The normal timeout already covers less extra time than this. */
const EXTRA_MS_MIN = 1_000;
const REOPEN_MS_MAX = 1_000;
/** With one replica, a write is given up after this multiple of `appendTimeoutMs`: enough for three tries. */
const TIMEOUTS_MAX = 2.5;

export class Appender {
  /** Called with false when the ledger stops responding, and with true when it responds again or is no longer needed. */
  onAvailability: (isAvailable: boolean) => void = () => undefined;
  readonly #options: AppenderOptions;
  #connection: LedgerConnection | null = null;
  /** The stream's replica count, as of the latest connection. */
  #replicas = 1;
  #isConnecting = false;
  #isResting = true;
  #isClosed = false;
  #write: Write | null = null;
  /** Monotonic time at which the connection was lost; null while connected. */
  #disconnectedSince: number | null;
  /** Reconnects since the last write ended. Each doubles the delay before the next. */
  #reconnects = 0;
  /** Why no connection could be opened. */
  #connectFault: string | null = null;
  /** Why the latest append failed, or the next one would fail. */
  readonly #appendFault: LedgerFault;
  readonly #patience: AppendPatience;
  #readers: ((connection: LedgerConnection) => void)[] = [];

  constructor(options: AppenderOptions) {
    this.#options = options;
    this.#disconnectedSince = options.clock.now();
    this.#patience = new AppendPatience(options.settings.appendTimeoutMs);
    this.#appendFault = new LedgerFault(options);
  }

  /** Time without an append connection; 0 while connected. */
  disconnectedMs(): number {
    return this.#disconnectedSince === null ? 0 : this.#options.clock.now() - this.#disconnectedSince;
  }

  /** Why this process cannot append, or null if no fault is known. */
  get fault(): string | null {
    return this.#connectFault ?? this.#appendFault.reason;
  }

  /** Records the result of a read-only check of the ledger. A clean result is ignored while a write is in flight. */
  looked(fault: string | null): void {
    if (fault !== null) this.#appendFault.found(fault);
    else if (this.#write === null) this.#appendFault.over();
  }

  /** A leader that cannot append for this long resigns (ledger rule 8). */
  get patienceMs(): number {
    const { settings } = this.#options;
    return this.#replicas > 1 ? settings.appendResignReplicatedMs : TIMEOUTS_MAX * settings.appendTimeoutMs;
  }

  /** Whether the lack of a connection could be a broker fail-over, during which no other leader could append either. */
  get mayFailOver(): boolean {
    return this.#replicas > 1 && this.disconnectedMs() <= this.patienceMs;
  }

  /** Only one write may be in flight. `done` is called once, unless the write is abandoned or the appender is closed first. */
  write(data: Uint8Array, sequence: number, done: (outcome: WriteOutcome) => void, keyId = UNSEALED): void {
    assert(this.#write === null, 'one append in flight');
    const { clock } = this.#options;
    const giveUp = clock.setTimeout(() => this.#finish('unresolved'), this.patienceMs);
    this.#write = { data, keyId, sequence, startedAt: clock.now(), giveUp, extraMs: 0, done };
    this.#patience.nextEntry();
    this.#send();
  }

  /** Calls `run` as soon as a connection is available. */
  withConnection(run: (connection: LedgerConnection) => void): void {
    if (this.#connection === null) this.#readers.push(run);
    else run(this.#connection);
  }

  /** Forgets the write in flight. Its bytes may still be stored. */
  abandon(): void {
    if (this.#write === null) return;
    this.#options.clock.clearTimeout(this.#write.giveUp);
    this.#write = null;
    if (this.#connection !== null) this.onAvailability(true);
  }

  /** Closes the connection until `wake`, which is also the initial state. No write may be in flight. */
  rest(): void {
    assert(this.#write === null, 'nothing is in flight');
    this.#isResting = true;
    this.#readers = [];
    this.#disconnectedSince ??= this.#options.clock.now();
    this.#connection?.close();
    this.#connection = null;
    this.onAvailability(true);
  }

  wake(): void {
    this.#isResting = false;
    if (this.#connection === null) this.#connect();
  }

  close(): void {
    this.#isClosed = true;
    this.abandon();
    this.#readers = [];
    this.#connection?.close();
    this.#connection = null;
  }

  #connect(): void {
    if (this.#isConnecting || this.#isClosed || this.#isResting || this.#connection !== null) return;
    this.#isConnecting = true;
    this.#options.ledger.connect((outcome) => {
      this.#isConnecting = false;
      switch (outcome.kind) {
        case 'opened':
          this.#opened(outcome.connection);
          break;
        case 'unavailable':
          this.#connectFault = outcome.reason;
          this.#options.clock.setTimeout(() => this.#connect(), RETRY_MS);
          break;
        case 'broken':
          this.#options.onBroken(outcome.error);
          break;
        default:
          assertNever(outcome);
      }
    });
  }

  #opened(connection: LedgerConnection): void {
    if (this.#isClosed || this.#isResting) {
      connection.close();
      return;
    }
    this.#connection = connection;
    this.#connectFault = null;
    this.#replicas = connection.replicas;
    this.#disconnectedSince = null;
    if (this.#write === null) this.onAvailability(true);
    connection.onClosed(() => this.#lost(connection));
    const readers = this.#readers;
    this.#readers = [];
    for (const run of readers) run(connection);
    this.#send();
  }

  #lost(connection: LedgerConnection): void {
    if (this.#connection !== connection) return;
    this.#connection = null;
    this.#disconnectedSince = this.#options.clock.now();
    this.onAvailability(false);
    this.#connect();
  }

  #send(): void {
    const write = this.#write;
    const connection = this.#connection;
    if (write === null || connection === null) return;
    const { clock, settings } = this.#options;
    const { data, keyId, sequence } = write;
    const sentAt = clock.now();
    const extraMs = this.#patience.extraMs(data.length, connection.isRemote === true);
    if (extraMs >= EXTRA_MS_MIN && extraMs > write.extraMs) this.#extend(write, extraMs);
    connection.append(
      { data, keyId, expectedLast: sequence - 1, timeoutMs: settings.appendTimeoutMs + extraMs },
      (outcome) => {
        if (this.#write !== write) return;
        const isAnswered = outcome.kind === 'stored' || outcome.kind === 'refused';
        this.#patience.tried(data.length, clock.now() - sentAt, isAnswered);
        this.#answered(write, outcome);
      },
    );
  }

  /** Allows for sending the entry, and for reading it back if an earlier try has stored it. */
  #extend(write: Write, extraMs: number): void {
    const { clock } = this.#options;
    clock.clearTimeout(write.giveUp);
    write.extraMs = extraMs;
    write.giveUp = clock.setTimeout(() => this.#finish('unresolved'), this.patienceMs + 2 * extraMs);
  }

  #answered(write: Write, outcome: AppendOutcome): void {
    switch (outcome.kind) {
      case 'stored':
        if (outcome.sequence === write.sequence) this.#finish('committed');
        else this.#inspect(write);
        break;
      case 'refused':
        this.#inspect(write);
        break;
      case 'notStored':
        this.#appendFault.found(JETSTREAM_SILENT);
        this.onAvailability(false);
        this.#later(write);
        break;
      case 'unknown':
        this.#appendFault.found(outcome.reason);
        this.#options.log.debug(
          { slot: write.sequence, reason: outcome.reason },
          'an append was not acknowledged',
        );
        this.#reopen();
        break;
      default:
        assertNever(outcome);
    }
  }

  /** Reads the sequence to find out whose entry it holds (ledger rule 4). */
  #inspect(write: Write): void {
    const connection = this.#connection;
    if (connection === null) return;
    connection.readSlot(write.sequence, (outcome) => {
      if (this.#write === write) this.#inspected(write, outcome);
    });
  }

  #inspected(write: Write, outcome: EntryOutcome): void {
    switch (outcome.kind) {
      case 'entry':
        this.#finish(sameBytes(outcome.data, write.data) ? 'committed' : 'foreign');
        break;
      case 'compacted':
        this.#finish('foreign');
        break;
      case 'absent':
        this.#later(write);
        break;
      case 'unavailable':
        this.#reopen();
        break;
      default:
        assertNever(outcome);
    }
  }

  #later(write: Write): void {
    this.#options.clock.setTimeout(() => {
      if (this.#write === write) this.#send();
    }, RETRY_MS);
  }

  /** Replaces the connection. The write in flight is resent on the new one. */
  #reopen(): void {
    const connection = this.#connection;
    if (connection === null) return;
    this.#connection = null;
    this.#disconnectedSince = this.#options.clock.now();
    this.onAvailability(false);
    connection.close();
    const pauseMs = doubledMs({ doublings: this.#reconnects, baseMs: RETRY_MS, maxMs: REOPEN_MS_MAX });
    this.#options.clock.setTimeout(() => this.#connect(), pauseMs);
    this.#reconnects += 1;
  }

  #finish(outcome: WriteOutcome): void {
    const write = this.#write;
    if (write === null) return;
    this.abandon();
    this.#reconnects = 0;
    // A resolved sequence shows that the ledger is usable.
    if (outcome !== 'unresolved') this.#appendFault.over();
    write.done(outcome);
  }
}

function sameBytes(a: Uint8Array, b: Uint8Array): boolean {
  return a.length === b.length && a.every((byte, i) => byte === b[i]);
}
