/**
 * A dedicated ledger connection: compare-and-set appends and reads from the stream leader (ledger rules 1 to 5 in
 * docs/internals/design.md), purges by sequence, and snapshots (ledger rule 7).
 *
 * Invariants:
 * - An append carries the expected last sequence and never a message id (ledger rule 4).
 * - `stored` requires an acknowledgement from the stream's own domain, and `notStored` a 503. `refused` follows a sequence
 *   conflict or the discovery of a duplicate stream. Every other result is `unknown`.
 * - When the connection closes, all pending appends end as `unknown` in the same event loop turn.
 */
import { LEDGER_BYTES_DEFAULT } from '../../domain/capacity/ledger-size.ts';
import { unreadableText } from '../../domain/health/ledger-fault-text.ts';
import type {
  AppendOutcome,
  BoundsOutcome,
  BusStatus,
  LedgerConnection,
  PurgeOutcome,
  BusRequest,
  RequestOutcome,
  EntryOutcome,
  Snapshots,
  StreamInspection,
  ValueStream,
} from '../../ports.ts';
import { fullnessOf } from '../streams/account.ts';
import type { NatsConnection } from '../connection/client.ts';
import { watchConnection, type RefusalHandler } from '../connection/connection.ts';
import type { DuplicateWatch } from '../topology/duplicate-watch.ts';
import { reasonOf } from '../errors.ts';
import {
  callApi,
  dataOf,
  inDomain,
  isFault,
  numberAt,
  objectAt,
  parseObject,
  readOutcome,
  whyNot,
  type Json,
  type SendRequest,
} from '../streams/jetstream-api.ts';
import { fence, type NatsLog } from '../log.ts';
import { RequestMux } from '../bus/request-mux.ts';
import { natsSnapshots } from './snapshot-parts.ts';
import type { SnapshotSubjects } from './snapshot-subjects.ts';
import { boundsOf, purgeUpTo } from '../streams/stream-bounds.ts';
import { countStreams, domainOf, neverStored } from '../topology/stream-census.ts';
import type { StreamConfig, DesiredStream } from '../streams/stream-config.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import { given } from '../../domain/base/fields.ts';
import { run } from '../../coroutine.ts';
import { placementLike, replicationOf, type Replication } from '../streams/stream-check.ts';
import type { StreamInspector } from '../streams/stream-inspector.ts';
import { NatsValueStream } from './value-stream.ts';
import { ofWrite } from '../streams/dropped-writes.ts';

const rehearsalTimeoutMs = 2_000;
/** How long the first append waits for a duplicate stream to answer, and how many times it makes that check. */
const firstAppendCensusMs = 1_000;
const firstAppendDelaysMax = 3;
/** Assumed if the broker has not reported its maximum payload. */
const payloadBytesMin = 64 * 1024;

export interface NatsLedgerConnectionOptions {
  readonly desired: DesiredStream;
  readonly inboxPrefix?: string;
  readonly jetstreamDomain?: string;
  readonly snapshots: SnapshotSubjects;
  /** Whether saving a snapshot may create the snapshot stream. */
  readonly mayCreate: boolean;
  readonly createLedger?: boolean | undefined;
  readonly address: { readonly fleet: string };
  readonly log: NatsLog;
  /** Receives the stream configuration each time the bounds are read. */
  readonly onConfig: (config: StreamConfig) => void;
  /** Called for permission violations that are not handled here. */
  readonly refused: RefusalHandler;
  readonly linkBytesMax: () => number;
  readonly duplicates: DuplicateWatch;
  readonly inspector: StreamInspector;
}

