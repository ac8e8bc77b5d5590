/**
 * Commits that were refused for the time being. Their agent sends the same changes again under a new number. A copy of the refused request
 * may still be under way, and would pass once the recall is done or there is capacity. It must be refused too, or the changes would be
 * stored twice.
 */
import { attemptKey } from '../../../domain/base/state.ts';
import type { Report } from '../../../domain/reports/decide-reports.ts';
import type { Clock } from '../../../ports.ts';
import type { Refusal } from '../../../domain/base/decision.ts';

type Commit = Extract<Report, { readonly kind: 'saved' }>;

/** Far longer than a copy is under way. An agent that repeats a commit under the same number gets through after this time. */
const KEPT_MS = 30_000;
const ATTEMPTS_MAX = 50_000;

export class RefusedCommits {
  readonly #clock: Clock;
  /** The latest of each attempt, oldest first. `until` is monotonic time. */
  readonly #latest = new Map<
    string,
    { readonly commit: number; readonly until: number; readonly refusal: Refusal }
  >();

  constructor(clock: Clock) {
    this.#clock = clock;
  }

  refusalOf({ id, attempt, commit }: Commit): Refusal | null {
    const latest = this.#latest.size === 0 ? undefined : this.#latest.get(attemptKey(id, attempt));
    return latest !== undefined && commit <= latest.commit && this.#clock.now() < latest.until
      ? latest.refusal
      : null;
  }

  add({ id, attempt, commit }: Commit, refusal: Refusal): void {
    const [key, now] = [attemptKey(id, attempt), this.#clock.now()];
    for (const [each, { until }] of this.#latest) {
      if (until > now && this.#latest.size < ATTEMPTS_MAX) break;
      this.#latest.delete(each);
    }
    this.#latest.delete(key);
    this.#latest.set(key, { commit, until: now + KEPT_MS, refusal });
  }
}
