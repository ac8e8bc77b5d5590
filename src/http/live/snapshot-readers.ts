/** Readers of an instance's snapshots. Each has only its position, and gives the latest snapshot after it. */
import { problemOf } from '../../domain/base/errors.ts';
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
export function snapshotsOf(
  { instances }: Backend,
  address: InstanceAddress,
  onChange: () => void,
): Snapshots {
  const watch = instances.watch(address, onChange);
  let seen: number | null = null;
  return {
    next: () => {
      const { snapshots, position } = watch.after(seen, 0);
      seen = position;
      return snapshots[0] === undefined ? null : { snapshot: snapshots[0], position };
    },
    close: () => watch.close(),
  };
}

/** When a task has ended, it goes on with the next one of the name. The caller must learn by itself that there is one. */
export function snapshotsOfName(backend: Backend, actor: ActorName, onChange: () => void): SnapshotsOfName {
  let isVacant = true;
  let current = snapshotsOf(backend, actor, onChange);
  /** The id of the task that has ended, or '' if it is no longer kept. */
  let ended: string | null = null;
  const next = (): UnseenSnapshot | null => {
    if (ended !== null) {
      if ((backend.queries.namedTask(actor.type, actor.name) ?? ended) === ended) return null;
      current.close();
      [current, ended] = [snapshotsOf(backend, actor, onChange), null];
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
  const takeVacancy = (): boolean => {
    const wasVacant = isVacant;
    isVacant = false;
    return wasVacant;
  };
  return { next, takeVacancy, close: () => current.close() };
}
