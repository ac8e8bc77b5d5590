/** The Ledger port on JetStream. Opens non-reconnecting connections, verifying the stream each time, and followers on the bus. */
import type {
  Clock,
  Ledger,
  LedgerFollower,
  LedgerReading,
  OpenOutcome,
  Random,
  Subscription,
  Bus,
  LedgerTopology,
  StreamIdentity,
} from '../../ports.ts';
import type { Broker, Fsync } from '../../domain/health/durability.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import { LEDGER_MISSING_REMEDY } from '../../domain/health/ledger-fault-text.ts';
import { found, type Streak } from '../../lib/streak.ts';
import { brokerOf, lacksJetStream } from './broker.ts';
import type { NatsBus } from '../bus/bus.ts';
import type { NatsConnection } from '../connection/client.ts';
import { connectNats, type ReadyAddress, type RefusalHandler } from '../connection/connection.ts';
import { ConnectionLimit } from '../connection/connection-limits.ts';
import { DuplicateWatch } from '../topology/duplicate-watch.ts';
import { jetStreamMissing, reasonOf } from '../errors.ts';
import { Follower, type FollowerHost } from './follower.ts';
import { inDomain, subjectInDomain } from '../streams/jetstream-api.ts';
import { NatsLedgerConnection } from './ledger-connection.ts';
import { findLedgerElsewhere } from '../topology/ledger-elsewhere.ts';
import { fence, type NatsLog } from '../log.ts';
import { Outage } from '../connection/outage.ts';
import { onceDue, Redial, type DialFailure } from '../connection/redial.ts';
import type { ServerPool } from '../connection/server-pool.ts';
import type { SnapshotSubjects } from './snapshot-subjects.ts';
import { streamMismatch, type StreamConfig, type DesiredStream } from '../streams/stream-config.ts';
import { createLedgerStreams } from '../streams/stream-creation.ts';
import { setUpStream, type SetupOutcome } from '../streams/stream-setup.ts';
import { findHold, holdCreation } from '../streams/creation-hold.ts';
import { StreamInspector } from '../streams/stream-inspector.ts';
import { subjectsOf } from '../../wire/subjects.ts';
import { supersede } from '../topology/superseded.ts';
import { UP_SERVER_NAME } from '../../wire/up-names.ts';
import { isTrialServer } from './trial-server.ts';
import { hasStreams, isStandalone } from '../streams/stream-plan.ts';

/** After an objection to a new ledger, silence must last this long: the holder may be busy, or slower to reconnect than this process. */
const unopposedMs = 10_000;
/** Total timeout for connecting, creating and verifying. */
const openTimeoutMs = 5_000;
const openRoundTrips = 10;
/** Added for the first connection, which may have to look for the ledger in other domains, and ask whether an agent waits for it. */
const searchTimeoutMs = 6_500;
/** Timeout for waiting until a dial is due. The caller may retry. */
const turnPatienceMs = 5_000;
/** An unreachable ledger is logged after this long. */
const reportAfterMs = 3_000;
/** During this start-up period, hitting a connection limit ends the process instead of leaving it waiting. */
const startingMs = 30_000;
/** Longer than the time between two tries of a process that cannot connect. */
const wantedMs = 15_000;

export interface NatsLedgerOptions {
  readonly address: ReadyAddress;
  readonly desired: DesiredStream;
  readonly snapshots: SnapshotSubjects;
  /** Whether missing streams are created. */
  readonly mayCreate: boolean;
  /** If false, waits for a missing ledger instead of creating it. Default: creates it only on a server for trials. */
  readonly createLedger?: boolean | undefined;
  /** The server is that of `conclave up`, where a missing ledger means a new fleet. */
  readonly isLocal: boolean;
  /** The server's fsync policy, if known. Servers do not report it. */
  readonly fsync?: Fsync;
  readonly bus: NatsBus;
  /** That of the bus. Ledger connections prefer its server, so that a process is on one side of a partition, and moves as a whole. */
  readonly pool?: ServerPool;
  readonly clock: Clock;
  readonly random: Random;
  readonly log: NatsLog;
}

