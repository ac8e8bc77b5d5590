/**
 * Notable events in the ledger's history, in words: elections, joins, deaths, decisions and failed tasks. Routine events and
 * retried attempts appear only in the metrics.
 */
import type { Entry } from '../../../domain/model/events.ts';
import type { FleetState } from '../../../domain/model/state.ts';
import type { LineView } from '../../../wire/history.ts';
import { lineOf, namesIn } from '../event-lines.ts';
import { STEP_MS } from './figures.ts';

/** Maximum lines in one reply. */
const SHOWN_MAX = 200;
const KEPT_MAX = 5_000;
const weights: Readonly<Record<LineView['tone'], number>> = { plain: 0, good: 1, warn: 2, bad: 3 };

export class Moments {
  /** In the order in which they were added. */
  #lines: LineView[] = [];
  /** The five-second bucket of the last failed task recorded. */
  #failedIn = -1;

  /** `state`: after the entry. */
  add(entry: Entry, state: FleetState): void {
    const names = namesIn(() => state);
    for (const event of entry.events) {
      const isFailure = event.type === 'task.failed';
      if (event.type.startsWith('task') && !(isFailure && this.#isFirst(entry.at))) continue;
      const line = lineOf(event, { entry, sequence: state.sequence }, names);
      if (line.tone !== 'plain') this.#lines.push(line);
    }
    if (this.#lines.length > KEPT_MAX) this.#lines = this.#lines.sort(bySequence).slice(-KEPT_MAX / 2);
  }

  /** Oldest first. If there are too many, the most severe are kept, and among those the newest. */
  within({ from, to }: { readonly from: number; readonly to: number }): LineView[] {
    const lines = this.#lines.filter(({ at }) => at >= from && at < to);
    if (lines.length > SHOWN_MAX) {
      lines.sort((a, b) => weights[b.tone] - weights[a.tone] || b.sequence - a.sequence);
      lines.length = SHOWN_MAX;
    }
    return lines.sort(bySequence);
  }

  /** Whether this failure is the first in its step. When many tasks fail together, only the first is shown. */
  #isFirst(at: number): boolean {
    const number = Math.floor(at / STEP_MS);
    const isFirst = number !== this.#failedIn;
    this.#failedIn = number;
    return isFirst;
  }
}

function bySequence(a: LineView, b: LineView): number {
  return a.sequence - b.sequence;
}
