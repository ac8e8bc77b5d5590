/** The number of statechart instances by type and state, kept up to date so that reading it needs no scan. */
import type { TaskId } from '../../domain/base/ids.ts';
import type { Task } from '../../domain/base/state.ts';
import { getOrMake } from '../../lib/get-or-make.ts';

export interface InstanceCounts {
  open: number;
  failed: number;
  completed: number;
}

interface Counted {
  readonly type: string;
  readonly group: keyof InstanceCounts;
  /** Leaf states. A task's list is replaced when it changes. */
  readonly states: readonly string[];
}

export class StateCounts {
  readonly #counted = new Map<TaskId, Counted>();
  readonly #types = new Map<string, Map<string, InstanceCounts>>();

  /** `task` is undefined if it was dropped. */
  touch(id: TaskId, task: Task | undefined): void {
    const now = task === undefined ? undefined : countedOf(task);
    const before = this.#counted.size === 0 ? undefined : this.#counted.get(id);
    if (before?.states === now?.states && before?.group === now?.group) return;
    if (before !== undefined) this.#add(before, -1);
    if (now === undefined) {
      this.#counted.delete(id);
      return;
    }
    this.#counted.set(id, now);
    this.#add(now, 1);
  }

  /** The states that have instances. An instance counts once in each of its leaf states and their ancestors. */
  of(type: string): ReadonlyMap<string, Readonly<InstanceCounts>> {
    return this.#types.get(type) ?? new Map();
  }

  #add({ type, group, states }: Counted, change: 1 | -1): void {
    const byState = getOrMake(this.#types, type, () => new Map<string, InstanceCounts>());
    for (const state of withAncestors(states)) {
      const counts = getOrMake(byState, state, () => ({ open: 0, failed: 0, completed: 0 }));
      counts[group] += change;
      if (counts.open + counts.failed + counts.completed === 0) byState.delete(state);
    }
    if (byState.size === 0) this.#types.delete(type);
  }
}

/** A cancelled instance is no longer in any state. */
function countedOf({ spec, status, durable }: Task): Counted | undefined {
  if (durable === undefined || durable.states.length === 0 || status === 'cancelled') return undefined;
  const group = status === 'failed' || status === 'completed' ? status : 'open';
  return { type: spec.type, group, states: durable.states };
}

function withAncestors(states: readonly string[]): Set<string> {
  const all = new Set(states);
  for (const state of states)
    for (let dot = state.indexOf('.'); dot > 0; dot = state.indexOf('.', dot + 1))
      all.add(state.slice(0, dot));
  return all;
}