export class NatsLedger implements Ledger {
  readonly topology: NatsLedgerTopology;
  readonly #duplicates: DuplicateWatch;
  readonly #inspector: StreamInspector;
  readonly #options: NatsLedgerOptions;
  readonly #connections = new Set<NatsLedgerConnection>();
  readonly #followers = new Set<Follower>();
  /** Once the ledger has been opened, an unresponsive JetStream is treated as a restart or fail-over. */
  #hasOpened = false;
  /** Open once this agent has joined the fleet. */
  #hold: Subscription | null = null;
  /** The latest objection to a new ledger, and for how long it has not been repeated, in monotonic time. */
  #objection: { readonly reason: string; readonly unopposed: Streak | null } | null = null;
  /** How long dials have been rejected by a connection limit, in monotonic time. */
  #overLimit: Streak | null = null;
  #broker: Broker | null = null;
  readonly #createdAt: number;
  readonly #redial: Redial;
  readonly #outage: Outage;
  readonly #followOutage: Outage;
  #trouble: string | null = null;
  #latestFailure = 'no attempt has been made yet';
  #wantedAt = -Infinity;
  #hasSaidMissing = false;
  #isClosed = false;

  constructor(options: NatsLedgerOptions) {
    this.#options = options;
    this.topology = new NatsLedgerTopology(options, this.#connections);
    this.#duplicates = new DuplicateWatch(options, options.desired.stream);
    this.#inspector = new StreamInspector({
      subjects: subjectsOf(options.address.fleet),
      desired: options.desired,
    });
    this.#createdAt = options.clock.now();
    this.#redial = new Redial(options);
    this.#outage = new Outage({
      ...options,
      lost: 'the ledger cannot be reached',
      back: 'the ledger can be reached again',
    });
    this.#followOutage = new Outage({
      ...options,
      lost: 'the ledger cannot be followed',
      back: 'the ledger can be followed again',
    });
  }

  get broker(): Broker | null {
    const { fault } = this.#duplicates;
    return fault === null || this.#broker === null ? this.#broker : { ...this.#broker, duplicate: fault };
  }

  get trouble(): string | null {
    return this.#trouble;
  }

  /** Whether this process reads or writes the ledger, or is trying to. */
  get isInUse(): boolean {
    return (
      this.#followers.size + this.#connections.size > 0 ||
      this.#options.clock.now() - this.#wantedAt < wantedMs
    );
  }

  /** A leaf node drops its whole link when a stream sends it a larger message. */
  get #linkBytesMax(): number {
    const { bus, address } = this.#options;
    return hasStreams(bus.serverInfo, address.jetstreamDomain) ? Infinity : bus.payloadBytesMax;
  }

  expect(): void {
    const { bus, address, mayCreate } = this.#options;
    if (!mayCreate || this.#isClosed) return;
    const { fleet, id } = address;
    const reason = `agent ${id} has worked with this fleet's ledger, and waits for it; ${LEDGER_MISSING_REMEDY}`;
    this.#hold ??= holdCreation(bus, { fleet, id, reason, yieldsToForce: true });
  }

  /** Dials with backoff, however often it is called. */
  connect(done: (outcome: OpenOutcome) => void): void {
    const { bus, clock, log } = this.#options;
    this.#wantedAt = clock.now();
    const host = { bus, clock, redial: this.#redial, isClosed: () => this.#isClosed };
    onceDue(host, turnPatienceMs, (isDue) => {
      if (isDue) this.#dial(done);
      else {
        const reason = bus.isOnline ? this.#latestFailure : 'the connection to NATS is down';
        fence(log, 'ledger connect', () => done({ kind: 'unavailable', reason }));
      }
    });
  }

  #dial(done: (outcome: OpenOutcome) => void): void {
    let isOver = false;
    const end = (outcome: OpenOutcome): void => {
      if (isOver) {
        if (outcome.kind === 'opened') outcome.connection.close();
        return;
      }
      isOver = true;
      clearTimeout(timer);
      fence(this.#options.log, 'ledger connect', () => done(outcome));
    };
    const fail = (why: DialFailure, reason: string): void => {
      if (!isOver) this.#failed(why, reason);
      end({ kind: 'unavailable', reason });
    };
    const searches = this.#options.mayCreate && !this.#hasOpened;
    const timeoutMs =
      openTimeoutMs +
      (searches ? searchTimeoutMs : 0) +
      Math.round(openRoundTrips * this.#options.bus.roundTripMs);
    const timer = setTimeout(() => fail('unready', `no ledger within ${timeoutMs} ms`), timeoutMs);
    this.#open().then(
      (outcome) => {
        if (outcome.kind === 'unavailable') fail('unready', outcome.reason);
        else end(outcome);
      },
      (error: unknown) => {
        const isRefused = error instanceof ConclaveError && error.code === 'FORBIDDEN';
        if (this.#isLockedOut(error)) end({ kind: 'broken', error });
        else fail(isRefused ? 'refused' : 'away', reasonOf(error));
      },
    );
  }

  /** Whether a connection limit has kept a starting process out for a while. A process that has connected before keeps retrying. */
  #isLockedOut(error: unknown): error is ConclaveError {
    const now = this.#options.clock.now();
    this.#overLimit =
      error instanceof ConnectionLimit ? found(this.#overLimit, { now, gapMsMax: reportAfterMs }) : null;
    const isStarting = !this.#hasOpened && now - this.#createdAt < startingMs;
    return isStarting && this.#overLimit !== null && now - this.#overLimit.since >= reportAfterMs;
  }

  /** Records a failed dial. It is not logged while the bus is offline, which has its own log line, or during a brief fail-over. */
  #failed(why: DialFailure, reason: string): void {
    this.#redial.failed(why);
    this.#latestFailure = reason;
    // With another connection open the ledger is reachable, and the writer reports any failing appends.
    if (this.#connections.size === 0) this.#tell(this.#outage, why, reason);
  }

  #followed(trouble: string | null): void {
    this.#trouble = trouble;
    if (trouble === null) this.#followOutage.end();
    else this.#tell(this.#followOutage, 'unready', trouble);
  }

  #tell(outage: Outage, why: DialFailure, reason: string): void {
    outage.begin();
    const isLasting = why === 'refused' || outage.lastsMs >= reportAfterMs;
    if (isLasting && this.#options.bus.isOnline) outage.explain(why, reason);
  }

  follow(from: number, follower: LedgerFollower): LedgerReading {
    const { address, bus, clock, log, random, desired } = this.#options;
    const newConsumer = (): { name: string; inbox: string } => {
      const name = `${address.role}-${address.id}-${random.id()}`;
      return { name, inbox: `${address.inboxPrefix ?? '_INBOX'}.${name}` };
    };
    const { stream } = desired;
    const reader: LedgerFollower = {
      ...follower,
      stopped: (reason, end) => {
        this.#followers.delete(following);
        follower.stopped(reason, end);
      },
    };
    const request = inDomain(bus.request.bind(bus), address.jetstreamDomain);
    const onFault = (reason: string | null): void => this.#followed(reason);
    const requestTo: FollowerHost['requestTo'] = (inbox, { subject, data }) =>
      void bus.publish({ subject: subjectInDomain(subject, address.jetstreamDomain), data }, inbox);
    const host = { bus, request, requestTo, clock, random, log, stream, newConsumer, onFault };
    const following = new Follower({ ...host, linkBytesMax: () => this.#linkBytesMax }, from, reader);
    this.#followers.add(following);
    return {
      hurry: () => following.hurry(),
      close: () => {
        following.close();
        this.#followers.delete(following);
      },
    };
  }

  close(): void {
    this.#isClosed = true;
    this.#hold?.close();
    for (const follower of this.#followers) follower.close();
    this.closeConnections();
  }

  /** Their users open new ones, as after any loss of a connection. */
  closeConnections(): void {
    for (const connection of this.#connections) connection.close();
  }

  async #open(): Promise<OpenOutcome> {
    const { address, desired, mayCreate, bus, pool } = this.#options;
    const nc = await connectNats(address, null, bus.roundTripMs, { first: pool?.current ?? undefined });
    const { inboxPrefix, jetstreamDomain } = address;
    const refusal = refusalOf(desired.stream);
    const connection = new NatsLedgerConnection(nc, {
      ...this.#options,
      onConfig: (config) => this.#saw(nc.info?.version, config),
      refused: refusal.heard,
      linkBytesMax: () => this.#linkBytesMax,
      duplicates: this.#duplicates,
      inspector: this.#inspector,
      ...given({ inboxPrefix, jetstreamDomain }),
    });
    // With an explicit domain, the connected server does not need JetStream itself.
    const hasJetStream = this.#hasOpened || jetstreamDomain !== undefined || nc.info?.jetstream === true;
    const setUp = (creates: boolean): Promise<SetupOutcome> =>
      new Promise((resolve) => {
        refusal.told = (error) => resolve({ kind: 'broken', error });
        setUpStream(
          {
            request: connection.request,
            desired,
            hasJetStream,
            mayCreate: creates,
            create: () =>
              createLedgerStreams({
                ...this.#options,
                request: connection.request,
                isStandalone: isStandalone(nc.info, jetstreamDomain),
              }),
            isMissingFinal: !mayCreate,
          },
          resolve,
        );
      });
    let outcome = await setUp(false);
    if (outcome.kind === 'unavailable' && outcome.isMissing === true)
      outcome = await this.#create(connection, nc, setUp);
    refusal.told = null;
    if (outcome.kind !== 'ready' || this.#isClosed) {
      connection.close();
      const isOff = jetstreamDomain === undefined && lacksJetStream(nc.info);
      const taken = this.#hasOpened && outcome.kind !== 'ready' ? takenAway(outcome, isOff) : null;
      if (taken !== null) throw taken;
      return outcome.kind === 'ready' ? { kind: 'unavailable', reason: 'closed' } : outcome;
    }
    this.topology.stream = outcome.identity;
    connection.domain = outcome.identity.domain;
    connection.replication = outcome.replication;
    connection.bytesMax = Number(outcome.config['max_bytes']);
    this.#saw(nc.info?.version, outcome.config);
    this.#hasOpened = true;
    this.#redial.opened();
    this.#outage.end();
    this.#connections.add(connection);
    connection.onClosed(() => {
      this.#connections.delete(connection);
      if (connection.hasBroken) this.#redial.broke();
    });
    return { kind: 'opened', connection };
  }

  /** Creates the missing stream, unless the fleet has had a ledger, has one elsewhere, or this agent must not create one. */
  async #create(
    { request }: NatsLedgerConnection,
    nc: Pick<NatsConnection, 'info' | 'getServer'>,
    setUp: (creates: boolean) => Promise<SetupOutcome>,
  ): Promise<SetupOutcome> {
    const { address, bus, desired, createLedger, isLocal, log } = this.#options;
    const { fleet, jetstreamDomain } = address;
    const server = nc.info;
    const waits = (why: string): Extract<SetupOutcome, { kind: 'unavailable' }> => ({
      kind: 'unavailable',
      reason: `there is no stream ${desired.stream}, and ${why}`,
    });
    const wasKnown = `this process has worked with it; ${LEDGER_MISSING_REMEDY}`;
    if (this.#hasOpened) return waits(wasKnown);
    const error = await findLedgerElsewhere({ fleet, bus, request, server, jetstreamDomain });
    if (error !== null) return { kind: 'broken', error };
    if (this.#hold !== null) return waits(wasKnown);
    if (!(createLedger ?? (isLocal || isTrialServer(address, nc.getServer(), server)))) {
      const waiting = waits(notCreatedText(createLedger));
      if (!this.#hasSaidMissing)
        log.warn({ stream: desired.stream }, `waiting for the ledger: ${waiting.reason}`);
      this.#hasSaidMissing = true;
      return waiting;
    }
    const objection = isLocal ? null : await this.#findObjection();
    if (objection !== null) {
      // The holder may have created the ledger a moment ago.
      const again = await setUp(false);
      return again.kind === 'unavailable' ? waits(objection) : again;
    }
    const created = await setUp(true);
    if (created.kind !== 'ready') return created;
    if (created.isNew && !isLocal && server?.server_name !== UP_SERVER_NAME)
      log.warn({ stream: desired.stream }, newLedgerText(fleet));
    // A cluster's reply to a create request omits the domain.
    return setUp(false);
  }

  /** Why no ledger may be created now, or null. An agent whose role may not ask goes ahead. */
  async #findObjection(): Promise<string | null> {
    const { address, bus, clock } = this.#options;
    const hold = await findHold(bus, { ...address, isForced: false });
    if (hold.kind === 'offline') return 'the connection to NATS is down';
    if (hold.kind === 'held') this.#objection = { reason: hold.reason, unopposed: null };
    else if (this.#objection === null) return null;
    else {
      const now = clock.now();
      const unopposed = found(this.#objection.unopposed, { now, gapMsMax: unopposedMs });
      if (now - unopposed.since >= unopposedMs) return null;
      this.#objection = { ...this.#objection, unopposed };
    }
    return this.#objection.reason;
  }

  /** A stream that is misconfigured while in use stays in use. The mismatch is logged and reported in `broker`. */
  #saw(version: string | undefined, config: StreamConfig): void {
    const { fsync, desired, log } = this.#options;
    const before = this.#broker?.faults.join();
    const mismatch = streamMismatch(config, desired);
    this.#broker = brokerOf({ version, config, fsync, mismatch });
    // Without followers nothing else would clear the follow outage, and this reply shows that the stream is reachable.
    if (this.#followers.size === 0) this.#followed(null);
    if (mismatch !== null && mismatch.message !== before) log.error({ err: mismatch }, mismatch.message);
  }
}

function notCreatedText(createLedger: boolean | undefined): string {
  const [why, option] =
    createLedger === false
      ? ['createLedger is false', '']
      : ['this server has a login or is not on loopback', ' or set `createLedger: true` (--create-ledger)'];
  return `${why}; if the fleet is new, run \`conclave init\`${option}; otherwise check jetstreamDomain (--js-domain), or ${LEDGER_MISSING_REMEDY}`;
}

function newLedgerText(fleet: string): string {
  return (
    `created an empty ledger for fleet ${fleet}; if the fleet is not new, its data is missing. ` +
    'In production, set createLedger to false (--no-create-ledger), and run `conclave init` once'
  );
}

/** The error if JetStream or a permission was withdrawn from a running fleet, which an operator can undo; otherwise null. */
function takenAway(outcome: Exclude<SetupOutcome, { kind: 'ready' }>, isOff: boolean): ConclaveError | null {
  if (outcome.kind === 'unavailable') return isOff ? jetStreamMissing() : null;
  const { code } = outcome.error;
  return code === 'JETSTREAM_MISSING' || code === 'FORBIDDEN' ? outcome.error : null;
}

interface RefusalWatch {
  readonly heard: RefusalHandler;
  /** Null while no stream setup is in progress. */
  told: ((error: ConclaveError) => void) | null;
}

/** A forbidden request gets no reply, so the broker's permission error is used to fail the stream setup. */
function refusalOf(stream: string): RefusalWatch {
  const watch: RefusalWatch = {
    told: null,
    heard: ({ operation, subject }) => {
      const isOurs = /^\$JS\.([^.]+\.)?API\.STREAM\./.test(subject) || subject.startsWith('_INBOX');
      if (!isOurs || watch.told === null) return 'open';
      const verb = operation === 'publish' ? 'publish' : 'subscribe';
      // Setup updates a stream only to fit the empty snapshot stream to a new ledger.
      const [, snapshots] = subject.split('.STREAM.UPDATE.');
      const remedy =
        snapshots === undefined
          ? 'allow it for this user, or create the stream with one that may'
          : `the empty snapshot stream must be resized to fit the new ledger. Delete it as an administrator (nats stream rm ${snapshots}), ` +
            "then start again with ledgerBytesMax (--ledger-bytes-max) at most half of the free part of the server's max_file_store";
      const message = `stream ${stream} cannot be read or created: these credentials may not ${verb} to ${subject}; ${remedy}`;
      watch.told(new ConclaveError('FORBIDDEN', message));
      return 'handled';
    },
  };
  return watch;
}

/** The NATS operations that the runtime uses when it detects a second ledger. */
interface NatsLedgerTopologyOptions {
  readonly address: ReadyAddress;
  readonly bus: Bus;
  readonly log: NatsLog;
}

class NatsLedgerTopology implements LedgerTopology {
  stream: StreamIdentity | null = null;
  readonly #options: NatsLedgerTopologyOptions;
  readonly #connections: ReadonlySet<NatsLedgerConnection>;

  constructor(options: NatsLedgerTopologyOptions, connections: ReadonlySet<NatsLedgerConnection>) {
    this.#options = options;
    this.#connections = connections;
  }

  isDuplicated(done: (isDuplicated: boolean) => void): void {
    const [connection] = this.#connections;
    void (connection?.isDuplicated() ?? Promise.resolve(false)).then((isDuplicated) =>
      fence(this.#options.log, 'ledger census', () => done(isDuplicated)),
    );
  }

  supersede(done: (failure: string | null) => void): void {
    const { address, bus, log } = this.#options;
    void supersede(inDomain(bus.request.bind(bus), address.jetstreamDomain), address.fleet).then((failure) =>
      fence(log, 'ledger superseded', () => done(failure)),
    );
  }
}
