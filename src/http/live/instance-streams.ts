/**
 * The texts of the streams that follow an instance or an actor. Each stream has only its positions, and takes the next text when its
 * client has capacity for it. So a slow client holds no memory, and delays no other. Streams at the same position share one read.
 */
import type { FastifyRequest } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { nameKeyOf } from '../../domain/workflows/names.ts';
import { eventIdOf, positionOf, type EventPosition } from '../../lib/event-ids.ts';
import {
  encodedSnapshot,
  eventsAfter,
  latestPosition,
  type InstanceAddress,
} from '../../runtime/reads/index.ts';
import { decoded, withLargeState } from '../../sdk/client.ts';
import {
  instanceView,
  isLast,
  startOfBatch,
  type EventBatch,
  type InstanceRecord,
} from '../../wire/messages/instances.ts';
import { withoutReferences } from '../access/task-views.ts';
import { visibleTo } from '../access/write-only.ts';
import type { Backend } from '../backend.ts';
import { eventOf } from '../requests/server-sent-events.ts';
import { shapes } from '../schemas/schemas.ts';
import { SENT_CONTEXTS_LENGTH_MAX } from '../requests/limits.ts';
import { SentContexts, ShownSnapshot, type ChangeWriter } from './snapshot-changes.ts';
import { snapshotsOf, snapshotsOfName, type ActorName, type UnseenSnapshot } from './snapshot-readers.ts';

export interface Reader {
  readonly request: FastifyRequest;
  readonly signal: AbortSignal;
  /** The client has come with a snapshot that a restore has discarded. */
  readonly isOutdated: boolean;
  readonly wantsChanges: boolean;
}

/** What a stream that follows a name has besides snapshots. */
interface NameOptions {
  readonly hasEvents: boolean;
  /** The id of the event after which those begin. Default: now. */
  readonly after: string | undefined;
  readonly hasVacancies: boolean;
}

/** About as much of an actor's events is written to a client at a time. */
const BATCH_LENGTH_MAX = 32_768;
const restored = { kind: 'restored' };

export class InstanceStreams {
  readonly #backend: Backend;
  /** The reads of this turn of the event loop, in which one ledger entry has woken all streams of an instance. */
  readonly #reads = new Map<string, Promise<unknown>>();
  readonly #contexts = new SentContexts(SENT_CONTEXTS_LENGTH_MAX);

  constructor(backend: Backend) {
    this.#backend = backend;
  }

