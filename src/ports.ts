/**
 * The four ports between the protocol and its environment: Clock, Random, Bus and Ledger. Interfaces only.
 *
 * They use callbacks instead of promises: an outcome is an event that an actor handles, and a simulation that runs callbacks in
 * virtual time is deterministic without draining microtasks. Each `done` is called at most once, and never synchronously.
 */
import type { Broker, StreamFault } from './domain/health/durability.ts';
import type { ReplicaSet } from './domain/health/replicas.ts';
import type { Problem } from './domain/base/errors.ts';
import type { StreamFacts } from './domain/values/stream-capacity.ts';

export type TimerHandle = object | number;

export interface Clock {
  /** Monotonic milliseconds since an arbitrary origin; the only time that protocol code reads. */
  now(): number;
  /** Unix milliseconds. Used only at a cold start, for display, and to detect that the machine was suspended. */
  wallNow(): number;
  /** A delay of 0 runs after the input that is already pending. */
  setTimeout(run: () => void, ms: number): TimerHandle;
  clearTimeout(timer: TimerHandle): void;
  /** Runs once the promise callbacks that are ready, and all that follow from them, have run. Default: a timeout of 0. */
  readonly afterMicrotasks?: (run: () => void) => void;
  /** Lets Node.js report unhandled rejections before the next timer fires. Only a simulation needs to be told. */
  readonly expectRejections?: () => void;
  /**
   * The clock for ledger time and the timers that follow it. Default: this one. A simulation has a second clock here, which jumps over
   * idle time while the clock of heartbeats and timeouts stands still.
   */
  readonly ledgerClock?: Clock;
}

export interface Random {
  /** A number in [0, 1). */
  next(): number;
  /** A fresh random identifier of at least 64 bits, `A-Za-z0-9`. */
  id(): string;
}

export type Headers = Readonly<Record<string, string>>;

export interface Outgoing {
  readonly subject: string;
  readonly data: Uint8Array;
  readonly headers?: Headers;
}

export interface BusRequest extends Outgoing {
  /** The timeout for a small message on a fast network. The bus extends it on a slow link. */
  readonly timeoutMs: number;
  /** Upper bound on the extended timeout. Default: `timeoutMs` plus five minutes. */
  readonly timeoutMsMax?: number;
  /** The timeout is not extended for the size of other requests that are unanswered. Default false. */
  readonly isTimedAlone?: boolean;
  /** May be called once after a `timeout`, if the reply arrives late and the request has not been abandoned. */
  readonly onLateReply?: (reply: Extract<RequestOutcome, { readonly kind: 'reply' }>) => void;
  /** A permission violation ends it at once, as a `timeout` with `why`. For a sender that does not then try again. Default false. */
  readonly endsIfForbidden?: boolean;
  /** The request may bypass the broker if this process leads and is its receiver (`src/runtime/messaging/local-bus.ts`). Default false. */
  readonly mayStayLocal?: boolean;
}

export interface Incoming {
  readonly subject: string;
  readonly data: Uint8Array;
  readonly headers: Headers;
  /** The reply subject, or null if no reply is expected. */
  readonly replyTo: string | null;
  /** Answers the request. False when it could not be sent (no reply subject, or offline). */
  respond(data: Uint8Array, headers?: Headers): boolean;
}

export type RequestOutcome =
  | { readonly kind: 'reply'; readonly data: Uint8Array; readonly headers: Headers }
  /** The broker reported that the subject has no subscriber. */
  | { readonly kind: 'noResponders' }
  /** `why` is the broker's error, if it refused to forward the request. */
  | { readonly kind: 'timeout'; readonly why?: string }
  /** Not sent: the connection was down. */
  | { readonly kind: 'offline' };

/**
 * Whether a subject has a literal subscriber. Wildcard subscribers do not count, although they stop the broker from reporting
 * `noResponders`.
 */
export type SubscriberPresence = 'there' | 'gone' | 'unknown';

export interface PresenceQuestion {
  readonly subject: string;
  /** The `serverId` that the subscriber last reported. Only that server's reply can establish `gone`. */
  readonly serverId: string;
  readonly timeoutMs: number;
}

export interface Subscription {
  /** Idempotent; no message is delivered after it returns. */
  close(): void;
}

