/** Finds the ways in which a source would miss messages of its stream without noticing. */
import { nameList } from '../../domain/base/work-problems.ts';
import { filtersOverlap } from '../../lib/subject-filter.ts';
import type { StreamTraits } from '../../ports.ts';
import type { SourceWarning } from '../../wire/messages/source-work.ts';
import type { SourceDefinition } from './types.ts';

export function streamWarnings(
  { stream, subjects, gaps }: SourceDefinition,
  { removesBy, subjects: stored }: StreamTraits,
): SourceWarning[] {
  const warnings: SourceWarning[] = [];
  if (removesBy !== undefined && gaps !== 'skip')
    warnings.push({
      text: `stream ${stream} removes messages by ${removesBy}, so the source may miss some unnoticed, or stop`,
      remedy: "set `gaps: 'skip'` if that is intended, or read a stream that keeps every message",
    });
  if (stored === undefined) return warnings;
  const unmatched = subjects.filter((filter) => !stored.some((each) => filtersOverlap(filter, each)));
  if (unmatched.length > 0)
    warnings.push({
      text: `no subject of stream ${stream} can match ${nameList(unmatched)}: it takes ${nameList(stored)}`,
      remedy: 'correct `subjects` in defineSource, or add the subject to the stream',
    });
  return warnings;
}