  /** Ends with the instance. */
  async *snapshots(reader: Reader, address: InstanceAddress): AsyncGenerator<string | Buffer> {
    const changes = changesUntil(reader.signal);
    const { replica } = this.#backend;
    let { restores } = replica;
    let snapshots = snapshotsOf(this.#backend, address, changes.note);
    const writer = this.#contexts.writer();
    try {
      if (reader.isOutdated) yield eventOf('restored', restored, 0);
      for (;;) {
        reader.signal.throwIfAborted();
        if (restores !== replica.restores) {
          restores = replica.restores;
          snapshots.close();
          yield eventOf('restored', restored, 0);
          snapshots = snapshotsOf(this.#backend, address, changes.note);
        }
        const unseen = snapshots.next();
        if (unseen === null) await changes.next();
        else yield* this.#snapshotTexts(reader, writer, unseen, true);
        if (unseen === null || !isLast(unseen.snapshot)) continue;
        yield eventOf('end', { kind: 'end', status: unseen.snapshot.status });
        return;
      }
    } finally {
      writer.close();
      snapshots.close();
    }
  }

  /** The snapshots of each actor of the name in turn. In a stream with events only those have ids, and a client resumes after the last. */
  async *ofName(
    reader: Reader,
    actor: ActorName,
    { hasEvents, after, hasVacancies }: NameOptions,
  ): AsyncGenerator<string | Buffer> {
    const { eventWatches, replica } = this.#backend;
    const key = nameKeyOf(actor.type, actor.name);
    const changes = changesUntil(reader.signal);
    const latest = eventIdOf(latestPosition(replica.state, key));
    const id = after ?? latest;
    // This also tells of the next task of the name.
    const events = eventWatches.watch(key, positionOf(id), changes.note);
    let { restores } = replica;
    let snapshots = snapshotsOfName(this.#backend, actor, changes.note);
    const writer = this.#contexts.writer();
    const restoredText = eventOf('restored', restored, hasEvents ? undefined : 0);
    try {
      if (hasEvents) yield eventOf('start', { kind: 'start', id, latest }, id);
      if (reader.isOutdated) yield restoredText;
      // After a restore, other events may have the ids of those that the client has read.
      for (let isMissed = reader.isOutdated && after !== undefined; ;) {
        reader.signal.throwIfAborted();
        if (restores !== replica.restores) {
          restores = replica.restores;
          isMissed = true;
          snapshots.close();
          yield restoredText;
          snapshots = snapshotsOfName(this.#backend, actor, changes.note);
        }
        const unseen = snapshots.next();
        if (unseen !== null) yield* this.#snapshotTexts(reader, writer, unseen, !hasEvents);
        else if (hasVacancies && snapshots.takeVacancy()) {
          yield eventOf('vacant', { kind: 'vacant', sequence: replica.state.sequence });
          // The name may have changed meanwhile, and nothing would wake this stream for that.
          continue;
        }
        const unread = isMissed ? events.position() : events.unread();
        if (hasEvents && unread !== null) {
          const { text, next } = await this.#eventTexts(reader.request, key, unread, isMissed);
          isMissed = false;
          events.advance(next);
          yield text;
        } else if (unseen === null) await changes.next();
      }
    } finally {
      writer.close();
      events.close();
      snapshots.close();
    }
  }

  async *#snapshotTexts(
    { request, signal, wantsChanges }: Reader,
    writer: ChangeWriter,
    { snapshot, position }: UnseenSnapshot,
    hasId: boolean,
  ): AsyncGenerator<string | Buffer> {
    const { queries, values, largeBodies } = this.#backend;
    // What a subscriber sees depends only on whether it has a task token, and on that token's grant for the context.
    const view = [hasId, request.taskToken && [request.taskToken.grants.context]];
    const { id, sequence, status } = snapshot;
    const shown = await this.#shared(JSON.stringify([id, sequence, status, position, view]), async () => {
      const read = encodedSnapshot('columns', await queries.cold.completed(() => queries.instance(snapshot)));
      return largeBytesOf(read) === 0 ? shownTo(request, read, hasId) : read;
    });
    if (shown === null) return;
    if (shown instanceof ShownSnapshot) {
      yield wantsChanges ? writer.eventFor(shown) : shown.whole;
      return;
    }
    const large = largeBodies.share(
      { key: JSON.stringify([shown, view]), bytes: largeBytesOf(shown), signal },
      async () => {
        const whole = await withLargeState(values, shown).catch(unlessReplaced);
        return whole === null ? null : shownTo(request, whole, hasId);
      },
    );
    for await (const each of large) yield wantsChanges ? writer.eventFor(each) : each.whole;
  }

  #eventTexts(
    { taskToken }: FastifyRequest,
    key: string,
    after: EventPosition,
    isMissed: boolean,
  ): Promise<{ readonly text: Buffer; readonly next: EventPosition }> {
    const { queries, replica } = this.#backend;
    const isForPage = taskToken !== null;
    return this.#shared(`${eventIdOf(after)} ${isForPage} ${isMissed} ${key}`, async () => {
      const query = { key, after, lengthMax: BATCH_LENGTH_MAX };
      const batch = await queries.cold.completed(() => eventsAfter(replica.state, query, queries.cold));
      const text = textOfEvents(isMissed ? { ...batch, isMissed } : batch, isForPage);
      return { text: Buffer.from(text), next: positionOf(batch.cursor) };
    });
  }

  #shared<T>(key: string, read: () => Promise<T>): Promise<T> {
    if (this.#reads.size === 0) setImmediate(() => this.#reads.clear());
    return this.#reads.getOrInsertComputed(key, read) as Promise<T>;
  }
}

/** `next` resolves at the next `note`, or when the signal is aborted. */
function changesUntil(signal: AbortSignal): {
  readonly note: () => void;
  readonly next: () => Promise<void>;
} {
  let wake: (() => void) | undefined;
  const note = (): void => wake?.();
  signal.addEventListener('abort', note, { once: true });
  return { note, next: () => new Promise((resolve) => (wake = resolve)) };
}

function largeBytesOf({ largeState, largeResult }: InstanceRecord): number {
  return (largeState?.bytes ?? 0) + (largeResult?.bytes ?? 0);
}

/** Null if the instance has no state yet. */
function shownTo(request: FastifyRequest, snapshot: InstanceRecord, hasId: boolean): ShownSnapshot | null {
  const view = instanceView(decoded(snapshot));
  if (view === null) return null;
  return new ShownSnapshot(
    visibleTo(request, shapes.instance.outward(view)),
    hasId ? view.sequence : undefined,
  );
}

function textOfEvents(batch: EventBatch, isForPage: boolean): string {
  const { series, count } = startOfBatch(batch);
  const idAt = (offset: number): string => eventIdOf({ series, count: count + offset });
  const texts = batch.events.map((text, i) => {
    const [id, value] = [idAt(i + 1), JSON.parse(text) as unknown];
    return eventOf(
      'emitted',
      { kind: 'emitted', id, value: isForPage ? withoutReferences(value) : value },
      id,
    );
  });
  return (batch.isMissed ? eventOf('missed', { kind: 'missed', id: idAt(0) }, idAt(0)) : '') + texts.join('');
}

/** A later snapshot follows one whose large state can no longer be read. */
function unlessReplaced(error: unknown): null {
  if (error instanceof ConclaveError && error.code === 'CONFLICT') return null;
  throw error;
}
