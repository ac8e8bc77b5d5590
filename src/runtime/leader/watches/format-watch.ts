/** Raises the fleet's ledger format once every electable member has announced a higher one for `formatDelayMs`. */
import type { DecisionContext } from '../../../domain/base/decision.ts';
import { FORMAT_UNKNOWN } from '../../../domain/base/format-table.ts';
import { reachableFormat, supportedFormat } from '../../../domain/formats/format.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { LeaderOptions } from '../options.ts';

/** What the watch needs of the leader. */
export interface RaisingLeader {
  readonly options: Pick<LeaderOptions, 'clock' | 'settings'>;
  context(): DecisionContext;
  whileLeading(what: string, run: () => void): void;
}

export class FormatWatch {
  readonly #leader: RaisingLeader;
  readonly #timer: Timeout;
  /** The highest format that all members allow, and the monotonic time since which they have. Resets with each leader. */
  #agreed = { format: FORMAT_UNKNOWN, since: 0 };

  constructor(leader: RaisingLeader) {
    this.#leader = leader;
    this.#timer = new Timeout(leader.options.clock);
  }

  start(): void {
    this.#leader.whileLeading('raising the format', () => this.#check());
  }

  close(): void {
    this.#timer.clear();
  }

  #check(): void {
    const { clock, settings } = this.#leader.options;
    const context = this.#leader.context();
    const current = context.state.format;
    if (supportedFormat(settings) <= current) return;
    this.#timer.set(settings.heartbeatIntervalMs, () => this.start());
    const format = reachableFormat(context);
    if (format !== this.#agreed.format) this.#agreed = { format, since: clock.now() };
    if (format === current || clock.now() - this.#agreed.since < settings.formatDelayMs) return;
    context.mayBreak?.();
    context.emit({ type: 'format.raised', format });
  }
}
