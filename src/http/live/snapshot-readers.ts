/** Readers of an instance's snapshots. Each has only its position, and gives the latest snapshot after it. */
import { errorOf, problemOf, type Problem } from '../../domain/base/errors.ts';
import type { InstanceAddress, StoredInstanceRecord } from '../../runtime/reads/index.ts';
import { isLast } from '../../wire/messages/instances.ts';
import type { Backend } from '../backend.ts';

export interface ActorName {
  readonly type: string;
  readonly name: string;
}

/** A snapshot with its position in the log. */
export interface UnseenSnapshot {
  readonly snapshot: StoredInstanceRecord;
  readonly position: number;
}

interface Snapshots {
  /** Null if there is no new one. */
  next(): UnseenSnapshot | null;
  close(): void;
}

interface SnapshotsOfName extends Snapshots {
  /** Call when there is no next snapshot. True once each time that the name is found to have no task with a state. */
  takeVacancy(): boolean;
}

/** `next` throws `NOT_FOUND` once the task is no longer kept. */
export function snapshotsOf(backend: Backend, address: InstanceAddress, onChange: () => void): Snapshots {
  return withArchive(backend, watched(backend, address, onChange), onChange);
}

/** The watch begins with the first `next`, which gives the current snapshot anyway. */
function watched({ instances }: Backend, address: InstanceAddress, onChange: () => void): Snapshots {
  let watch: ReturnType<typeof instances.watch> | undefined;
  let seen: number | null = null;
  return {
    next: () => {
      watch ??= instances.watch(address, onChange);
      const { snapshots, position } = watch.after(seen, 0);
      seen = position;
      return snapshots[0] === undefined ? null : { snapshot: snapshots[0], position };
    },
    close: () => watch?.close(),
  };
}

/** Lets `next` read the archive. It returns null meanwhile, and `onChange` is called when it has the answer. */
function withArchive(
  { queries, replica }: Backend,
  inner: Snapshots,
  onChange: () => void,
): Snapshots & { isReading(): boolean } {
  let [isReading, isClosed] = [false, false];
  let ready: (({ value: UnseenSnapshot | null } | { problem: Problem }) & { sequence: number }) | null = null;
  const read = (): void => {
    let isLate = false;
    isReading = true;
    queries.cold.complete(
      () => (isClosed ? null : inner.next()),
      (outcome) => {
        isReading = false;
        ready = { sequence: replica.state.sequence, ...outcome };
        if (isLate) onChange();
      },
    );
    isLate = true;
  };
  return {
    next: () => {
      // That there was no snapshot says nothing about a later entry.
      if (
        ready !== null &&
        'value' in ready &&
        ready.value === null &&
        ready.sequence !== replica.state.sequence
      )
        ready = null;
      if (ready === null && !isReading) read();
      const outcome = ready;
      ready = null;
      if (outcome !== null && 'problem' in outcome) throw errorOf(outcome.problem);
      return outcome?.value ?? null;
    },
    isReading: () => isReading,
    close: () => {
      isClosed = true;
      inner.close();
    },
  };
}

/** When a task has ended, it goes on with the next one of the name. The caller must learn by itself that there is one. */
export function snapshotsOfName(backend: Backend, actor: ActorName, onChange: () => void): SnapshotsOfName {
  let isVacant = true;
  let current = watched(backend, actor, onChange);
  /** The id of the task that has ended, or '' if it is no longer kept. */
  let ended: string | null = null;
  const next = (): UnseenSnapshot | null => {
    if (ended !== null) {
      if ((backend.queries.namedTask(actor.type, actor.name) ?? ended) === ended) return null;
      current.close();
      [current, ended] = [watched(backend, actor, onChange), null];
    }
    try {
      const unseen = current.next();
      if (unseen !== null && isLast(unseen.snapshot)) ended = unseen.snapshot.id;
      if (unseen !== null) isVacant = unseen.snapshot.state === undefined;
      return unseen;
    } catch (error) {
      if (problemOf(error).code !== 'NOT_FOUND') throw error;
      ended = '';
      isVacant = true;
      return next();
    }
  };
  const snapshots = withArchive(backend, { next, close: () => current.close() }, onChange);
  const takeVacancy = (): boolean => {
    if (snapshots.isReading()) return false;
    const wasVacant = isVacant;
    isVacant = false;
    return wasVacant;
  };
  return { ...snapshots, takeVacancy };
}
