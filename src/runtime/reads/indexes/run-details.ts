/**
 * The part of the catalog that indexes steps, versions, unread messages and blocked actors. A compressed task must be decompressed to tell them, so this part is built
 * only once it is asked for, and other lists never wait for it.
 */
import type { FleetState, Task } from '../../../domain/base/state.ts';
import { CompressedTask } from '../../../domain/base/task-store.ts';
import { idOf, readable, type StoredTask } from '../../../domain/fleet/task-table.ts';
import { versionFilters } from '../../../domain/tasks/filters.ts';
import { listedVersionsOf, type ListedVersions } from '../../../domain/versions/task-versions.ts';
import { FIRST_VERSION } from '../../../domain/versions/versions.ts';
import { factsOfCompressed } from '../../../domain/fleet/compressed-tasks.ts';
import { waitsWithUnread } from '../../../domain/workflows/workflow-state.ts';
import { Bitmap } from '../../../lib/bitmap.ts';
import { BlockMap } from '../../../lib/block-map.ts';
import { Facet } from './facet.ts';
import { StepIndex } from './step-index.ts';
import { isBlockedByCall } from '../../../domain/workflows/current-call.ts';
import { FailingStepIndex } from './failing-step-index.ts';
import { PendingUndoIndex } from './pending-undo-index.ts';
import { UnfinishedIndex } from './unfinished-index.ts';

/** Tasks that are examined in one turn of the event loop. Each takes some tens of microseconds. */
export const EXAMINED_AT_ONCE = 500;

const firstVersions: ListedVersions = {
  onVersion: FIRST_VERSION,
  startVersion: FIRST_VERSION,
  ranVersion: FIRST_VERSION,
};
const facets = [...versionFilters, 'ranVersion'] as const;

export class RunDetails {
  readonly steps = new StepIndex();
  readonly failing = new FailingStepIndex();
  readonly unfinished = new UnfinishedIndex();
  readonly pendingUndos = new PendingUndoIndex();
  readonly by = {
    onVersion: new Facet<number>(),
    startVersion: new Facet<number>(),
    ranVersion: new Facet<number>(),
  };
  /** The tasks that the filter `unread` selects. */
  readonly withUnread = new Bitmap();
  /** By ordinal: the types of the actors in which a call waits for another, in the order in which that began. */
  readonly blockedActors = new Map<number, string>();
  readonly #state: FleetState;
  /** By ordinal: the versions under which a task is indexed, unless none of them is above the first. */
  readonly #versions = new BlockMap<ListedVersions>();
  /** The tasks that `build` has yet to add, latest first. */
  readonly #unexamined: StoredTask[];

  constructor(state: FleetState) {
    this.#state = state;
    this.#unexamined = state.tasks.heads().reverse();
  }

  /** Adds up to this many tasks, and returns whether all are indexed. */
  build(count: number): boolean {
    for (const each of this.#unexamined.splice(Math.max(0, this.#unexamined.length - count)).reverse()) {
      const stored = this.#state.tasks.head(idOf(each));
      if (stored === undefined) continue;
      if (hasNoDetails(stored)) this.#setVersions(stored.ordinal, firstVersions);
      else this.touch(stored.ordinal, readable(stored));
    }
    return this.#unexamined.length === 0;
  }

  /** `task` is undefined if it was dropped. */
  touch(ordinal: number, task: Task | undefined): void {
    this.steps.touch(ordinal, task);
    this.failing.touch(ordinal, task);
    this.unfinished.touch(ordinal, task);
    this.pendingUndos.touch(ordinal, task);
    if (task !== undefined && isBlockedByCall(task)) this.blockedActors.set(ordinal, task.spec.type);
    else this.blockedActors.delete(ordinal);
    if (task !== undefined && waitsWithUnread(task)) this.withUnread.set(ordinal);
    else this.withUnread.clear(ordinal);
    this.#setVersions(ordinal, task === undefined ? {} : listedVersionsOf(task));
  }

  #setVersions(ordinal: number, versions: ListedVersions): void {
    const before = this.#versions.get(ordinal) ?? firstVersions;
    for (const name of facets) {
      const [old, current] = [before[name], versions[name]];
      if (old !== undefined && old !== current) this.by[name].remove(old, ordinal);
      if (current !== undefined) this.by[name].add(current, ordinal);
    }
    if ((versions.onVersion ?? FIRST_VERSION) === FIRST_VERSION) this.#versions.delete(ordinal);
    else this.#versions.set(ordinal, versions);
  }
}

/** Whether the shape alone shows that the task has run with the first version, is at no step, and waits with no unread message. */
function hasNoDetails(stored: StoredTask): boolean {
  if (!(stored instanceof CompressedTask)) return false;
  const { isVersioned, status, states } = stored.shape;
  if (isVersioned) return false;
  return (
    status === 'completed' ||
    (status === 'suspended' && states.length > 0 && !factsOfCompressed(stored).hasUnread)
  );
}
