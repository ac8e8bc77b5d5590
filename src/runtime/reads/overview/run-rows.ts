/** The overview's rows of workflows, actors and machines. */
import { given } from '../../../domain/base/fields.ts';
import { sumOf } from '../../../lib/sum.ts';
import { RUN_TYPES_SHOWN, type OverviewView } from '../../../wire/views/overview.ts';
import type { WorkSight } from '../findings/finding.ts';
import { isTypeOfActors } from '../indexes/actor-types.ts';
import type { Catalog } from '../indexes/catalog.ts';
import { countedLanesOf, firstEntryIn, runTypesOf } from '../indexes/lane-counts.ts';
import type { Lane } from '../indexes/run-index.ts';
import { coldGroupsOf } from '../../../domain/census/census.ts';

type RunRow = OverviewView['runs'][number];

const STATES_SHOWN = 4;

/** The types with the most open runs, by name. */
export function runRows({ state, catalog, diverged }: WorkSight): RunRow[] {
  // The overview does not wait for the index of steps.
  const hasSteps = catalog.buildDetails();
  const rows = runTypesOf(catalog).map((type) => {
    const lanes = countedLanesOf(catalog, type);
    const count = (group: Lane['group']): number =>
      sumOf(lanes, (lane) => (lane.group === group ? lane.size : 0));
    const open = lanes.filter(({ group }) => group === 'open').sort((a, b) => b.size - a.size);
    return { type, lanes: open, open: count('open'), failed: count('failed'), completed: count('completed') };
  });
  return rows
    .sort((a, b) => b.open - a.open || (a.type < b.type ? -1 : 1))
    .slice(0, RUN_TYPES_SHOWN)
    .sort((a, b) => (a.type < b.type ? -1 : 1))
    .map(({ lanes, ...row }) => ({
      ...row,
      ...(hasSteps && busiestSteps(catalog, row.type)),
      ...given({ diverged: diverged.get(row.type)?.count }),
      isMachine: state.statecharts.has(row.type),
      ...(isTypeOfActors(catalog, row.type) && { isActor: true }),
      oldestAt: lanes.reduce<number | null>(
        (at, lane) => Math.min(at ?? Infinity, firstEntryIn(lane)),
        hasSteps ? failingSince(catalog, row.type) : null,
      ),
      states: lanes.slice(0, STATES_SHOWN).map(({ label, states, size }) => ({
        label,
        state: states[0] ?? null,
        runs: size,
      })),
    }));
}

function failingSince({ details }: Catalog, type: string): number | null {
  let first: number | null = null;
  for (const { since } of details.failing.of(type)) first = Math.min(first ?? since, since);
  return first;
}

function busiestSteps({ details, state }: Catalog, type: string): Pick<RunRow, 'steps'> {
  const counts = new Map<string, number>();
  const add = (step: string | null, runs: number): void => {
    if (step !== null) counts.set(step, (counts.get(step) ?? 0) + runs);
  };
  for (const { step, status, runs } of details.steps.groupsOf(type))
    if (status === 'suspended') add(step, runs.size);
  for (const { steps, count } of coldGroupsOf(state, type)) for (const step of steps) add(step, count);
  const steps = Array.from(counts, ([step, runs]) => ({ step, runs })).sort(
    (a, b) => b.runs - a.runs || (a.step < b.step ? -1 : 1),
  );
  return steps.length === 0 ? {} : { steps: steps.slice(0, STATES_SHOWN) };
}