/** One endpoint of a micro service. `name` is unique within the service, `[A-Za-z0-9_-]`. */
export interface Endpoint {
  readonly name: string;
  readonly subject: string;
  readonly handle: (message: Incoming) => void;
}

export type BusStatus = 'online' | 'offline' | 'lameDuck' | 'closed';

/** What a bus with encryption keys adds. */
export interface BusSealing {
  /** The ids in this process's list. The first seals. */
  readonly keyIds: readonly string[];
  /** By id: the monotonic time at which the latest message with that key was accepted. */
  readonly acceptedAt: ReadonlyMap<string, number>;
  /** The requests that were refused because they were not sealed, and the latest one's subject and monotonic time. */
  readonly unsealed: { readonly count: number; readonly subject: string; readonly at: number } | null;
}

/** Publish, request and subscribe on NATS core. Reconnects by itself; buffers nothing while offline. */
export interface Bus {
  readonly isOnline: boolean;
  /** Id of the connected server, which others pass to `findSubscriber`; null while offline. */
  readonly serverId: string | null;
  /** Names the connected server as `leadingServer` of the ledger's bounds would. Null while offline, and if it can hold no stream. */
  readonly serverName?: string | null;
  /** Largest message the broker takes, bytes, headers included. With `sealing`, less the space for the frame. */
  readonly payloadBytesMax: number;
  /** Absent without encryption keys. */
  readonly sealing?: BusSealing | undefined;
  /** Messages are queueing on this process's connection, so silence is no evidence that a sender has failed. */
  readonly isCongested: boolean;
  /** At-most-once delivery. While offline, returns false and neither sends nor buffers the message. */
  publish(message: Outgoing): boolean;
  /** Sends a request and waits for the first reply. Returns a function that abandons it; `done` is then never called. */
  request(message: BusRequest, done: (outcome: RequestOutcome) => void): () => void;
  /** The extra transfer time to allow for this request, compared with a small one. */
  transferMs(message: BusRequest): number;
  /**
   * Asks the broker whether the subscriber exists. This is expensive on a large broker, so use it only after a request went
   * unanswered. The result is `unknown` on a timeout, without permission, or with too many concurrent queries. Returns a function
   * that abandons the query.
   */
  findSubscriber(question: PresenceQuestion, done: (presence: SubscriberPresence) => void): () => void;
  /** Subject may hold wildcards. Survives reconnects. Messages are handled in order of arrival. */
  subscribe(subject: string, handle: (message: Incoming) => void): Subscription;
  onStatus(listen: (status: BusStatus) => void): Subscription;
  /** Reports that the broker has dropped an unidentified subscription, even if that happened before this call. */
  onImpaired(listen: (problem: Problem) => void): Subscription;
}

export type AppendOutcome =
  /** The broker acknowledged, at this sequence. */
  | { readonly kind: 'stored'; readonly sequence: number }
  /** The expected last sequence was wrong: the next sequence is taken, or a copy of this append is in flight. */
  | { readonly kind: 'refused' }
  /** Certainly not stored: the broker reported no responders. */
  | { readonly kind: 'notStored' }
  /** No conclusive reply. The entry may be stored already, or later (ledger rule 5 in docs/internals/design.md). */
  | { readonly kind: 'unknown'; readonly reason: string };

export type EntryOutcome =
  | { readonly kind: 'entry'; readonly data: Uint8Array }
  /** Nothing is stored at that sequence, and the last sequence is lower. */
  | { readonly kind: 'absent' }
  /** The sequence is below the stream's first. */
  | { readonly kind: 'compacted' }
  /** `isUnreadable`: the sequence is within the stream's bounds, and the broker cannot load its entry. */
  | (Unavailable & { readonly isUnreadable?: true });

/** The broker gave no usable reply. */
export interface Unavailable {
  readonly kind: 'unavailable';
  readonly reason: string;
  /** The data is there, and this process lacks the encryption key with this id. Asking again does not help. */
  readonly missingKey?: string;
}

/** Of a write to a stream. */
export interface SealedWith {
  /** The id of the encryption key. Default: the first in this process's list. The write fails if the list lacks it. */
  readonly keyId?: string;
}

