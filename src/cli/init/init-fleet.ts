/**
 * Creates the streams of a new fleet, or those that an existing fleet has never used. It never changes a stream that holds data, and never
 * puts an empty stream in the place of one that is lost: that would hide the loss, and could overwrite files that the server has not loaded.
 */
import { ConclaveError } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import { LEDGER_MISSING_REMEDY } from '../../domain/health/ledger-fault-text.ts';
import { minorityText } from '../../domain/health/ledger-layout.ts';
import type { ConnectOptions } from '../../index.ts';
import {
  describeStream,
  errorFor,
  forbidden,
  rangeOf,
  requestOf,
  type StreamAccess,
  type StreamDescription,
} from '../../nats/backup/stream-admin.ts';
import { snapshotSubjectsOf } from '../../nats/ledger/snapshot-subjects.ts';
import { NatsValueStream } from '../../nats/ledger/value-stream.ts';
import { openNatsPorts, type NatsPorts } from '../../nats/ports.ts';
import { realRandom } from '../../nats/random.ts';
import { findHold } from '../../nats/streams/creation-hold.ts';
import type { SendRequest } from '../../nats/streams/jetstream-api.ts';
import { placementLike, replicationOf } from '../../nats/streams/stream-check.ts';
import type { DesiredStream } from '../../nats/streams/stream-config.ts';
import { createLedgerStreams, createStream } from '../../nats/streams/stream-creation.ts';
import { setUpStream, type SetupOutcome, type StreamSetup } from '../../nats/streams/stream-setup.ts';
import { streamKinds, streamTable, type StreamKind } from '../../nats/streams/stream-table.ts';
import { findLedgerElsewhere } from '../../nats/topology/ledger-elsewhere.ts';
import { surveyAround, SURVEY_SUBJECT } from '../../nats/topology/server-survey.ts';
import type { ValueCreateOutcome } from '../../ports.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import { LedgerSource } from '../../runtime/reads/past/ledger-source.ts';
import { newestState } from '../../sdk/ledger/replay-entries.ts';
import { addressOf } from '../../sdk/connect.ts';
import { settingsOf } from '../../sdk/fleet/options.ts';
import { subjectsOf, type Subjects } from '../../wire/subjects.ts';
import { isStandalone } from '../../nats/streams/stream-plan.ts';

export interface InitOptions {
  readonly connect: ConnectOptions & { readonly log: Log };
  readonly fleet: string;
  /** How long to wait for a JetStream that is still starting. */
  readonly timeoutMs: number;
  readonly ledger: Pick<DesiredStream, 'replicas' | 'bytesMax' | 'placement'>;
  /** Creates a ledger although the fleet shows signs of having had one. */
  readonly isForced: boolean;
}

export interface InitializedStream {
  readonly stream: string;
  readonly isNew: boolean;
  readonly replicas: number;
  readonly bytesMax: number;
}

export interface Initialized {
  readonly fleet: string;
  /** Whether the ledger was created. */
  readonly isNew: boolean;
  readonly streams: readonly InitializedStream[];
  readonly warnings: readonly string[];
}

interface Context extends InitOptions {
  readonly ports: NatsPorts;
  readonly subjects: Subjects;
  readonly request: SendRequest;
  readonly access: StreamAccess;
  readonly warnings: string[];
}

/** Each stream's description, or null if it is missing. */
type Streams = Readonly<Record<StreamKind, StreamDescription | null>>;

/** Throws `CONFLICT` for a fleet that has lost its ledger, and `LEDGER_BROKEN` for one that has lost another stream. */
export async function initFleet(options: InitOptions): Promise<Initialized> {
  const { connect, fleet } = options;
  const address = addressOf(connect, { role: 'init', id: realRandom.id(), log: connect.log });
  const ports = await openNatsPorts({
    ...address,
    mayCreate: false,
    refused: ({ subject }) => (subject === SURVEY_SUBJECT ? 'handled' : 'open'),
  });
  try {
    const { jetstreamDomain, inboxPrefix } = connect;
    const access = { bus: ports.plain.bus, jetstreamDomain, inboxPrefix, timeoutMs: options.timeoutMs };
    const request = requestOf(access);
    const context: Context = {
      ...options,
      ports,
      subjects: subjectsOf(fleet),
      access,
      request,
      warnings: [],
    };
    const before = await describeAll(context);
    if (before.ledger === null) await requireNewFleet(context, before);
    await setUpLedger(context, { mayCreate: before.ledger === null });
    await addUnusedStreams(context, await describeAll(context));
    const after = await describeAll(context);
    if (after.ledger !== null) await warnOfMinority(context, after.ledger);
    const streams = listOf(context.subjects, before, after);
    return { fleet, isNew: before.ledger === null, streams, warnings: context.warnings };
  } finally {
    await ports.close();
  }
}

