/**
 * The runs by type and state, each lane in the order in which they entered it. It gives counts by state, the longest wait, and
 * sorted lists, without a scan. It references no task.
 */
import { endStatuses } from '../../../domain/base/statuses.ts';
import { CompressedTask, type Traits } from '../../../domain/base/task-store.ts';
import { traitsOf } from '../../../domain/fleet/compressed-tasks.ts';
import type { StoredTask } from '../../../domain/fleet/task-table.ts';
import { FILTER_TEXT_MAX } from '../../../domain/tasks/filters.ts';
import { isRun } from '../../../domain/base/ended-tasks.ts';
import { areSameStates, enteredAtOf, leadIn, stateLeadsOf } from '../../../domain/workflows/runs.ts';
import { Bitmap } from '../../../lib/bitmap.ts';
import { BlockMap } from '../../../lib/block-map.ts';
import { firstCharacters } from '../../../lib/cut-text.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import { Heap } from '../../../lib/heap.ts';
import { SortedList } from '../../../lib/sorted-list.ts';
import type { TasksQuery } from '../../../wire/messages/tasks.ts';

export type RunSort = NonNullable<TasksQuery['sort']>;

/** A place in a sorted list. `text` is the name or the state that the list is sorted by, and otherwise empty. */
export interface RunKey {
  readonly text: string;
  readonly since: number;
  readonly ordinal: number;
}

/** The runs of one type that are in the same states or, without a statechart, have the same status. */
export interface Lane {
  readonly type: string;
  readonly group: 'open' | 'failed' | 'completed' | 'cancelled';
  /** Leaf states. */
  readonly states: readonly string[];
  /** The states, or else the status. */
  readonly label: string;
  readonly runs: SortedList<Stay, Run>;
  /** For the states that `enteredFirst` was asked about: the run that entered it first, unless that has left the lane. */
  readonly firstIn: Map<string, Run>;
}

export type Stay = Pick<RunKey, 'since' | 'ordinal'>;
type Named = Pick<RunKey, 'text' | 'ordinal'>;

/** Replaced when the task moves. */
interface Run extends Stay {
  readonly name: string | undefined;
  readonly leads: readonly number[] | undefined;
  /** Null once it is replaced. */
  lane: Lane | null;
}

interface Ordering {
  readonly sort: RunSort;
  readonly step: 1 | -1;
  readonly after: RunKey | undefined;
  /** Lets a list skip whole lanes. A list by name ignores it. */
  readonly admits: (lane: Lane) => boolean;
}

export const byTime = (a: Stay, b: Stay): number => a.since - b.since || a.ordinal - b.ordinal;
const byText = (a: string, b: string): number => (a === b ? 0 : a < b ? -1 : 1);
const byName = (a: Named, b: Named): number => byText(a.text, b.text) || a.ordinal - b.ordinal;
export const byKey = (a: RunKey, b: RunKey): number => byText(a.text, b.text) || byTime(a, b);
const isCurrent = ({ lane }: Run): boolean => lane !== null;

export class RunIndex {
  /** By ordinal. */
  readonly #runs = new BlockMap<Run>();
  readonly #types = new Map<string, Map<string, Lane>>();
  /** Built by the first list that is sorted by name. */
  #names: SortedList<Named, Named> | null = null;
  /** Neighbouring compressed tasks mostly share their lane. */
  #last: { readonly traits: Traits; readonly lane: Lane } | null = null;

  /** `task` is undefined if it was dropped. */
  touch(ordinal: number, task: StoredTask | undefined): void {
    const isCompressed = task instanceof CompressedTask;
    if (task !== undefined && !(isCompressed ? task.shape.isRun : isRun(task))) return;
    const before = this.#runs.get(ordinal);
    if (task === undefined) {
      if (before !== undefined) this.#drop(before);
      return;
    }
    const since = isCompressed ? task.enteredAt : enteredAtOf(task);
    const traits = isCompressed ? task.shape : traitsOf(task);
    const leads = isCompressed ? task.columns?.stateLeads : stateLeadsOf(task);
    if (before?.since === since && isLaneOf(traits, before.lane) && areSameLeads(before.leads, leads)) return;
    if (before !== undefined) this.#leave(before);
    const isAsLast = this.#last?.traits === traits && this.#last.lane.runs.size > 0;
    const lane = isAsLast && this.#last !== null ? this.#last.lane : this.#laneOf(traits);
    if (isCompressed && !isAsLast) this.#last = { traits, lane };
    const run = {
      ordinal,
      since,
      name: isCompressed ? (task.name ?? undefined) : task.spec.options?.name,
      leads,
      lane,
    };
    this.#runs.set(ordinal, run);
    lane.runs.add(run);
    if (lane.firstIn.size > 0)
      for (const [state, first] of lane.firstIn)
        if (entryOf(run, lane, state) < entryOf(first, lane, state)) lane.firstIn.set(state, run);
    if (before === undefined && run.name !== undefined) this.#names?.add({ text: run.name, ordinal });
  }

  get types(): Iterable<string> {
    return this.#types.keys();
  }

  lanesOf(type: string): Iterable<Lane> {
    return this.#types.get(type)?.values() ?? [];
  }