export type BoundsOutcome =
  | {
      readonly kind: 'bounds';
      readonly first: number;
      readonly last: number;
      readonly bytes: number;
      /** The stream's byte limit. Appends beyond it are rejected. */
      readonly bytesMax: number;
      /** The broker's wall clock when it replied, in Unix milliseconds, if it reports one. */
      readonly serverAt?: number;
      /** The server that leads the stream. Absent while the stream's servers elect one. */
      readonly leadingServer?: string;
    }
  /** `isMissing`: the broker reported that the stream does not exist. A broker that has just started may be wrong. */
  | { readonly kind: 'unavailable'; readonly reason: string; readonly isMissing?: true };

export type PurgeOutcome =
  /** No entry at or below `upTo` remains. `first` is the new first sequence. */
  | { readonly kind: 'purged'; readonly first: number }
  /** It would have removed the last entry; nothing was removed. */
  | { readonly kind: 'refused'; readonly last: number }
  /** No conclusive reply: the purge may have happened, or may still happen. Retrying is safe. */
  | Unavailable;

/** A complete snapshot in the store. */
export interface StoredSnapshot {
  /** `<sequence>-<random>`, so that two writers of the same sequence do not collide. */
  readonly name: string;
  /** Sequence of the last entry that it covers. */
  readonly sequence: number;
  readonly bytes: number;
  /** SHA-256 of the bytes, hexadecimal. Like `bytes`, it describes them as they are stored, which may be sealed. */
  readonly hash: string;
}

export type SaveOutcome =
  /** The snapshot is visible, and all of it was then confirmed to be stored. */
  | { readonly kind: 'saved'; readonly name: string; readonly hash: string }
  /** The snapshot exceeds the size limit. Nothing was stored. */
  | { readonly kind: 'tooLarge'; readonly bytesMax: number }
  /** Not confirmed: there was no reply, or the store is full or misconfigured. If the snapshot is visible, it is complete. */
  | Unavailable;

export type ListOutcome =
  | {
      readonly kind: 'snapshots';
      /** Sorted by sequence, then name. Empty if the store does not exist yet. */
      readonly snapshots: readonly StoredSnapshot[];
      /** Those whose manifest the broker holds and cannot load. They may be complete. Absent if there are none. */
      readonly unreadable?: readonly Pick<StoredSnapshot, 'name' | 'sequence'>[];
      /** Those that are being saved, or whose writer has failed. Absent if there are none. */
      readonly incomplete?: readonly Pick<StoredSnapshot, 'name' | 'sequence'>[];
    }
  | Unavailable;

export type LoadOutcome =
  /** The bytes, verified against the hash that they were saved with. */
  | { readonly kind: 'snapshot'; readonly data: Uint8Array }
  /** No complete snapshot has that name: it was never saved, was dropped, or is unknown to a stale stream leader. */
  | { readonly kind: 'missing' }
  /** The broker holds a part and cannot load it, or this process lacks its key. Others may be able to read it: keep it, and use another. */
  | { readonly kind: 'unreadable'; readonly missingKey?: string }
  /** Part of the snapshot is missing or altered. This is permanent: drop it and use another. */
  | { readonly kind: 'corrupt'; readonly reason: string }
  | Unavailable;

export type DropOutcome =
  /** Nothing with that name remains, whether or not it existed. */
  | { readonly kind: 'dropped' }
  /** The snapshot may be wholly or partly removed. If it is still listed, it is complete. Retrying is safe. */
  | Unavailable;

/**
 * The store of a fleet's immutable snapshots, created by the first save. A snapshot is split into chunks and becomes visible when
 * its manifest is stored, last. A writer that crashes leaves invisible chunks. A writer that fails removes its chunks, unless it
 * has sent the manifest: others may already rely on that snapshot, even without an acknowledgement. Each save first removes
 * orphaned chunks that are older than any save can take, or whose sequence is below the second newest complete snapshot.
 *
 * Every operation ends in bounded time. Chunks are large and delay appends on the same connection, so use a separate connection
 * where that matters.
 */
