/** One entry of the ledger, in words. */
import type { EntryView } from '../../../wire/views/history.ts';
import { lineOf, type Names } from '../event-lines.ts';
import type { EntryAt } from './past-states.ts';

const LINES_MAX = 100;

export function entryView(written: EntryAt, names: Names): EntryView {
  const { entry, sequence } = written;
  const { at, term, leader, events } = entry;
  return {
    sequence,
    at,
    term,
    leader,
    lines: events.slice(0, LINES_MAX).map((event) => lineOf(event, written, names)),
    linesLeftOut: Math.max(0, events.length - LINES_MAX),
  };
}
