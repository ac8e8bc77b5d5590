/** Finds steps that keep failing. They still have tries left, so they do not affect the health. */
import { rootCauseOf } from '../../../domain/tasks/root-cause.ts';
import { counted } from '../../../lib/counted.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { DETAIL_MAX, type Occurrence, type WorkSight } from './finding.ts';
import type { Catalog } from '../indexes/catalog.ts';
import type { FailingRun } from '../indexes/failing-step-index.ts';

/** A step needs attention once it has been tried for this long without success. */
const FAILING_MS = 60_000;
const NAME_MAX = 60;

/** One finding for each step of a type and cause, the longest first. There are none until the index is built. */
export function failingSteps({ catalog, at }: WorkSight): Occurrence[] {
  if (!catalog.buildDetails()) return [];
  const { failing } = catalog.details;
  const rows = [...failing.types].flatMap((type) => {
    const groups = new Map<string, FailingRun[]>();
    for (const run of failing.of(type))
      if (run.since <= at - FAILING_MS) groups.getOrInsert(`${run.cause} ${run.step ?? ''}`, []).push(run);
    return Array.from(groups.values(), (runs) => rowOf(catalog, type, runs));
  });
  return rows.sort((a, b) => (a.since ?? 0) - (b.since ?? 0) || (a.text < b.text ? -1 : 1));
}

function rowOf(catalog: Catalog, type: string, runs: readonly FailingRun[]): Occurrence {
  const { step, error, ordinal, cause } = runs.reduce((a, b) => (b.failedAt > a.failedAt ? b : a));
  const tasks = new Set(runs.map((each) => each.ordinal)).size;
  return {
    subject: type,
    text: `${step === null ? 'the handler' : `step \`${truncated(step, NAME_MAX)}\``} keeps failing in ${counted(tasks, 'task')} of \`${type}\``,
    detail: truncated(rootCauseOf(error).message, DETAIL_MAX),
    since: runs.reduce((first, { since }) => Math.min(first, since), Infinity),
    ...(tasks === 1
      ? { id: catalog.taskAt(ordinal).spec.id }
      : { filter: step === null ? { type, cause } : { type, step, cause } }),
  };
}