export interface Snapshots {
  /**
   * Stores a snapshot under a fresh name, so a retry creates a second snapshot. `sequence` is the last entry that it covers. Do
   * not modify `data` until `done` is called.
   */
  saveSnapshot(
    snapshot: { readonly sequence: number; readonly data: Uint8Array } & SealedWith,
    done: (outcome: SaveOutcome) => void,
  ): void;
  /**
   * Lists the snapshots whose manifest and chunks all exist, without reading the chunks. A stale stream leader may omit the
   * newest.
   */
  listSnapshots(done: (outcome: ListOutcome) => void): void;
  loadSnapshot(name: string, done: (outcome: LoadOutcome) => void): void;
  /** Removes a snapshot or its remains. The manifest goes first, so a partial snapshot is never listed. */
  dropSnapshot(name: string, done: (outcome: DropOutcome) => void): void;
}

interface FoundValueStream extends StreamFacts {
  readonly kind: 'found';
}

/** A misconfigured stream is `unavailable`, with the reason. */
export type ValueStreamInfo =
  | FoundValueStream
  | { readonly kind: 'missing' }
  | (Unavailable & { readonly isForbidden?: true });

export type ValueCreateOutcome =
  /** The stream that exists now. If it existed before, it has its own id. */
  | FoundValueStream
  /** The account, the credentials or the options do not allow it. */
  | { readonly kind: 'refused'; readonly reason: string }
  | Unavailable;

/** After `unavailable`, the message may be stored already, or later. */
export type ValueWriteOutcome = { readonly kind: 'stored'; readonly sequence: number } | Unavailable;

export type ValueReadOutcome =
  | { readonly kind: 'message'; readonly data: Uint8Array }
  | { readonly kind: 'missing' }
  | Unavailable;

/** After `unavailable`, the purge may have happened, or may still happen. */
export type ValuePurgeOutcome = { readonly kind: 'purged' } | Unavailable;

/**
 * The stream of a fleet's large values: immutable messages, of which only the oldest are removed. Each request names the stream's id,
 * and has no effect on a stream with another. Messages delay appends on the same connection.
 */
export interface ValueStream {
  describe(done: (outcome: ValueStreamInfo) => void): void;
  /** Creates the stream unless it exists. It gets less than `bytesMax` if storage is short. `id` is `A-Za-z0-9`. */
  create(
    wanted: { readonly id: string; readonly bytesMax: number },
    done: (outcome: ValueCreateOutcome) => void,
  ): void;
  /** A full stream refuses the message, and keeps the others. `data` has at most half of `Bus.payloadBytesMax`. */
  write(
    message: { readonly id: string; readonly data: Uint8Array } & SealedWith,
    done: (outcome: ValueWriteOutcome) => void,
  ): void;
  /** Reads from the stream's leader, so it finds every acknowledged message. */
  read(
    message: { readonly id: string; readonly sequence: number },
    done: (outcome: ValueReadOutcome) => void,
  ): void;
  /** Removes the messages up to and including `upTo`. Later sequences are not affected. It is not fenced. */
  purge(
    range: { readonly id: string; readonly upTo: number },
    done: (outcome: ValuePurgeOutcome) => void,
  ): void;
}

export interface StreamInspection {
  /** The streams that are misconfigured, or less safe than the ledger. */
  readonly faults: readonly StreamFault[];
  /** Only of the streams whose replicas the broker has described this time. */
  readonly replicaSets: readonly ReplicaSet[];
}

/** A dedicated ledger connection (ledger rule 8). It never reconnects: once it is closed, open another. */
export interface LedgerConnection {
  readonly isClosed: boolean;
  /** The snapshot store, accessed over this connection. */
  readonly snapshots: Snapshots;
  /** The value stream, accessed over this connection. */
  readonly values: ValueStream;
  /** Number of stream replicas. With several, the broker itself may take seconds to fail over. */
  readonly replicas: number;
  /** The stream is beyond a leaf connection, whose speed and state this process cannot observe. */
  readonly isRemote?: boolean;
  /** Compare-and-set: stored at `expectedLast + 1` or not at all. */
  append(
    entry: {
      readonly data: Uint8Array;
      readonly expectedLast: number;
      readonly timeoutMs: number;
    } & SealedWith,
    done: (outcome: AppendOutcome) => void,
  ): void;
  /**
   * Tests whether an append would be stored, using a message that can never be stored, wherever or however late it arrives. `done`
   * receives the reason for failure, or null. Faults that only a real write reveals, such as a full disk, go undetected.
   */
  rehearse(done: (fault: string | null) => void): void;
  /** Reads one sequence from the stream's leader, never from a replica. */
  readSlot(sequence: number, done: (outcome: EntryOutcome) => void): void;
  /**
   * Reads the stream's first and last sequence and its size from the stream's leader. `last` is 0 before the first entry and never
   * decreases. An empty stream has first = last + 1, or both 0.
   */
  readBounds(done: (outcome: BoundsOutcome) => void): void;
  /**
   * Describes the configuration and the replicas of the fleet's streams. It asks about the value stream only if the
   * fleet has one, because a role may lack that permission. Absent if the broker's streams have no configuration that an operator can change.
   */
  inspectStreams?(hasValueStream: boolean, done: (inspection: StreamInspection) => void): void;
  /**
   * Removes all entries up to and including `upTo`, but never the last entry. It purges by sequence, not by a count to keep, so a
   * delayed request cannot remove newer entries. Idempotent, and does not affect sequence numbers. It is not fenced: the caller
   * must ensure that a snapshot covers `upTo` (ledger rule 7).
   */
  purge(upTo: number, done: (outcome: PurgeOutcome) => void): void;
  onClosed(listen: () => void): void;
  close(): void;
}