async function requireNewFleet(context: Context, streams: Streams): Promise<void> {
  const { ports, fleet, request, connect, subjects, isForced, warnings } = context;
  const { plain, serverInfo: server } = ports;
  const { bus } = plain;
  const { jetstreamDomain } = connect;
  const elsewhere = await findLedgerElsewhere({ fleet, bus, request, server, jetstreamDomain });
  if (elsewhere !== null) throw elsewhere;
  const notNew = (why: string): ConclaveError =>
    new ConclaveError('CONFLICT', `fleet ${fleet} has no ledger, but is not new: ${why}`);
  const hold = await findHold(bus, { fleet, id: 'init', isForced });
  if (hold.kind === 'offline') throw new ConclaveError('NO_NATS', 'the connection to NATS is down');
  if (hold.kind === 'held') throw notNew(hold.reason);
  if (hold.kind === 'forbidden' && !isForced)
    throw forbidden(`cannot ask whether an agent waits for the ledger: ${hold.reason}`);
  const left = streamKinds
    .filter((kind) => streams[kind] !== null && rangeOf(streams[kind]).messages > 0)
    .map((kind) => streamTable[kind].name(subjects));
  if (left.length === 0) return;
  const found = `data of its earlier ledger is in ${left.join(' and ')}`;
  if (!isForced) throw notNew(`${found}; ${LEDGER_MISSING_REMEDY}`);
  warnings.push(
    `${found}; the new ledger cannot use it: remove it with \`nats stream rm\`, and run this command again`,
  );
}

/** Says nothing if the ledger's servers cannot be asked, as through a leaf node. */
async function warnOfMinority({ ports, warnings }: Context, ledger: StreamDescription): Promise<void> {
  const servers = await surveyAround(ports.plain.bus, ledger, SURVEY_SUBJECT);
  const { cluster = '' } = replicationOf(ledger);
  const text = servers.some((server) => server.cluster === cluster) ? minorityText(cluster, servers) : null;
  if (text !== null) warnings.push(text);
}

/** Also verifies a ledger that exists. A new one gets its snapshot stream. */
function setUpLedger(context: Context, { mayCreate }: { readonly mayCreate: boolean }): Promise<void> {
  const { request, subjects, ledger, connect, fleet } = context;
  const desired = { stream: subjects.stream, subject: subjects.ledger, ...ledger };
  const creation = {
    request,
    desired,
    snapshots: snapshotSubjectsOf(fleet),
    log: connect.log,
    isStandalone: isStandalone(context.ports.serverInfo, connect.jetstreamDomain),
  };
  return setUp(context, desired, { mayCreate, create: () => createLedgerStreams(creation) });
}

async function addUnusedStreams(context: Context, streams: Streams): Promise<void> {
  const { ledger } = streams;
  if (ledger === null) throw new ConclaveError('NO_NATS', `${context.subjects.stream} has gone; try again`);
  const missing = streamKinds.filter((kind) => streams[kind] === null);
  // All are checked first, so that a damaged fleet stays as it is.
  for (const kind of missing)
    if (await additions[kind].isUsed(context, ledger)) throw lostStream(kind, context.subjects);
  for (const kind of missing) await additions[kind].add(context, ledger);
}

interface Addition {
  /** Whether the ledger depends on what the stream has held. */
  readonly isUsed: (context: Context, ledger: StreamDescription) => boolean | Promise<boolean>;
  readonly add: (context: Context, ledger: StreamDescription) => Promise<void>;
}

const additions: Readonly<Record<StreamKind, Addition>> = {
  ledger: { isUsed: () => true, add: (context) => setUpLedger(context, { mayCreate: false }) },
  snapshots: {
    isUsed: (_, ledger) => rangeOf(ledger).first > 1,
    add: addSnapshotStream,
  },
  values: { isUsed: hasValueStream, add: addValueStream },
};

