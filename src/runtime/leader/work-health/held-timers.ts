/** Finds the timers that have waited for a source for a minute, whatever keeps that source. */
import type { WorkFinding } from '../../../domain/base/work-problems.ts';
import type { SourceHold } from '../../../domain/fleet/source-holds.ts';
import { counted } from '../../../lib/counted.ts';
import { duration } from '../../../lib/duration.ts';
import { sourceText } from '../../../lib/source-text.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { SourceView } from '../../../wire/views/views.ts';

const HELD_MS_MAX = 60_000;

interface Facts {
  readonly sources: readonly SourceView[];
  /** Both in ledger time. No source is to blame for the time before the term. */
  readonly termStartedAt: number;
  readonly now: number;
}

export function heldTimers(
  holds: readonly SourceHold[],
  { sources, termStartedAt, now }: Facts,
): WorkFinding | null {
  const long = holds.filter(({ dueAt }) => now - Math.max(dueAt, termStartedAt) >= HELD_MS_MAX);
  const [first] = long.sort((a, b) => a.dueAt - b.dueAt);
  const source = sources.find(({ name }) => name === first?.source);
  if (first === undefined || source === undefined) return null;
  const { name, remedy = 'let the source catch up' } = source;
  const count = sumOf(holds, (each) => (each.source === name ? each.count : 0));
  const oldest = `that of task ${first.task} (\`${first.type}\`) for ${duration(now - first.dueAt)}`;
  return {
    subject: name,
    names: long.flatMap(({ source: other, type }) => [other, type]),
    count,
    text: `source \`${name}\` holds ${counted(count, 'timer')} back, ${oldest}; it is ${sourceText(source)}`,
    remedy: `${remedy}. The timers also fire once the source is removed`,
  };
}
