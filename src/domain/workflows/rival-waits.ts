/** The open waits that may have lost a race against a wait which `from` forgets, and could win it while the forgotten steps run again. */
import { isWait } from './step-kinds.ts';
import type { DurableValue, WorkflowState } from './workflow-state.ts';

type Saved = WorkflowState['saved'];

/** Whether this is the record of a wait that has no recorded outcome, and was not given up. */
export function isOpenWait({ kind, journal }: DurableValue): boolean {
  return isWait(kind) && journal !== undefined && (journal.order ?? journal.mark) === undefined;
}

export function rivalWaits(saved: Saved, forgotten: ReadonlySet<string>): DurableValue[] {
  const waits = [...saved.values()].filter(({ kind }) => isWait(kind));
  if (!waits.some(({ name, journal }) => forgotten.has(name) && journal?.order !== undefined)) return [];
  return waits.filter((wait) => !forgotten.has(wait.name) && isOpenWait(wait));
}

/**
 * The rival sleeps whose time ran out after a restored message had come, and by the ledger time `at`. A running task would have recorded
 * their outcomes, which `from` would then forget. So it forgets these too.
 */
export function overdueSleeps(saved: Saved, forgotten: ReadonlySet<string>, at: number): string[] {
  let sentAt = Infinity;
  for (const name of forgotten) sentAt = Math.min(sentAt, saved.get(name)?.journal?.message?.at ?? Infinity);
  return rivalWaits(saved, forgotten).flatMap(({ name, kind, journal, tookMs = Infinity }) => {
    const until = (journal?.startedAt ?? Infinity) + tookMs;
    return kind === 'sleep' && sentAt <= until && until <= at ? name : [];
  });
}