function lostStream(kind: StreamKind, subjects: Subjects): ConclaveError {
  const { name, contents } = streamTable[kind];
  const remedy =
    kind === 'values'
      ? 'restore a backup, or give up that data with `conclave accept-loss` and run this command again'
      : 'restore a backup';
  const message = `stream ${name(subjects)} is missing, and has held ${contents}; nothing was created: ${remedy}`;
  return new ConclaveError('LEDGER_BROKEN', message);
}

function addSnapshotStream(context: Context, ledger: StreamDescription): Promise<void> {
  const { stream, all: subject } = snapshotSubjectsOf(context.fleet);
  const bytesMax = Number(ledger.config['max_bytes']);
  const desired = { stream, subject, bytesMax, ...like(context, ledger) };
  return setUp(context, desired, {
    mayCreate: true,
    create: () => createStream(context.request, desired, { mayShrink: true }),
  });
}

async function hasValueStream({ ports, connect }: Context, ledger: StreamDescription): Promise<boolean> {
  if (rangeOf(ledger).last === 0) return false;
  const source = new LedgerSource(ports.ledger, connect.log);
  try {
    return (await newestState(source)).valueStream !== null;
  } finally {
    source.close();
  }
}

/** A fleet works without this stream, so an account that has no capacity for it only gets a warning. */
async function addValueStream(context: Context, ledger: StreamDescription): Promise<void> {
  const { request, subjects, connect, warnings } = context;
  const stream = new NatsValueStream({
    request,
    subjects,
    like: () => like(context, ledger),
    mayCreate: true,
    isForbidden: () => false,
    log: connect.log,
  });
  const wanted = { id: realRandom.id(), bytesMax: settingsOf(connect.settings).valueStreamBytesMax };
  const outcome = await new Promise<ValueCreateOutcome>((resolve) => stream.create(wanted, resolve));
  if (outcome.kind === 'found') return;
  const why = `stream ${subjects.valueStream} cannot be created: ${outcome.reason}`;
  if (outcome.kind === 'unavailable') throw failure(context, subjects.valueStream, outcome.reason);
  warnings.push(
    `${why}; the fleet works without it, but refuses large values, and keeps idle tasks in memory`,
  );
}

function like(
  { ports, connect }: Context,
  ledger: StreamDescription,
): Pick<DesiredStream, 'placement'> & { replicas: number } {
  const replication = replicationOf(ledger);
  // Beyond a leaf connection, the request does not come from this server's cluster.
  const isRemote = (connect.jetstreamDomain ?? ports.serverInfo?.domain) !== ports.serverInfo?.domain;
  const placement = placementLike(replication, isRemote ? undefined : ports.serverInfo?.cluster);
  return { replicas: replication.replicas, ...given({ placement }) };
}

/** Verifies a stream, after creating it if it is missing and that is allowed. */
async function setUp(
  context: Context,
  desired: DesiredStream,
  { mayCreate, create }: Pick<StreamSetup, 'mayCreate' | 'create'>,
): Promise<void> {
  const setup = { request: context.request, desired, hasJetStream: true, isMissingFinal: false };
  const outcome = await new Promise<SetupOutcome>((resolve) => {
    setUpStream({ ...setup, mayCreate, create }, resolve);
  });
  if (outcome.kind === 'broken') throw outcome.error;
  if (outcome.kind === 'unavailable') throw failure(context, desired.stream, outcome.reason);
}

async function describeAll(context: Context): Promise<Streams> {
  const infos = await Promise.all(
    streamKinds.map((kind) => describeStream(context.access, streamTable[kind].name(context.subjects))),
  );
  return Object.fromEntries(streamKinds.map((kind, i) => [kind, infos[i] ?? null])) as Streams;
}

/** The error for a request to JetStream that had no conclusive answer. */
function failure({ access }: Context, stream: string, reason: string): ConclaveError {
  return errorFor(access, { kind: 'noAnswer', reason }, `stream ${stream} cannot be set up`);
}

function listOf(subjects: Subjects, before: Streams, after: Streams): InitializedStream[] {
  return streamKinds.flatMap((kind) => {
    const info = after[kind];
    if (info === null) return [];
    const bytesMax = Number(info.config['max_bytes']);
    const { replicas } = replicationOf(info);
    return [{ stream: streamTable[kind].name(subjects), isNew: before[kind] === null, replicas, bytesMax }];
  });
}