export type OpenOutcome =
  | { readonly kind: 'opened'; readonly connection: LedgerConnection }
  /** Cannot be reached now; try again. */
  | Unavailable
  /** Needs an operator: the stream is misconfigured, or JetStream is unavailable on the server. */
  | { readonly kind: 'broken'; readonly error: Error };

export type StreamEnd = number | 'missing';

export interface LedgerFollower {
  /** Entries in sequence order. The reader must detect gaps, which mean that the entries in between were purged. */
  readonly entry: (sequence: number, data: Uint8Array) => void;
  /**
   * Following stopped and must be restarted from the reader's position. `end` is set if the cause is that the stream ends before
   * that position: it is the stream's last sequence, or `missing` if the broker has no such stream.
   */
  readonly stopped: (reason: string, end?: StreamEnd) => void;
  /** Following stopped before an entry whose encryption key this process lacks. Default: `stopped` is called. */
  readonly locked?: (sequence: number, missingKey: string) => void;
  /** Following has started or restarted. The stream ends at `last`, which is not before the reader's position. */
  readonly begun?: (last: number) => void;
  /** Entries may arrive some tens of milliseconds late, in batches. Default false. */
  readonly mayLag?: boolean;
}

export interface LedgerReading extends Subscription {
  /** The reader awaits an entry that is about to be written, so that one should not lag. */
  hurry?(): void;
}

/** Where and when a stream was created. */
export interface StreamIdentity {
  /** Its JetStream domain; empty if it has none. */
  readonly domain: string;
  /** Microseconds since 1970, by the server's clock, unless a restore has set another time. */
  readonly createdUs: number;
}

/** For brokers on which one fleet can have several ledgers: one in each JetStream domain. */
export interface LedgerTopology {
  /** As of the latest connection; null before the first. */
  readonly stream: StreamIdentity | null;
  /** Whether more than one stream captures the ledger's subject. False if that cannot be determined now. */
  isDuplicated(done: (isDuplicated: boolean) => void): void;
  /** Stops this stream from capturing the fleet's subjects, and keeps its entries. `failure` is null on success. */
  supersede(done: (failure: string | null) => void): void;
}

/** The fleet's stream. Creates it for a new fleet, and verifies its configuration whenever a connection is opened. */
export interface Ledger {
  /** Absent if the broker can hold only one ledger for a fleet. */
  readonly topology?: LedgerTopology;
  /** The broker's properties as of the last connection or `readBounds`; null before the first. */
  readonly broker: Broker | null;
  /** Why the ledger cannot be reached or followed now, or null if no fault is known. */
  readonly trouble: string | null;
  /**
   * Call when an electable agent has joined, and so knows that the fleet has a ledger. From then on this process never creates one, and
   * keeps others from doing so. Absent if the broker cannot lose a stream and find it again.
   */
  expect?(): void;
  /** May back off before connecting, so the caller can retry immediately after each failure. */
  connect(done: (outcome: OpenOutcome) => void): void;
  /**
   * Delivers every entry starting at `from` and keeps following, with exactly one subscription at the broker. If `from` was
   * purged, delivery starts at the stream's first entry, which the reader sees as a gap.
   */
  follow(from: number, follower: LedgerFollower): LedgerReading;
}

