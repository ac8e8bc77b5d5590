/**
 * The Ledger with its snapshots and values, sealed. Whatever is above it sees plain bytes, so comparisons, hashes and digests do not depend
 * on a key or a nonce. A process without keys has it too: what it cannot open must be `unavailable`, and never look damaged or absent.
 */
import { answerTo, paced, run, type Coroutine } from '../coroutine.ts';
import { lockedText } from '../domain/base/key-ids.ts';
import { snapshotBytesMax } from '../snapshots/manifest.ts';
import { sequenceOf } from '../snapshots/parts.ts';
import type {
  Clock,
  Ledger,
  LedgerConnection,
  LedgerFollower,
  LedgerReading,
  LoadOutcome,
  SaveOutcome,
  SealedWith,
  Snapshots,
  Unavailable,
  ValueStream,
} from '../ports.ts';
import type { FrameBinding } from './frame.ts';
import type { Key, Keyring } from './keys.ts';
import { bytesOf, openSnapshot, openStored, sealSnapshot, sealStored } from './stored.ts';

export interface SealedLedgerOptions {
  readonly keys: Keyring;
  readonly fleet: string;
  readonly clock: Pick<Clock, 'setTimeout'>;
}

export function sealedLedger(inner: Ledger, options: SealedLedgerOptions): Ledger {
  const { topology } = inner;
  return {
    ...(topology && { topology }),
    get broker() {
      return inner.broker;
    },
    get trouble() {
      return inner.trouble;
    },
    expect: () => inner.expect?.(),
    connect: (done) =>
      inner.connect((outcome) =>
        done(
          outcome.kind === 'opened'
            ? { ...outcome, connection: sealedConnection(outcome.connection, options) }
            : outcome,
        ),
      ),
    follow: (from, follower) => follow(inner, from, follower, options),
  };
}

function follow(
  inner: Ledger,
  from: number,
  follower: LedgerFollower,
  { keys, fleet }: SealedLedgerOptions,
): LedgerReading {
  const reading = inner.follow(from, {
    ...follower,
    entry: (sequence, data) => {
      const stored = openStored(keys, { fleet, kind: 'entry', place: sequence }, data);
      if (stored.kind !== 'locked') {
        follower.entry(sequence, bytesOf(stored));
        return;
      }
      reading.close();
      if (follower.locked === undefined) follower.stopped(lacking(`entry ${sequence}`, stored.keyId).reason);
      else follower.locked(sequence, stored.keyId);
    },
  });
  return reading;
}

function sealedConnection(inner: LedgerConnection, options: SealedLedgerOptions): LedgerConnection {
  const { keys, fleet, clock } = options;
  return {
    get isClosed() {
      return inner.isClosed;
    },
    get replicas() {
      return inner.replicas;
    },
    get isRemote() {
      return inner.isRemote === true;
    },
    snapshots: sealedSnapshots(inner.snapshots, options),
    values: sealedValues(inner.values, options),
    append: (entry, done) => {
      const data = sealed(keys, { fleet, kind: 'entry', place: entry.expectedLast + 1 }, entry);
      if (data instanceof Uint8Array) inner.append(data === entry.data ? entry : { ...entry, data }, done);
      else clock.setTimeout(() => done({ kind: 'unknown', reason: data.reason }), 0);
    },
    readSlot: (sequence, done) =>
      inner.readSlot(sequence, (read) =>
        done(
          read.kind === 'entry'
            ? opened(keys, { fleet, kind: 'entry', place: sequence }, read, `entry ${sequence}`)
            : read,
        ),
      ),
    rehearse: (done) => inner.rehearse(done),
    readBounds: (done) => inner.readBounds(done),
    ...(inner.inspectStreams && { inspectStreams: inner.inspectStreams.bind(inner) }),
    purge: (upTo, done) => inner.purge(upTo, done),
    onClosed: (listen) => inner.onClosed(listen),
    close: () => inner.close(),
  };
}

