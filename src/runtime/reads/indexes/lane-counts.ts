/** The numbers of runs by type and state: those in memory from the index of runs, and the cold ones from the census. */
import { coldGroupsOf, firstEntryOf } from '../../../domain/census/census.ts';
import type { CensusGroup } from '../../../domain/census/census-model.ts';
import { withAncestors } from '../../../domain/workflows/runs.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Catalog } from './catalog.ts';
import { enteredFirst, keyOfLane, labelOfLane, oldestIn, type Lane } from './run-index.ts';

/** It has at least one run, in memory or cold. */
export interface CountedLane extends Pick<Lane, 'type' | 'group' | 'states' | 'label'> {
  readonly size: number;
  readonly inMemory: Lane | undefined;
  readonly cold: readonly CensusGroup[];
}

export interface StateCounts {
  open: number;
  failed: number;
  completed: number;
  /** When the open instance that has been there longest entered it, or null if none is open. */
  oldestAt: number | null;
}

/** The types that have runs. */
export function runTypesOf({ runs, state }: Catalog): string[] {
  return [...new Set([...runs.types, ...state.coldTypes.keys()])];
}

export function countedLanesOf({ runs, state }: Catalog, type: string): CountedLane[] {
  const lanes = new Map<string, CountedLane>();
  for (const lane of runs.lanesOf(type)) {
    const { group, states, label } = lane;
    lanes.set(keyOfLane(lane), {
      type,
      group,
      states,
      label,
      size: lane.runs.size,
      inMemory: lane,
      cold: [],
    });
  }
  const placeOf = ({ shape: { states } }: CensusGroup): Pick<Lane, 'group' | 'states' | 'label'> => ({
    group: 'open',
    states,
    label: labelOfLane(states, 'suspended'),
  });
  for (const [key, cold] of Map.groupBy(coldGroupsOf(state, type), (each) => keyOfLane(placeOf(each)))) {
    const { size = 0, inMemory } = lanes.get(key) ?? {};
    const place = placeOf(cold[0] as CensusGroup);
    lanes.set(key, { type, ...place, size: size + sumOf(cold, ({ count }) => count), inMemory, cold });
  }
  return [...lanes.values()];
}

/** The earliest time at which a run of the lane got there or, with `state`, entered that one. */
export function firstEntryIn({ inMemory, cold }: CountedLane, state?: string): number {
  const first = cold.reduce((at, group) => Math.min(at, firstEntryOf(group, state)), Infinity);
  if (inMemory === undefined) return first;
  return Math.min(first, state === undefined ? oldestIn(inMemory).since : enteredFirst(inMemory, state));
}

/** The states that have instances. An instance counts once in each of its leaf states and their ancestors. */
export function countsByState(catalog: Catalog, type: string): ReadonlyMap<string, Readonly<StateCounts>> {
  const byState = new Map<string, StateCounts>();
  for (const lane of countedLanesOf(catalog, type)) {
    const { group, states, size } = lane;
    if (group === 'cancelled') continue;
    for (const state of withAncestors(states)) {
      const counts = byState.getOrInsert(state, { open: 0, failed: 0, completed: 0, oldestAt: null });
      counts[group] += size;
      if (group === 'open')
        counts.oldestAt = Math.min(counts.oldestAt ?? Infinity, firstEntryIn(lane, state));
    }
  }
  return byState;
}
