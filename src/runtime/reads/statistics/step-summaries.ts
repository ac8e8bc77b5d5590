/** The steps of one task type: where its tasks are now, from the index, and the durations and tries in a sample of them. */
import type { Task } from '../../../domain/base/state.ts';
import { failureName, isStepKind, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { foldedName } from '../../../domain/workflows/step-names.ts';
import type { DurableValue } from '../../../domain/workflows/workflow-state.ts';
import { coldGroupsOf, firstEntryOf } from '../../../domain/census/census.ts';
import { inMergedOrder } from '../../../lib/merged-order.ts';
import { sumOf } from '../../../lib/sum.ts';
import {
  STEP_ROWS_MAX,
  STEP_SAMPLE,
  type StepSummary,
  type TypeSummary,
  type TypeSummaryQuery,
} from '../../../wire/views/type-summary.ts';
import type { Catalog } from '../indexes/catalog.ts';
import { latestEnded, sampleOf, type SampleSource } from './task-sample.ts';
import { DurationHistogram, quantilesOf } from './type-statistics.ts';

class Tally {
  kind: string | null = null;
  waiting = 0;
  oldestAt = Infinity;
  running = 0;
  failed = 0;
  tries = 0;
  failedTries = 0;
  readonly durations = new DurationHistogram();
}

type TallyOf = (step: string | null) => Tally;

export function stepSummaries(
  source: SampleSource,
  { type, onVersion }: TypeSummaryQuery,
): Pick<TypeSummary, 'steps' | 'sampled' | 'unreadable'> {
  const { catalog } = source;
  const tallies = new Map<string | null, Tally>();
  const tallyOf: TallyOf = (step) => tallies.getOrInsertComputed(step, () => new Tally());
  // Open tasks alone would lack the last steps, and ended ones alone would show nothing of a workflow that takes a month.
  const samples = [
    latestEnded(catalog, { type, onVersion }, STEP_SAMPLE),
    catalog.latest({ type, onVersion, status: 'open' }, STEP_SAMPLE),
  ].map((tasks) => sampleOf(source, tasks, 0.5));
  const sampled = samples.flatMap(({ tasks }) => tasks);
  const paths = source.cold.hasMissed ? [] : sampled.map((task) => measure(task, tallyOf));
  if (!source.cold.hasMissed) countCurrent(catalog, type, onVersion, tallyOf);
  return {
    steps: rowsOf(tallies, paths),
    sampled: sampled.length,
    unreadable: sumOf(samples, (each) => each.unreadable),
  };
}

function countCurrent(catalog: Catalog, type: string, version: number | undefined, tallyOf: TallyOf): void {
  const { steps, failing, by } = catalog.details;
  for (const group of coldGroupsOf(catalog.state, type))
    if ((version ?? group.shape.onVersion) === group.shape.onVersion)
      for (const tally of group.steps.map(tallyOf)) {
        tally.waiting += group.count;
        tally.oldestAt = Math.min(tally.oldestAt, firstEntryOf(group));
      }
  const ofVersion = version === undefined ? null : by.onVersion.get(version);
  if (ofVersion === undefined) return;
  for (const { step, status, runs } of steps.groupsOf(type)) {
    let tally: Tally | undefined;
    for (const { ordinal, since } of runs.from(undefined, 1)) {
      if (ofVersion?.has(ordinal) === false) continue;
      tally ??= tallyOf(step);
      if (status !== 'failed') tally.oldestAt = Math.min(tally.oldestAt, since);
      // Without a version the whole group counts, and its first task is the oldest.
      tally[status === 'failed' ? 'failed' : 'waiting'] += ofVersion === null ? runs.size : 1;
      if (ofVersion === null) break;
    }
  }
  // Each pause between two tries is a new suspension, but the task has been at the step since the first try.
  for (const { step, since, ordinal } of failing.of(type))
    if (ofVersion?.has(ordinal) !== false) tallyOf(step).oldestAt = Math.min(tallyOf(step).oldestAt, since);
  for (const { task, names } of catalog.runningSteps())
    if (task.spec.type === type && ofVersion?.has(task.ordinal) !== false)
      for (const step of new Set(names.map(foldedName))) tallyOf(step).running += 1;
}

/** Returns the task's steps in the order in which it first took them. */
function measure({ durable, attempts }: Task, tallyOf: TallyOf): Set<string> {
  const seen = new Set<string>();
  const count = (name: string, failedTries: number): Tally => {
    const step = foldedName(name);
    const tally = tallyOf(step);
    seen.add(step);
    tally.tries += failedTries;
    tally.failedTries += failedTries;
    return tally;
  };
  for (const record of durable?.saved.values() ?? []) {
    const { name, kind, journal } = record;
    if (kind === recordKinds.failure && journal?.mark !== 'cancelled')
      count(journal?.of ?? name, journal?.tries ?? 1);
    // The record of a failure includes the tries before it.
    else if (kind === recordKinds.try)
      count(name, durable?.saved.has(failureName(name, 1)) === true ? 0 : (journal?.tries ?? 0)).kind =
        'step';
    else if (isStepKind(kind)) {
      const tally = count(name, (journal?.tries ?? 1) - 1);
      tally.kind = kind;
      if (!hasResult(record)) continue;
      tally.tries += 1;
      tally.durations.add(record.tookMs ?? 0);
    }
  }
  // A try whose error ends the attempt leaves no record.
  for (const { blame } of attempts)
    if (blame?.step !== undefined && blame.isStored !== true) count(blame.step, 1);
  return seen;
}

/** A wait that has timed out counts, and one that the handler has given up does not. */
function hasResult({ tookMs, journal }: DurableValue): boolean {
  if (journal === undefined) return tookMs !== undefined;
  return journal.order !== undefined && (journal.mark ?? 'timedOut') === 'timedOut';
}

/** The most used steps get a row each, and the others share the last. */
function rowsOf(tallies: ReadonlyMap<string | null, Tally>, paths: readonly Set<string>[]): StepSummary[] {
  const useOf = ({ waiting, running, failed, tries }: Tally): number => waiting + running + failed + tries;
  const named = new Map(
    [...tallies]
      .filter(([step]) => step !== null)
      .sort(([a, one], [b, other]) => useOf(other) - useOf(one) || (String(a) < String(b) ? -1 : 1))
      .slice(0, STEP_ROWS_MAX),
  );
  const others = [...tallies].flatMap(([step, tally]) => (named.has(step) ? [] : tally));
  const rows = inMergedOrder([...named.keys()], paths).map((step) => {
    const tally = named.get(step) as Tally;
    return rowOf(step, tally.kind, [tally]);
  });
  return others.length === 0 ? rows : [...rows, rowOf(null, null, others)];
}

function rowOf(step: string | null, kind: string | null, tallies: readonly Tally[]): StepSummary {
  const oldestAt = tallies.reduce((at, each) => Math.min(at, each.oldestAt), Infinity);
  return {
    step,
    kind,
    waiting: sumOf(tallies, (each) => each.waiting),
    oldestAt: oldestAt === Infinity ? null : oldestAt,
    running: sumOf(tallies, (each) => each.running),
    failed: sumOf(tallies, (each) => each.failed),
    tries: sumOf(tallies, (each) => each.tries),
    failedTries: sumOf(tallies, (each) => each.failedTries),
    durationMs: quantilesOf(tallies.map((each) => each.durations)),
  };
}
