/**
 * The LedgerConnection port over a dedicated link. When the link is lost or closed, pending appends end as `unknown`, because
 * they may already have been sent and may still be stored.
 */
import type {
  AppendOutcome,
  BoundsOutcome,
  LedgerConnection,
  Ports,
  PurgeOutcome,
  EntryOutcome,
  Snapshots,
  Unavailable,
  ValueStream,
  ValueWriteOutcome,
} from '../../ports.ts';
import { silentLog } from '../../runtime/messaging/log.ts';
import type { PartStore } from '../../snapshots/parts.ts';
import { SnapshotProtocol } from '../../snapshots/protocol.ts';
import { answerTo, attempt, available, run, type Coroutine } from '../../coroutine.ts';
import type { SimulatedLedger } from './ledger.ts';
import type { Link } from '../engine/link.ts';
import type { SimulatedProcess } from '../engine/process.ts';
import type { Scheduled } from '../engine/scheduler.ts';
import type { PartOutcome } from './snapshot-shelf.ts';
import { digest } from '../engine/trace.ts';

export interface ConnectionParts extends Pick<Ports, 'clock' | 'random'> {
  readonly process: SimulatedProcess;
  readonly ledger: SimulatedLedger;
}

/** The broker's handling of a request. A null outcome means no reply. */
type Arrive<T> = (answer: (outcome: T | null) => void) => void;

interface PendingRequest {
  readonly timeout: Scheduled;
  readonly fail: (reason: string) => void;
}

export class SimulatedLedgerConnection implements LedgerConnection {
  readonly #process: SimulatedProcess;
  readonly #ledger: SimulatedLedger;
  readonly #link: Link;
  readonly #onBounds: () => void;
  readonly snapshots: Snapshots;
  readonly values: ValueStream = this.#valueStream();
  readonly #waiting = new Set<PendingRequest>();
  readonly #listeners: (() => void)[] = [];
  #isClosed = false;

  /** `onBounds` is called before bounds are returned. On NATS, that reply also has the stream's configuration. */
  constructor({ process, ledger, clock, random }: ConnectionParts, link: Link, onBounds: () => void) {
    this.#onBounds = onBounds;
    this.#process = process;
    this.#ledger = ledger;
    this.#link = link;
    const { snapshotBytesMax: bytesMax, snapshotChunkBytes } = process.laws.constants;
    const options = { clock, random, log: silentLog, bytesMax, chunkBytes: () => snapshotChunkBytes };
    this.snapshots = new SnapshotProtocol(this.#partStore(), options);
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  get replicas(): number {
    return this.#ledger.replicas;
  }

  append(
    entry: { readonly data: Uint8Array; readonly expectedLast: number; readonly timeoutMs: number },
    done: (outcome: AppendOutcome) => void,
  ): void {
    const { expectedLast, timeoutMs } = entry;
    const data = entry.data.slice();
    const hostId = this.#process.hostId;
    this.#record(`append ${expectedLast + 1} ${digest(data)}`);
    this.#ask<AppendOutcome>({
      timeoutMs,
      done: (outcome) => {
        this.#record(`append ${expectedLast + 1} ${outcome.kind}`);
        done(outcome);
      },
      failed: (reason) => ({ kind: 'unknown', reason }),
      arrive: (answer) => {
        // An oversized message is neither stored nor answered. A real broker closes the connection.
        if (data.length <= this.#process.laws.constants.payloadBytesMax) {
          this.#ledger.receive({ hostId, data, expectedLast, answer });
        }
      },
    });
  }

