/** Keeps the census of cold tasks, and answers from it. */
import { present } from '../../lib/assert.ts';
import { sumOf } from '../../lib/sum.ts';
import type { Feature } from '../base/feature.ts';
import type { FleetState, Task } from '../base/state.ts';
import { indexOf } from '../base/task-index.ts';
import { recordedStepsOf } from '../workflows/current-steps.ts';
import { areSameStates, enteredAtOf, leadIn, stateLeadsOf, withAncestors } from '../workflows/runs.ts';
import { foldedName } from '../workflows/step-names.ts';
import type { CensusGroup } from './census-model.ts';
import { coldShapeOf } from './listings.ts';
import { addTime, countTimesBy, earliestTime, removeTime } from './time-spans.ts';

type Census = Pick<FleetState, 'census'>;
type Likeness = Pick<CensusGroup, 'type' | 'shape' | 'steps'>;

/** Of one type. Names of steps that hold users' text do not fold, and would otherwise make a group for each task. */
const GROUPS_MAX = 200;

export const censusFeature: Feature<'census'> = {
  apply: {},
  checkState: ({ census, coldTasks }, check) => {
    const total = sumOf(census.values(), ({ count }) => count);
    check(total === coldTasks, `the census wrongly has ${total} cold tasks`);
    for (const { key, count, entries } of census.values())
      check(
        count > 0 && entries.every((spans) => countTimesBy(spans, Infinity) === count),
        `the group ${key} of the census wrongly has ${count} tasks`,
      );
  },
};

/** Call when the task becomes a row. */
export function addToCensus(state: FleetState, task: Task): void {
  const own = likenessOf(task);
  const group = state.census.get(keyOf(own)) ?? openGroup(state, task, own);
  group.count += 1;
  const times = entriesOf(task, group);
  group.entries.forEach((spans, i) => addTime(spans, times[i] as number, state.at));
}

/** Call when the task is no longer a row. */
export function removeFromCensus(state: FleetState, task: Task): void {
  const own = likenessOf(task);
  const group = state.census.get(keyOf(own)) ?? nearestGroup(state, own);
  leave(state, group, entriesOf(task, group));
}

/** For a task whose row is lost, of which only the type is known. It is taken from the largest group. */
export function removeLostFromCensus(state: FleetState, type: string): void {
  const group = coldGroupsOf(state, type).reduce((a, b) => (b.count > a.count ? b : a));
  leave(state, group, group.entries.map(earliestTime));
}

export function coldGroupsOf({ census }: Census, type: string | undefined): CensusGroup[] {
  return census
    .values()
    .filter((group) => (type ?? group.type) === group.type)
    .toArray();
}

/** The earliest time at which a task of the group got to where it is or, with `state`, entered that one. */
export function firstEntryOf({ shape, entries }: CensusGroup, state?: string): number {
  const place = state === undefined ? 0 : 1 + trackedStatesOf(shape.states).indexOf(state);
  return earliestTime(entries[place] ?? []);
}

/** How many tasks of the group have been where they are since this time or longer. */
export function countEnteredBy({ entries }: CensusGroup, time: number): number {
  return countTimesBy(entries[0] ?? [], time);
}

function likenessOf(task: Task): Likeness {
  const steps = [...new Set(recordedStepsOf(task).map(foldedName))].sort();
  return { type: task.spec.type, shape: coldShapeOf(task), steps };
}

function keyOf({ type, shape, steps }: Likeness): string {
  return JSON.stringify([type, shape, steps]);
}

function openGroup(state: FleetState, task: Task, own: Likeness): CensusGroup {
  const isCrowded = own.steps.length > 0 && coldGroupsOf(state, own.type).length >= GROUPS_MAX;
  const likeness = isCrowded ? { ...own, steps: [null] } : own;
  return state.census.getOrInsertComputed(keyOf(likeness), (key) => ({
    key,
    ...likeness,
    indexError: indexOf(task)?.error ?? null,
    count: 0,
    entries: entriesOf(task, likeness).map(() => []),
  }));
}

/** A task has no group of its own if its type was crowded, or if a lost row was taken from that group. */
function nearestGroup(state: FleetState, own: Likeness): CensusGroup {
  const crowded = state.census.get(keyOf({ ...own, steps: [null] }));
  if (crowded !== undefined) return crowded;
  const groups = coldGroupsOf(state, own.type);
  const alike = groups.find(({ shape }) => areSameStates(shape.states, own.shape.states));
  return present(alike ?? groups[0], 'a cold task of type ', own.type);
}

function leave({ census }: Census, group: CensusGroup, times: readonly number[]): void {
  group.count -= 1;
  if (group.count === 0) census.delete(group.key);
  else group.entries.forEach((spans, i) => removeTime(spans, times[i] as number));
}

function entriesOf(task: Task, { shape }: Pick<CensusGroup, 'shape'>): number[] {
  const [since, leads, states] = [enteredAtOf(task), stateLeadsOf(task), task.durable?.states ?? []];
  return [since, ...trackedStatesOf(shape.states).map((state) => since - leadIn(states, leads, [state]))];
}

function trackedStatesOf(states: readonly string[]): string[] {
  return states.length < 2 ? [] : [...withAncestors(states)];
}