export class NatsLedgerConnection implements LedgerConnection {
  /** The ledger's, as last described. The other streams are created like it. */
  replication: Replication = { replicas: 1 };
  /** Set once the stream has been verified. */
  bytesMax = LEDGER_BYTES_DEFAULT;
  /** The stream's JetStream domain, set once the stream has been verified. Acknowledgements from other domains are ignored. */
  domain = '';
  /** Sends requests to JetStream's API. Usable before the stream has been verified. */
  readonly request: SendRequest;
  readonly #nc: NatsConnection;
  readonly #mux: RequestMux;
  readonly #log: NatsLog;
  readonly #stream: string;
  readonly #subject: string;
  readonly #onConfig: (config: StreamConfig) => void;
  readonly snapshots: Snapshots;
  readonly values: ValueStream;
  readonly #listeners: (() => void)[] = [];
  readonly #duplicates: DuplicateWatch;
  readonly #inspector: StreamInspector;
  #census: Promise<boolean> | null = null;
  #firstAppendDelays = 0;
  #isClosed = false;
  #hasBroken = false;
  /** These credentials may not read the account's info. */
  #isAccountHidden = false;
  /** These credentials were refused a request about the value stream. */
  #areValuesForbidden = false;

  constructor(nc: NatsConnection, options: NatsLedgerConnectionOptions) {
    this.#nc = nc;
    this.#log = options.log;
    this.#stream = options.desired.stream;
    this.#subject = options.desired.subject;
    this.#onConfig = options.onConfig;
    this.#duplicates = options.duplicates;
    this.#inspector = options.inspector;
    this.#mux = new RequestMux(nc, { ...options, onStray: (data) => this.#heardStray(data) });
    const request = inDomain((message, done) => this.#request(message, done), options.jetstreamDomain);
    this.request = awaitingLargeReplies(request, () => this.#isClosed);
    this.snapshots = this.#snapshotsOf(options);
    const subjects = subjectsOf(options.address.fleet);
    this.values = new NatsValueStream({
      subjects,
      request: this.request,
      log: options.log,
      like: () => this.#likeLedger(),
      mayCreate: options.mayCreate && options.createLedger !== false,
      isForbidden: () => this.#areValuesForbidden,
    });
    const heard = (change: BusStatus): void => {
      if (!this.#isClosed) this.#hasBroken = change === 'closed' || change === 'offline';
      if (change === 'closed') this.#closed();
      // A caller's `connect` may have enabled reconnects, but a ledger connection must never reconnect.
      if (change === 'offline') this.close();
    };
    watchConnection(nc, options.log, heard, (refusal) => {
      const { operation, subject } = refusal;
      if (operation === 'publish') this.#mux.refused(subject);
      const isOfAccount = subject.endsWith('.API.INFO');
      this.#isAccountHidden ||= isOfAccount;
      const isOfValues = subject.endsWith(`.${subjects.valueStream}`);
      this.#areValuesForbidden ||= isOfValues;
      // A role may lack this optional stream. A page of the console should not wait for a timeout to learn that.
      if (isOfValues) this.#mux.endRefused(subject, valuesForbidden(subject, subjects.valueStream));
      // A forbidden append is reported by the writer.
      return isOfAccount || isOfValues || subject === this.#subject ? 'handled' : options.refused(refusal);
    });
  }

  /** Whether the connection was lost, as opposed to closed by `close`. */
  get hasBroken(): boolean {
    return this.#hasBroken;
  }

  get replicas(): number {
    return this.replication.replicas;
  }

  get isRemote(): boolean {
    return this.domain !== (this.#nc.info?.domain ?? '');
  }

  get isClosed(): boolean {
    return this.#isClosed;
  }

  append(
    entry: { readonly data: Uint8Array; readonly expectedLast: number; readonly timeoutMs: number },
    done: (outcome: AppendOutcome) => void,
  ): void {
    const isContestable = entry.expectedLast === 0 && this.domain !== '';
    if (!isContestable || this.#firstAppendDelays >= firstAppendDelaysMax) {
      this.#append(entry, done);
      return;
    }
    // Two ledgers that were created together are both empty, so each would store the other's entries.
    void this.isDuplicated(firstAppendCensusMs).then((isDuplicated) => {
      this.#firstAppendDelays += 1;
      if (isDuplicated) fence(this.#log, 'ledger append', () => done({ kind: 'refused' }));
      else this.#append(entry, done);
    });
  }

  /** Whether a second stream captures the ledger's subject. */
  isDuplicated(timeoutMs = rehearsalTimeoutMs): Promise<boolean> {
    const census = { subject: this.#subject, stream: this.#stream, enough: 2, timeoutMs };
    this.#census ??= countStreams(this.#mux, census).then((count) => {
      this.#census = null;
      if (count > 1) this.#duplicates.found();
      return count > 1;
    });
    return this.#census;
  }

  #append(entry: Parameters<LedgerConnection['append']>[0], done: (outcome: AppendOutcome) => void): void {
    const message = {
      subject: this.#subject,
      data: entry.data,
      headers: { 'Nats-Expected-Last-Sequence': String(entry.expectedLast) },
      timeoutMs: entry.timeoutMs,
      // The appender allows for slow links itself.
      timeoutMsMax: entry.timeoutMs,
    };
    this.#send(message, {
      done: (outcome) => done(this.#appendOutcome(ofWrite(outcome), entry.expectedLast + 1)),
      failed: (reason) => done({ kind: 'unknown', reason }),
    });
  }

  rehearse(done: (fault: string | null) => void): void {
    const message = {
      subject: this.#subject,
      data: new Uint8Array(0),
      headers: neverStored,
      timeoutMs: rehearsalTimeoutMs,
    };
    this.#send(message, {
      done: (outcome) => {
        const answer = readOutcome(ofWrite(outcome));
        if (answer.kind === 'answer')
          done(`the broker accepted an append that it must reject: ${JSON.stringify(answer.body)}`);
        else if (isFault(answer, 'otherStream')) this.#checkAccount(done);
        else done(whyNot(answer));
      },
      failed: done,
    });
  }

