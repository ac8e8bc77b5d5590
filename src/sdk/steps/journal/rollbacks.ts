/** Keeps a step from committing half of its transaction: its next try would skip the inner steps whose writes a rollback has undone. */
import type { HandlerFindings } from '../syntax/handler-text.ts';
import { isAmong } from '../syntax/name-patterns.ts';
import { givenNameOf, misuse } from './names.ts';
import type { Operation } from './operation.ts';
import type { StepRecords } from './records.ts';

/** Call before each try. A refusal from inside the try would leave its transaction open, with its locks. */
export function refusalAfterRollback(
  { name, behaviour }: Operation,
  records: StepRecords,
  { transactionalSteps }: HandlerFindings,
): Error | null {
  for (const { fn, writes } of transactionalSteps) {
    if (fn !== String(behaviour.fn)) continue;
    const saved = [...(records.namesIn(name) ?? [])].find((inner) => {
      const given = givenNameOf(inner, name);
      return records.get(inner)?.kind === 'step' && (given === null || isAmong(given, writes));
    });
    if (saved !== undefined)
      return misuse(
        `step ${name} would begin its transaction again without its inner step ${saved}, whose write a rollback may have undone; call that function directly, and retry the task`,
        'CONFLICT',
      );
  }
  return null;
}
