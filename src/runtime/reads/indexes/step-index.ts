/** The tasks by type, status and the step that the ledger has them at, each group in the order in which they got there. */
import type { Task, TaskStatus } from '../../../domain/base/state.ts';
import { recordedStepsOf } from '../../../domain/workflows/current-steps.ts';
import { enteredAtOf } from '../../../domain/workflows/runs.ts';
import { foldedName, selectsStep } from '../../../domain/workflows/step-names.ts';
import { Bitmap } from '../../../lib/bitmap.ts';
import { BlockMap } from '../../../lib/block-map.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import { SortedList } from '../../../lib/sorted-list.ts';
import { byTime, type Stay } from './run-index.ts';

/** Groups of one type. Names that hold users' text do not fold, and would otherwise make a group for each task. */
const GROUPS_MAX = 200;

/** Never empty. */
export interface StepGroup {
  readonly type: string;
  readonly status: TaskStatus;
  /** The folded name, or null for the steps that found no capacity for a group of their own. */
  readonly step: string | null;
  readonly runs: SortedList<Stay, Membership>;
}

interface Membership extends Stay {
  /** All steps that the task is at, not folded. */
  readonly names: readonly string[];
  /** Null once the task has left it. */
  group: StepGroup | null;
}

const keyOf = ({ status, step }: Pick<StepGroup, 'status' | 'step'>): string => `${status} ${step ?? ''}`;
const isCurrent = ({ group }: Membership): boolean => group !== null;

export class StepIndex {
  /** By ordinal. */
  readonly #memberships = new BlockMap<readonly Membership[]>();
  readonly #types = new Map<string, Map<string, StepGroup>>();

  /** `task` is undefined if it was dropped. */
  touch(ordinal: number, task: Task | undefined): void {
    for (const membership of this.#memberships.get(ordinal) ?? []) this.#leave(membership);
    this.#memberships.delete(ordinal);
    if (task === undefined) return;
    const names = recordedStepsOf(task).slice();
    if (names.length === 0) return;
    const since = enteredAtOf(task);
    const groups = new Set(names.map((name) => this.#groupOf(task, foldedName(name))));
    const memberships = [...groups].map((group) => ({ ordinal, since, names, group }));
    for (const membership of memberships) membership.group.runs.add(membership);
    this.#memberships.set(ordinal, memberships);
  }

  groupsOf(type: string): StepGroup[] {
    return [...(this.#types.get(type)?.values() ?? [])];
  }

  /** A new set of the tasks that the filter `step` selects, from the groups that `admits` accepts. */
  at(step: string, admits: (group: StepGroup) => boolean): Bitmap {
    const [found, folded] = [new Bitmap(), foldedName(step)];
    for (const groups of this.#types.values())
      for (const group of groups.values()) {
        if ((group.step ?? folded) !== folded || !admits(group)) continue;
        const isSelected = (name: string): boolean =>
          group.step === null ? selectsStep(step, name) : name === step;
        for (const { ordinal, names } of group.runs.from(undefined, 1))
          if (group.step === step || names.some(isSelected)) found.set(ordinal);
      }
    return found;
  }

  #groupOf({ spec: { type }, status }: Task, folded: string): StepGroup {
    const groups = getOrMake(this.#types, type, () => new Map<string, StepGroup>());
    const step = groups.size < GROUPS_MAX || groups.has(keyOf({ status, step: folded })) ? folded : null;
    return getOrMake(groups, keyOf({ status, step }), () => ({
      type,
      status,
      step,
      runs: new SortedList<Stay, Membership>(byTime, isCurrent),
    }));
  }

  #leave(membership: Membership): void {
    const group = membership.group as StepGroup;
    membership.group = null;
    group.runs.noteRemoved();
    if (group.runs.size > 0) return;
    const groups = this.#types.get(group.type);
    groups?.delete(keyOf(group));
    if (groups?.size === 0) this.#types.delete(group.type);
  }
}