  rehearse(done: (fault: string | null) => void): void {
    this.#read(
      () => this.#ledger.rehearse(),
      (outcome) => done(outcome.kind === 'unavailable' ? outcome.reason : null),
    );
  }

  readSlot(sequence: number, done: (outcome: EntryOutcome) => void): void {
    this.#read(() => this.#ledger.readSlot(sequence), done);
  }

  readBounds(done: (outcome: BoundsOutcome) => void): void {
    this.#read(
      () => this.#ledger.readBounds(),
      (outcome) => {
        if (outcome.kind === 'bounds') this.#onBounds();
        done(outcome);
      },
    );
  }

  purge(upTo: number, done: (outcome: PurgeOutcome) => void): void {
    this.#record(`purge up to ${upTo}`);
    this.#read<PurgeOutcome>(() => this.#ledger.purge(upTo), done);
  }

  onClosed(listen: () => void): void {
    if (this.#isClosed) this.#process.runSoon(listen);
    else this.#listeners.push(listen);
  }

  close(): void {
    if (this.#isClosed) return;
    this.#link.closeByClient();
    this.#isClosed = true;
    this.#process.runSoon(() => this.#end('the connection is closed'));
  }

  /** Handles the loss of the link. Runs in the simulated process. */
  lost(reason: string): void {
    if (this.#isClosed) return;
    this.#isClosed = true;
    this.#record(`ledger connection lost: ${reason}`);
    this.#end(reason);
  }

  #valueStream(): ValueStream {
    return {
      describe: (done) => this.#read(() => this.#ledger.values.describe(), done),
      create: (wanted, done) => this.#read(() => this.#ledger.values.create(wanted), done),
      write: ({ id, data }, done) => {
        const message = { id, data: new Uint8Array(data), hostId: this.#process.hostId };
        this.#request<ValueWriteOutcome>((answer) => this.#ledger.values.write(message, answer), done);
      },
      read: (message, done) => this.#read(() => this.#ledger.values.read(message), done),
      purge: (range, done) => this.#read(() => this.#ledger.values.purge(range), done),
    };
  }

  #partStore(): PartStore {
    const shelf = this.#ledger.snapshots;
    const { hostId } = this.#process;
    return {
      find: (name) => this.#look(() => shelf.find(name)),
      read: (part) => this.#look(() => shelf.part(part)),
      store: (part, bytes) => {
        const data = new Uint8Array(bytes);
        return this.#change((answer) => shelf.receive({ ...part, hostId, data, answer }));
      },
      remove: (name, which) => this.#change((answer) => answer(shelf.remove(name, which))),
      run: (steps, done) =>
        run(attempt(steps), (outcome) => {
          this.#record(`snapshot request ${outcome.kind}`);
          this.#process.runSoon(() => done(outcome));
        }),
    };
  }

  *#look<T>(look: () => T): Coroutine<T> {
    type Seen = { readonly kind: 'seen'; readonly value: T } | Unavailable;
    const read = () => this.#ledger.snapshots.read<Seen>(() => ({ kind: 'seen', value: look() }));
    return available(yield* answerTo<Seen>((done) => this.#read(read, done))).value;
  }

  *#change(arrive: Arrive<PartOutcome>): Coroutine<void> {
    available(yield* answerTo<PartOutcome>((done) => this.#request(arrive, done)));
  }

  #read<T>(read: () => T | null, done: (outcome: NoInfer<T> | Unavailable) => void): void {
    this.#request<T>((answer) => answer(read()), done);
  }

  #request<T>(arrive: Arrive<T>, done: (outcome: NoInfer<T> | Unavailable) => void): void {
    const timeoutMs = this.#process.laws.constants.answerTimeoutMs;
    const failed = (reason: string): Unavailable => ({ kind: 'unavailable', reason });
    this.#ask<T | Unavailable>({ timeoutMs, done, failed, arrive });
  }

  /** Sends a request. `done` gets the first reply, or the result of `failed` after a timeout or a lost link. */
  #ask<T>(question: {
    readonly timeoutMs: number;
    readonly done: (outcome: T) => void;
    readonly failed: (reason: string) => T;
    readonly arrive: Arrive<T>;
  }): void {
    const { laws } = this.#process;
    const { failed, done } = question;
    if (this.#isClosed) return this.#process.runSoon(() => done(failed('the connection is closed')));
    const end = (outcome: T): void => {
      if (!this.#waiting.delete(waiting)) return;
      laws.scheduler.cancel(waiting.timeout);
      done(outcome);
    };
    const timeout = laws.scheduler.after(question.timeoutMs, () =>
      this.#process.run(() => end(failed('no answer in time'))),
    );
    const waiting: PendingRequest = { timeout, fail: (reason) => end(failed(reason)) };
    this.#waiting.add(waiting);
    this.#link.send(() => {
      question.arrive((outcome) => {
        if (outcome !== null) this.#link.toClient.send(() => end(outcome));
      });
    });
  }

  #end(reason: string): void {
    for (const waiting of [...this.#waiting]) waiting.fail(reason);
    for (const listen of this.#listeners.splice(0)) listen();
  }

  #record(what: string): void {
    this.#process.laws.trace.record(this.#process.hostId, what);
  }
}
