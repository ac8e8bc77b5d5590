/** What a process has run since it started, for `nats micro stats`. */
import { firstCharacters } from '../../../lib/cut-text.ts';
import { noCounts, type RequestCounts } from '../../messaging/micro-service.ts';
import type { AgentReport } from '../reports/reports.ts';

const CODE_LENGTH_MAX = 64;

export class AttemptCounts {
  readonly ended = { completed: 0, failed: 0 };
  /** By the type of the handler, so `*` stands for all types that it takes. */
  readonly byType = new Map<string, RequestCounts>();
  readonly #isPrivate: boolean;

  /** `isPrivate`: the names of types and errors must not be shown, so all attempts count as the type `all`. */
  constructor({ isPrivate }: { readonly isPrivate: boolean }) {
    this.#isPrivate = isPrivate;
  }

  /** Call when a handler begins. Pass what it returns to `end`. */
  begin(type: string): RequestCounts {
    const counts = this.byType.getOrInsertComputed(this.#isPrivate ? 'all' : type, noCounts);
    counts.requests += 1;
    return counts;
  }

  /** `counts` is undefined if the handler has not begun. A deferral is no error. */
  end(report: AgentReport, counts: RequestCounts | undefined, tookMs: number): void {
    if (report.kind === 'completed' || report.kind === 'failed') this.ended[report.kind] += 1;
    if (counts === undefined) return;
    counts.ms += tookMs;
    if (report.kind !== 'diverged' && (report.kind !== 'failed' || report.retryLater !== undefined)) return;
    counts.errors += 1;
    if (this.#isPrivate) return;
    // An error's text may quote a user's data, and whoever may see statistics need not have access to the fleet.
    counts.lastError = firstCharacters(report.error.code ?? report.error.name ?? 'Error', CODE_LENGTH_MAX);
  }
}
