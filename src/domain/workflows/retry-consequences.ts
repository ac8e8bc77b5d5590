/** What an operator should know of a retry: which steps it repeats, and which have run since the failure. The console and the command share it. */
import { namesAndRest } from '../../lib/name-list.ts';
import { isStepKind, recordKinds } from './step-kinds.ts';
import type { Saved } from './workflow-outline.ts';

const STEPS_NAMED = 12;

export interface RetriedTask {
  readonly status: string;
  readonly attempts: readonly {
    readonly blame?: { readonly step?: string; readonly isStored?: boolean } | undefined;
  }[];
}

export interface RetriedRun extends RetriedTask {
  /** Its name in a sentence. */
  readonly title: string;
  readonly parent?: string | undefined;
  readonly endedAt: number | null;
  readonly saved: readonly Saved[];
}

/** The step that a failed task failed in. */
export function failedStep({ status, attempts }: RetriedTask): string | undefined {
  return status === 'failed' ? attempts.at(-1)?.blame?.step : undefined;
}

/** The steps of a retry's plan. Empty if it repeats no more than the step that has failed. */
export function repeatedSteps(
  task: RetriedTask,
  { repeats, total }: { readonly repeats: readonly string[]; readonly total: number },
): string {
  return repeats.every((step) => step === failedStep(task)) ? '' : namesAndRest(repeats, total, STEPS_NAMED);
}

/** The steps that the run and its ancestors have begun since its failure, as in `order-5 has run refund`. Empty if there are none. */
export async function ranSinceFailure(
  run: RetriedRun,
  read: (id: string) => Promise<RetriedRun>,
): Promise<string> {
  const { title, saved, attempts, endedAt } = run;
  if (endedAt === null) return '';
  const step = failedStep(run);
  const failure = saved.findLast(
    (each) => (each.kind === recordKinds.failure ? each.step : each.name) === step,
  );
  const others = saved.filter((each) => each !== failure);
  // A handler goes on only from a failure that is stored.
  const phrases =
    attempts.at(-1)?.blame?.isStored === true ? phraseOf(title, others, failure?.endedAt ?? Infinity) : [];
  for (let id = run.parent; id !== undefined;) {
    const ancestor = await read(id);
    phrases.push(...phraseOf(ancestor.title, ancestor.saved, endedAt));
    id = ancestor.parent;
  }
  return phrases.join(', and ');
}

function phraseOf(title: string, saved: readonly Saved[], since: number): string[] {
  const names = saved
    .filter(({ kind, at, startedAt = at }) => isStepKind(kind) && startedAt >= since)
    .map(({ name }) => name);
  return names.length === 0 ? [] : [`${title} has run ${namesAndRest(names, names.length, STEPS_NAMED)}`];
}