function sealedValues(inner: ValueStream, { keys, fleet, clock }: SealedLedgerOptions): ValueStream {
  return {
    describe: (done) => inner.describe(done),
    create: (wanted, done) => inner.create(wanted, done),
    purge: (range, done) => inner.purge(range, done),
    write: (message, done) => {
      const { id } = message;
      const data = sealed(keys, { fleet, kind: 'value', place: id }, message);
      if (data instanceof Uint8Array) inner.write({ id, data }, done);
      else clock.setTimeout(() => done(data), 0);
    },
    read: (message, done) =>
      inner.read(message, (read) => {
        const what = `message ${message.sequence} of the value stream`;
        done(
          read.kind === 'message'
            ? opened(keys, { fleet, kind: 'value', place: message.id }, read, what)
            : read,
        );
      }),
  };
}

function sealedSnapshots(inner: Snapshots, { keys, fleet, clock }: SealedLedgerOptions): Snapshots {
  function* save(snapshot: Parameters<Snapshots['saveSnapshot']>[0]): Coroutine<SaveOutcome> {
    const { sequence } = snapshot;
    const key = keyOf(keys, snapshot);
    let { data } = snapshot;
    // The limit bounds the memory of readers, and the state must still fit when sealing is turned off.
    if (key !== null && ('kind' in key || data.length > snapshotBytesMax)) {
      yield (done) => clock.setTimeout(() => done(null), 0);
      return 'kind' in key ? key : { kind: 'tooLarge', bytesMax: snapshotBytesMax };
    }
    if (key !== null)
      data = yield* paced(sealSnapshot(key, { fleet, kind: 'snapshot', place: sequence }, data), clock);
    return yield* answerTo(inner.saveSnapshot.bind(inner, { sequence, data }));
  }
  function* load(name: string): Coroutine<LoadOutcome> {
    const loaded = yield* answerTo(inner.loadSnapshot.bind(inner, name));
    if (loaded.kind !== 'snapshot') return loaded;
    const binding = { fleet, kind: 'snapshot', place: sequenceOf(name) ?? 0 } as const;
    const stored = yield* paced(openSnapshot(keys, binding, loaded.data), clock);
    if (stored.kind === 'locked') return { kind: 'unreadable', missingKey: stored.keyId };
    if (stored.kind === 'damaged') return { kind: 'corrupt', reason: 'its contents do not match its tag' };
    return { kind: 'snapshot', data: stored.data };
  }
  return {
    saveSnapshot: (snapshot, done) => run(save(snapshot), done),
    loadSnapshot: (name, done) => run(load(name), done),
    listSnapshots: (done) => inner.listSnapshots(done),
    dropSnapshot: (name, done) => inner.dropSnapshot(name, done),
  };
}

/** Null for a write that is not sealed. */
function keyOf(keys: Keyring, { keyId }: SealedWith): Key | null | Unavailable {
  if (keyId === undefined) return keys.first;
  const key = keys.get(keyId);
  return key === undefined ? lacking('new data', keyId) : key;
}

function sealed(
  keys: Keyring,
  binding: FrameBinding,
  write: SealedWith & { readonly data: Uint8Array },
): Uint8Array | Unavailable {
  const key = keyOf(keys, write);
  if (key === null) return write.data;
  return 'kind' in key ? key : sealStored(key, binding, [write.data]);
}

function opened<Read extends { readonly data: Uint8Array }>(
  keys: Keyring,
  binding: FrameBinding,
  read: Read,
  what: string,
): Read | Unavailable {
  const stored = openStored(keys, binding, read.data);
  return stored.kind === 'locked' ? lacking(what, stored.keyId) : { ...read, data: bytesOf(stored) };
}

function lacking(what: string, missingKey: string): Unavailable {
  return { kind: 'unavailable', reason: `${what} ${lockedText(missingKey)}`, missingKey };
}
