/** The overview's rows of workflows, actors and machines. */
import { given } from '../../../domain/base/fields.ts';
import { sumOf } from '../../../lib/sum.ts';
import { RUN_TYPES_SHOWN, type OverviewView } from '../../../wire/views/overview.ts';
import type { WorkSight } from '../findings/finding.ts';
import { isTypeOfActors } from '../indexes/actor-types.ts';
import type { Catalog } from '../indexes/catalog.ts';
import { oldestIn, type Lane } from '../indexes/run-index.ts';

type RunRow = OverviewView['runs'][number];

const STATES_SHOWN = 4;

/** The types with the most open runs, by name. */
export function runRows({ state, catalog, diverged }: WorkSight): RunRow[] {
  // The overview does not wait for the index of steps.
  const hasSteps = catalog.buildDetails();
  const rows = Array.from(catalog.runs.types, (type) => {
    const lanes = [...catalog.runs.lanesOf(type)];
    const count = (group: Lane['group']): number =>
      sumOf(lanes, (lane) => (lane.group === group ? lane.runs.size : 0));
    const open = lanes.filter(({ group }) => group === 'open').sort((a, b) => b.runs.size - a.runs.size);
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
        (at, lane) => Math.min(at ?? Infinity, oldestIn(lane).since),
        hasSteps ? failingSince(catalog, row.type) : null,
      ),
      states: lanes.slice(0, STATES_SHOWN).map(({ label, states, runs }) => ({
        label,
        state: states[0] ?? null,
        runs: runs.size,
      })),
    }));
}

function failingSince({ details }: Catalog, type: string): number | null {
  let first: number | null = null;
  for (const { since } of details.failing.of(type)) first = Math.min(first ?? since, since);
  return first;
}

function busiestSteps({ details }: Catalog, type: string): Pick<RunRow, 'steps'> {
  const steps = details.steps
    .groupsOf(type)
    .flatMap(({ step, status, runs }) =>
      step === null || status !== 'suspended' ? [] : { step, runs: runs.size },
    )
    .sort((a, b) => b.runs - a.runs || (a.step < b.step ? -1 : 1));
  return steps.length === 0 ? {} : { steps: steps.slice(0, STATES_SHOWN) };
}
