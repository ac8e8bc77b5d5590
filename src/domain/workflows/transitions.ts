/**
 * A transition is a change of a task's states or indexed values. The event `task.saved` lists the places between which its transitions
 * lead, since whoever publishes them may have a state that is already further.
 */
import { areSameValues, indexOf, type IndexValues, type TaskIndex } from '../base/task-index.ts';
import { formatFor } from '../base/format-table.ts';
import { bytesInEntry } from '../base/sizes.ts';
import type { FleetState, Task } from '../base/state.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { areSameStates } from './runs.ts';
import type { InstanceMove, Waypoint, ReportedMove } from './workflows-model.ts';

interface Transition {
  readonly from: readonly string[];
  readonly to: readonly string[];
  /** Both are empty where the task has no index. */
  readonly formerIndex: IndexValues;
  readonly index: IndexValues;
}

interface Reported {
  readonly states?: readonly string[];
  readonly index?: TaskIndex;
  readonly moves?: readonly ReportedMove[];
}

interface Traced {
  readonly places: readonly Waypoint[] | undefined;
  readonly moves: readonly InstanceMove[] | undefined;
}

/** What a place takes in an entry apart from its states and values. */
const PLACE_BYTES = 8;
const noValues: IndexValues = {};
const noStates: readonly string[] = [];

/**
 * Call before the changes are applied. `change` is as in `task.saved`. Changes without moves make at most one transition. Undefined if
 * there is no transition, and the moves can be stored as they are.
 */
export function traceTransitions(
  { format }: FleetState,
  task: Task,
  { states, index, moves }: Reported,
  change: TaskIndex | null | undefined,
): Traced | undefined {
  const hasNoStates = (states?.length ?? 0) + (task.durable?.states.length ?? 0) === 0;
  // A hot path: an actor or workflow without an index has no transitions.
  if ((change ?? index ?? task.durable?.index) === undefined && hasNoStates) return undefined;
  const staysInState = states === undefined || areSameStates(states, task.durable?.states ?? noStates);
  if (change === undefined && staysInState && moves?.some(mayLeadElsewhere) !== true) return undefined;
  if (format < formatFor.transitions) return { places: undefined, moves: moves?.map(withoutIndex) };
  const stored = indexOf(task)?.values ?? noValues;
  const last = change === undefined ? stored : (change?.values ?? noValues);
  const path = new Path(task.durable?.states ?? noStates, stored);
  const indexes = moves?.some(({ index }) => index !== undefined) === true ? indexesAfter(moves, last) : null;
  const traced = moves?.map((move, i): InstanceMove => {
    // Such a move is from a time without a history, and has been stored before.
    if (move.from !== undefined && move.kind !== 'start') return withoutIndex(move);
    const before = path.values;
    path.go(move.to, indexes?.[i] ?? last);
    const own = withoutIndex(move);
    return before === path.values ? own : { ...own, changed: changedFields(before, path.values) };
  });
  path.go(states, last);
  return { places: path.places, moves: traced };
}

/** Upper bound of what `traceTransitions` adds to an entry, beyond the JSON of the reported moves. */
export function placesBytesOf(task: Task, { states, index, moves }: Reported): number {
  const stored = task.durable?.index;
  if ((states?.length ?? 0) === 0 && (index ?? stored) === undefined) return 0;
  let bytes = 4 * bytesInEntry.field + valueBytes(task.durable?.states) + valueBytes(states);
  bytes += valueBytes(stored) + 2 * valueBytes(index);
  for (const move of moves ?? [])
    if (mayLeadElsewhere(move)) bytes += PLACE_BYTES + valueBytes(move.to) + valueBytes(move.index);
  return bytes;
}

/** The transitions between these places. */
export function transitionsOf(places: readonly Waypoint[]): Transition[] {
  let [from, formerIndex]: [readonly string[], IndexValues] = [noStates, noValues];
  return places.flatMap(([states, index = formerIndex], i) => {
    const transition = { from, to: states ?? from, formerIndex, index };
    [from, formerIndex] = [transition.to, index];
    return i === 0 ? [] : transition;
  });
}

class Path {
  values: IndexValues;
  places: Waypoint[] | undefined;
  #states: readonly string[];

  constructor(states: readonly string[], values: IndexValues) {
    this.#states = states;
    this.values = values;
  }

  go(states: readonly string[] | undefined, values: IndexValues): void {
    const to = states === undefined || areSameStates(states, this.#states) ? null : states;
    const keepsValues = areSameValues(values, this.values);
    if (to === null && keepsValues) return;
    this.places ??= [this.values === noValues ? [this.#states] : [this.#states, this.values]];
    this.places.push(keepsValues ? [to] : [to, values]);
    this.#states = to ?? this.#states;
    if (!keepsValues) this.values = values;
  }
}

function mayLeadElsewhere({ to, index }: ReportedMove): boolean {
  return (to ?? index) !== undefined;
}

function indexesAfter(moves: readonly ReportedMove[], last: IndexValues): IndexValues[] {
  let values = last;
  return moves
    .toReversed()
    .map(({ index }) => (values = index?.values ?? values))
    .reverse();
}

function withoutIndex(move: ReportedMove): InstanceMove {
  if (move.index === undefined) return move;
  const { index: _, ...others } = move;
  return others;
}

function changedFields(before: IndexValues, after: IndexValues): IndexValues {
  return Object.fromEntries(Object.entries(after).filter(([field, value]) => before[field] !== value));
}