  /** The ordinals of the tasks with this name. Comparing a million names takes a few milliseconds, so they have no index. */
  named(name: string): Bitmap {
    const found = new Bitmap();
    this.#runs.forEach((run) => {
      if (run.name === name) found.set(run.ordinal);
    });
    return found;
  }

  /** The runs in order. The index must not change during iteration. */
  *sorted({ sort, step, after, admits }: Ordering): Iterable<RunKey> {
    if (sort === 'name') {
      for (const each of this.#byName().from(after, step)) yield { ...each, since: 0 };
      return;
    }
    type Head = { readonly key: RunKey; readonly rest: Iterator<Run, undefined> };
    const heads = new Heap<Head>((a, b) => step * byKey(a.key, b.key) < 0);
    const advance = (text: string, rest: Head['rest']): void => {
      const { value: run } = rest.next();
      if (run !== undefined) heads.push({ key: { text, since: run.since, ordinal: run.ordinal }, rest });
    };
    for (const lanes of this.#types.values())
      for (const lane of lanes.values()) {
        const text = sort === 'state' ? lane.label : '';
        const side = after === undefined ? 1 : step * byText(text, after.text);
        if (side >= 0 && admits(lane)) advance(text, lane.runs.from(side === 0 ? after : undefined, step));
      }
    for (let head = heads.pop(); head !== undefined; head = heads.pop()) {
      yield head.key;
      advance(head.key.text, head.rest);
    }
  }

  /** Like `sorted`, for only these tasks. It sorts them itself, so its cost does not depend on the other runs. */
  sortedAmong(ordinals: Iterable<number>, { sort, step, after }: Omit<Ordering, 'admits'>): RunKey[] {
    const keys: RunKey[] = [];
    for (const ordinal of ordinals) {
      const run = this.#runs.get(ordinal);
      const text = sort === 'name' ? run?.name : sort === 'state' ? run?.lane?.label : '';
      if (run === undefined || text === undefined) continue;
      const key = { text, since: sort === 'name' ? 0 : run.since, ordinal };
      if (after === undefined || step * byKey(key, after) > 0) keys.push(key);
    }
    return keys.sort((a, b) => step * byKey(a, b));
  }

  #byName(): SortedList<Named, Named> {
    if (this.#names !== null) return this.#names;
    this.#names = new SortedList<Named, Named>(byName, ({ ordinal }) => this.#runs.has(ordinal));
    this.#runs.forEach(({ name, ordinal }) => {
      if (name !== undefined) this.#names?.add({ text: name, ordinal });
    });
    return this.#names;
  }

  #laneOf(task: Traits): Lane {
    const { type } = task;
    const [group, states] = [groupOf(task), statesOf(task)];
    const lanes = getOrMake(this.#types, type, () => new Map<string, Lane>());
    return getOrMake(lanes, keyOfLane({ group, states, label: task.status }), () => {
      const runs = new SortedList<Stay, Run>(byTime, isCurrent);
      return { type, group, states, label: labelOfLane(states, task.status), runs, firstIn: new Map() };
    });
  }

  #leave(run: Run): void {
    const lane = run.lane as Lane;
    run.lane = null;
    lane.runs.noteRemoved();
    if (lane.runs.size > 0) return;
    const lanes = this.#types.get(lane.type);
    lanes?.delete(keyOfLane(lane));
    if (lanes?.size === 0) this.#types.delete(lane.type);
  }

  #drop(run: Run): void {
    this.#leave(run);
    this.#runs.delete(run.ordinal);
    if (run.name !== undefined) this.#names?.noteRemoved();
  }
}

/** The run that has been in the lane longest. A lane is never empty. */
export function oldestIn({ runs }: Lane): Stay {
  return runs.from(undefined, 1).next().value as Stay;
}

/** The earliest time at which a run of the lane entered this state. With several regions, that is not the order of the lane. */
export function enteredFirst(lane: Lane, state: string): number {
  if (lane.states.length < 2) return oldestIn(lane).since;
  let first = lane.firstIn.get(state);
  if (first === undefined || !isCurrent(first)) {
    let earliest = Infinity;
    for (const run of lane.runs.from(undefined, 1)) {
      const at = entryOf(run, lane, state);
      if (at < earliest) [first, earliest] = [run, at];
    }
    lane.firstIn.set(state, first as Run);
  }
  return entryOf(first as Run, lane, state);
}

function entryOf({ since, leads }: Run, { states }: Lane, state: string): number {
  return since - leadIn(states, leads, [state]);
}

function areSameLeads(a: Run['leads'], b: Run['leads']): boolean {
  return a === b || (a?.length === b?.length && a?.every((lead, i) => lead === b?.[i]) === true);
}

export function keyOfLane({ group, states, label }: Pick<Lane, 'group' | 'states' | 'label'>): string {
  return states.length === 0 ? label : `${group} ${JSON.stringify(states)}`;
}

/** A cursor holds it, so its length is bounded. */
export function labelOfLane(states: readonly string[], status: string): string {
  return states.length === 0 ? status : firstCharacters(states.join(', '), FILTER_TEXT_MAX);
}

function groupOf({ status }: Traits): Lane['group'] {
  return endStatuses.find((each) => each === status) ?? 'open';
}

/** A cancelled instance is no longer in any state. */
function statesOf({ status, states }: Traits): readonly string[] {
  return status === 'cancelled' ? [] : states;
}

function isLaneOf(task: Traits, lane: Lane | null): boolean {
  if (lane?.group !== groupOf(task) || !areSameStates(lane.states, statesOf(task))) return false;
  return lane.states.length > 0 || lane.label === task.status;
}