  readSlot(sequence: number, done: (outcome: EntryOutcome) => void): void {
    this.#readSlot(sequence, (outcome) => fence(this.#log, 'ledger read', () => done(outcome)), true);
  }

  readBounds(done: (outcome: BoundsOutcome) => void): void {
    callApi(this.request, { verb: `STREAM.INFO.${this.#stream}` }, (outcome) =>
      fence(this.#log, 'ledger bounds', () => {
        const bounds = boundsOf(outcome);
        if (outcome.kind === 'answer' && bounds.kind === 'bounds') {
          this.replication = replicationOf(outcome.body);
          this.#onConfig(objectAt(outcome.body, 'config'));
        }
        done(bounds);
      }),
    );
  }

  inspectStreams(hasValueStream: boolean, done: (inspection: StreamInspection) => void): void {
    run(this.#inspector.inspect(this.request, hasValueStream), (found) => this.#later(() => done(found)));
  }

  purge(upTo: number, done: (outcome: PurgeOutcome) => void): void {
    purgeUpTo({ request: this.request, stream: this.#stream, upTo }, (outcome) =>
      fence(this.#log, 'ledger purge', () => done(outcome)),
    );
  }

  onClosed(listen: () => void): void {
    if (this.#nc.isClosed()) this.#later(listen);
    else this.#listeners.push(listen);
  }

  close(): void {
    this.#isClosed = true;
    this.#nc.close().catch((error: unknown) => {
      this.#log.warn({ reason: reasonOf(error) }, 'a ledger connection did not close cleanly');
    });
  }

  #likeLedger(): Pick<DesiredStream, 'placement'> & { readonly replicas: number } {
    // Beyond a leaf connection, the request does not come from this server's cluster.
    const placement = placementLike(this.replication, this.isRemote ? undefined : this.#nc.info?.cluster);
    return { replicas: this.replicas, ...given({ placement }) };
  }

  #snapshotsOf({ snapshots: subjects, desired, ...options }: NatsLedgerConnectionOptions): Snapshots {
    return natsSnapshots({
      ...options,
      subjects,
      request: this.request,
      // Match the ledger's replicas: after a purge, snapshots are the only copy of the purged history.
      desired: () => ({
        ...desired,
        stream: subjects.stream,
        subject: subjects.all,
        ...this.#likeLedger(),
        acceptsMoreReplicas: true,
        bytesMax: this.bytesMax,
      }),
      payloadBytesMax: () => this.#nc.info?.max_payload ?? payloadBytesMin,
    });
  }

  #appendOutcome(outcome: RequestOutcome, expected: number): AppendOutcome {
    if (outcome.kind === 'timeout' && this.#isClosed)
      return { kind: 'unknown', reason: 'the connection closed' };
    const isDuplicated = this.#duplicates.fault !== null;
    return appendOutcomeOf(outcome, { stream: this.#stream, expected, isDuplicated });
  }

  #readSlot(sequence: number, done: (outcome: EntryOutcome) => void, mayAskAgain: boolean): void {
    const call = { verb: `STREAM.MSG.GET.${this.#stream}`, body: { seq: sequence } };
    callApi(this.request, call, (outcome) => {
      if (outcome.kind === 'answer') done({ kind: 'entry', data: dataOf(outcome.body) });
      else if (isFault(outcome, 'messageMissing')) this.#whyMissing(sequence, done, mayAskAgain);
      else done({ kind: 'unavailable', reason: whyNot(outcome) });
    });
  }

  /** The broker finds no message if the entry is not yet written, is already purged, or cannot be loaded. The bounds tell which. */
  #whyMissing(sequence: number, done: (outcome: EntryOutcome) => void, mayAskAgain: boolean): void {
    this.readBounds((bounds) => {
      if (bounds.kind === 'unavailable') done(bounds);
      else if (sequence > bounds.last) done({ kind: 'absent' });
      else if (sequence < bounds.first) done({ kind: 'compacted' });
      // The entry was stored between the two requests.
      else if (mayAskAgain) this.#readSlot(sequence, done, false);
      else
        done({
          kind: 'unavailable',
          reason: unreadableText(`entry ${sequence} of the ledger`),
          isUnreadable: true,
        });
    });
  }

  #closed(): void {
    this.#isClosed = true;
    this.#mux.endAll({ kind: 'timeout' });
    for (const listen of this.#listeners.splice(0)) fence(this.#log, 'ledger connection closed', listen);
  }

  /** Checks the account's storage limit, which a rehearsal misses: the broker enforces it only when about to store a message. */
  #checkAccount(done: (fault: string | null) => void): void {
    if (this.#isAccountHidden) {
      done(null);
      return;
    }
    callApi(this.request, { verb: 'INFO' }, (outcome) =>
      done(outcome.kind === 'answer' ? fullnessOf(outcome.body, this.replicas) : null),
    );
  }

  /** Calls `failed` if the message could not be sent. */
  #send(
    message: BusRequest,
    on: { readonly done: (outcome: RequestOutcome) => void; readonly failed: (reason: string) => void },
  ): void {
    if (this.#isClosed) {
      this.#later(() => on.failed('the connection is closed'));
      return;
    }
    try {
      this.#request(message, on.done);
    } catch (error) {
      this.#log.error({ reason: reasonOf(error), bytes: message.data.length }, 'failed to send an entry');
      this.#later(() => on.failed(reasonOf(error)));
    }
  }

  /** Ignores acknowledgements from other domains and keeps waiting. */
  #request(message: BusRequest, done: (outcome: RequestOutcome) => void): () => void {
    if (message.subject.startsWith('$JS.')) return this.#mux.request(message, done);
    const isOwn = (outcome: RequestOutcome): boolean =>
      outcome.kind !== 'reply' || !this.#isStoredElsewhere(parseObject(outcome.data) ?? {});
    return this.#mux.request(message, done, isOwn);
  }

  #isStoredElsewhere(acknowledgement: Json): boolean {
    const sequence = numberAt(acknowledgement, 'seq') ?? 0;
    const domain = domainOf(acknowledgement);
    if (sequence === 0 || domain === this.domain) return false;
    if (acknowledgement['stream'] === this.#stream) this.#reportStoredElsewhere(domain, sequence);
    return true;
  }

  /** The ledger's own stream also answers from another domain while a rolling restart adds or renames one. */
  #reportStoredElsewhere(domain: string, sequence: number): void {
    const report = (): void => this.#duplicates.storedElsewhere(domain, sequence);
    if (this.#duplicates.fault === null)
      void this.isDuplicated().then((isDuplicated) => isDuplicated && report());
    else report();
  }

  /** A reply may be merely late, so a census decides whether it came from a second stream. */
  #heardStray(data: Uint8Array): void {
    const body = parseObject(data);
    if (body?.['stream'] !== this.#stream || this.#isStoredElsewhere(body)) return;
    if (this.#duplicates.fault === null) void this.isDuplicated();
    else this.#duplicates.found();
  }

  #later(run: () => void): void {
    queueMicrotask(() => fence(this.#log, 'ledger', run));
  }
}

function valuesForbidden(subject: string, stream: string): string {
  return (
    `these credentials may not publish to ${subject}; ` +
    `add the subjects of ${stream} from this user's role in infra/nats/permissions`
  );
}

/**
 * Classifies JetStream's reply to an append.
 * `isDuplicated`: a second stream captures the subject, and may be the one that answered.
 */
function appendOutcomeOf(
  outcome: RequestOutcome,
  append: { readonly stream: string; readonly expected: number; readonly isDuplicated: boolean },
): AppendOutcome {
  const answer = readOutcome(outcome);
  switch (answer.kind) {
    case 'noResponders':
      return { kind: 'notStored' };
    case 'noAnswer':
      return { kind: 'unknown', reason: answer.reason };
    case 'fault':
      return answer.fault === 'wrongLastSequence'
        ? { kind: 'refused' }
        : { kind: 'unknown', reason: answer.reason };
    case 'answer': {
      const sequence = numberAt(answer.body, 'seq');
      if (sequence !== append.expected || answer.body['stream'] !== append.stream)
        return {
          kind: 'unknown',
          reason: `an acknowledgement with an unexpected sequence: ${JSON.stringify(answer.body)}`,
        };
      // Two streams may have the same domain name, or none. `refused` makes the appender read the entry.
      return append.isDuplicated ? { kind: 'refused' } : { kind: 'stored', sequence };
    }
  }
}

// Waits for a reply that may be large. Its size is not known in advance, and a slow leaf link shows nothing of its
// progress. So after the timeout a small request is sent the same way: its reply queues behind the large one, and only
// when it has arrived is the large one known to be lost.

/** Four snapshot chunks at 64 kbit/s. */
const transferMsMax = 360_000;
const probePauseMs = 250;

/** Wraps `request`, which sends to JetStream's API, for `STREAM.MSG.GET`. */
function awaitingLargeReplies(request: SendRequest, isClosed: () => boolean): SendRequest {
  return (message, done) => {
    const [, stream] = message.subject.split('.STREAM.MSG.GET.');
    if (stream === undefined) return request(message, done);
    const giveUpAt = performance.now() + transferMsMax;
    let isOver = false;
    const end = (outcome: RequestOutcome): void => {
      if (!isOver) done(outcome);
      isOver = true;
    };
    const probe = (): void => {
      if (isOver || isClosed() || performance.now() > giveUpAt) end({ kind: 'timeout' });
      else {
        callApi(request, { verb: `STREAM.INFO.${stream}` }, ({ kind }) => {
          if (kind === 'noAnswer') setTimeout(probe, probePauseMs);
          else end({ kind: 'timeout' });
        });
      }
    };
    const forget = request({ ...message, onLateReply: end }, (outcome) => {
      if (outcome.kind === 'timeout' && outcome.why === undefined) probe();
      else end(outcome);
    });
    return () => {
      isOver = true;
      forget();
    };
  };
}
