/** Retries the failed tasks that match a filter. A dry run counts them, and tasks that fail after it are left alone. */
import type { ComponentChildren } from 'preact';
import { ActButton } from '../../parts/act-button.tsx';
import { useActing } from '../../parts/acting.ts';
import { ask } from '../../parts/question.tsx';
import { whyNot } from '../../state/session.ts';
import { time } from '../../state/shown.ts';
import { questionOf, skippedText, warningsIn } from '../tasks/bulk.ts';
import { carryOut, commandFor, dryRun } from '../tasks/dry-run.ts';
import { selectionOf, type Filter } from '../tasks/filter.ts';

interface Props {
  readonly filter: Filter;
  /** Says which tasks are meant, in the confirmation. */
  readonly detail: string;
  readonly children: ComponentChildren;
}

export function RetryButton({ filter, detail, children }: Props) {
  const { isBusy, problem, act } = useActing();
  if (time.value === 'past') return null;
  const prepare = async (): Promise<void> => {
    const plan = await dryRun('retry', selectionOf(filter));
    const { found } = plan;
    const { count } = found;
    const skipped = (found.skipped ?? 0) - (found.skipped_hooks ?? 0) - (found.skipped_after_hook ?? 0);
    if (count === 0 && (found.skipped_hooks ?? found.skipped_after_hook) !== undefined)
      throw new Error(warningsIn(found).join(' '));
    if (count === 0)
      throw new Error(skipped === 0 ? 'These tasks were retried already.' : skippedText(skipped));
    const impact = { total: count, running: 0, lostMs: null };
    ask({
      ...questionOf('retry', {
        impact,
        found,
        selected: null,
        command: commandFor('retry', plan),
      }),
      detail: skipped === 0 ? detail : `${detail} ${skippedText(skipped)}`,
      act: (change) => carryOut(change, 'retry', plan),
    });
  };
  return (
    <>
      <ActButton why={whyNot.value} isBusy={isBusy} onPress={() => act(prepare)}>
        {children}
      </ActButton>
      {problem !== null && (
        <span class="bad" role="alert">
          {problem}
        </span>
      )}
    </>
  );
}