/** A message of a user's stream. */
export interface StreamMessage {
  readonly subject: string;
  readonly sequence: number;
  /** When the stream stored it, in Unix milliseconds. */
  readonly time: number;
  /** The nanoseconds after `time`. Default 0. */
  readonly nanos?: number;
  /** The first value of each header. */
  readonly headers: Headers;
  readonly data: Uint8Array;
}

/** It says nothing about the stream's messages. Even `missing` may come from a server that has just started. */
export interface StreamTrouble {
  readonly kind: 'trouble';
  /** `closed` is final: the user's own connection has ended. */
  readonly cause: 'missing' | 'forbidden' | 'unavailable' | 'closed';
  readonly text: string;
}

export interface StreamTraits {
  /** For a mirror: the stream that it copies, and whether it may still lack some of that stream's messages. */
  readonly mirror?: {
    readonly of: string;
    readonly isBehind: boolean;
    /** How many sequences between its first and its last have no message. Absent if it has a filter, which leaves such gaps by design. */
    readonly missing?: number;
  };
  /** What removes its messages apart from its age and size, in words. */
  readonly removesBy?: string;
  /** The subjects that it takes. Absent if its messages can have others. */
  readonly subjects?: readonly string[];
  /** Absent if no limit makes it drop messages. */
  readonly limits?: UserStreamLimits;
}

/** The limits at which a stream drops its oldest messages, and what it holds now. A limit at which it refuses new ones is left out. */
export interface UserStreamLimits {
  readonly messages: number;
  readonly bytes: number;
  readonly messagesMax?: number;
  readonly perSubjectMax?: number;
  readonly bytesMax?: number;
  readonly ageMsMax?: number;
}

export interface UserStreamFacts extends StreamTraits {
  readonly kind: 'stream';
  /** Differs between two streams of one name. A restore, or the restart of an older server, may change it too. */
  readonly created: string;
  /** In a cluster: the random name of its Raft group. No other stream has it, and all replicas agree on it, even if not on `created`. */
  readonly group?: string;
  /** `last + 1` if the stream is empty. */
  readonly first: number;
  readonly last: number;
  readonly retention: string;
  /** The time of the answer, on the clock that dates the stream's messages. */
  readonly now: number;
}

export interface StreamGap {
  readonly first: number;
  readonly last: number;
}

export interface StreamBatch {
  readonly kind: 'batch';
  /** All matching messages up to `scanned` that the stream still had, in order. */
  readonly messages: readonly StreamMessage[];
  readonly scanned: number;
  /** How many matching messages follow. */
  readonly pending: number;
  /** It is certainly from the same stream as the previous batch, and begins where that ended. */
  readonly isContinued: boolean;
  /**
   * The sequences up to `scanned` that have no message, in order. Absent if the reader cannot tell them from those of other subjects. It
   * always can while its latest description is of a mirror with `missing` sequences.
   */
  readonly gaps?: readonly StreamGap[];
}

/** Reads a user's stream for a source, one call at a time. Its caller is a handler, so it uses promises. They never reject. */
export interface StreamReader {
  describe(): Promise<UserStreamFacts | StreamTrouble>;
  /** The last sequence that was stored more than `ageMs` ago, whatever its subject. */
  lastBefore(ageMs: number): Promise<number | StreamTrouble>;
  /** Resolves as soon as there are messages, and otherwise within seconds. It passes silently over those that have been removed. */
  read(after: number): Promise<StreamBatch | StreamTrouble>;
  /** Makes the `read` that waits, or else the next one, resolve within a quarter of a second. It may be called at any time. */
  hurry(): void;
  /** How many matching messages follow this sequence. */
  count(after: number): Promise<number | StreamTrouble>;
  /** Also ends a `read` that waits. */
  close(): void;
}

export interface WantedStream {
  readonly stream: string;
  /** Empty for all. */
  readonly subjects: readonly string[];
  /** The user's own NATS connection, to use in place of the agent's. */
  readonly connection?: object | undefined;
  readonly jetstreamDomain?: string | undefined;
}

export type OpenStream = (wanted: WantedStream) => Promise<StreamReader>;

/** All of a node's dependencies on its environment. */
export interface Ports {
  readonly clock: Clock;
  readonly random: Random;
  readonly bus: Bus;
  readonly ledger: Ledger;
}
