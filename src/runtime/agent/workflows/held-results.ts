/**
 * Results of steps that a full fleet could not store. Their attempt has ended and holds no slot. When there is room, the leader asks
 * for them; they are committed in order, and a `returned` report then lets the task continue.
 */
import { errorKinds, type Problem } from '../../../domain/base/errors.ts';
import { formatFor } from '../../../domain/base/format-table.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { bytesInMemory } from '../../../domain/base/sizes.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import type { Log } from '../../messaging/log.ts';
import { changesBytesOf } from '../reports/stored-changes.ts';
import type { AgentReport } from '../reports/reports.ts';
import { given } from '../../../domain/base/fields.ts';
import type { ReportedOutput } from '../../../domain/output/record-output.ts';

/** Beyond this, the results that have been held longest are forgotten, and their steps run again. */
const HELD_BYTES_MAX = 64 * 2 ** 20;

export interface HeldCommit {
  /** Already in their stored form. */
  readonly changes: Changes;
  readonly output?: ReportedOutput | undefined;
}

/** The commits of an attempt that were not stored. */
export interface Unstored {
  readonly commits: readonly HeldCommit[];
  /** The highest number that the attempt has used for a commit. */
  readonly number: number;
}

interface Held {
  readonly attempt: number;
  readonly commits: HeldCommit[];
  readonly bytes: number;
  number: number;
  isOffered: boolean;
}

export interface HeldResultsOptions {
  readonly report: (report: AgentReport) => void;
  /** The highest ledger format that the leader can reach. */
  readonly format: () => number;
  readonly log: Log;
}

export class HeldResults {
  readonly #options: HeldResultsOptions;
  readonly #held = new Map<string, Held>();
  #bytes = 0;
  #hasWarned = false;

  constructor(options: HeldResultsOptions) {
    this.#options = options;
  }

  /** Holds the commits if the report defers the task for lack of room. Returns the report to send. */
  keep(report: AgentReport, { commits, number }: Unstored): AgentReport {
    if (commits.length === 0 || this.#options.format() < formatFor.heldResults || report.kind !== 'failed')
      return report;
    const { id, attempt, error, retryLater } = report;
    if (retryLater === undefined || error.code !== 'LIMIT_REACHED') return report;
    this.forget(id);
    const bytes = sumOf(commits, ({ changes }) => bytesInMemory.commit + changesBytesOf(changes));
    if (bytes > HELD_BYTES_MAX) return report;
    this.#bytes += bytes;
    this.#evict();
    this.#held.set(id, { attempt, commits: [...commits], bytes, number, isOffered: false });
    return { ...report, retryLater: { ...retryLater, isHeld: true } };
  }

  /** The leader has room for this attempt's results. */
  offer(id: TaskId, attempt: number): void {
    const held = this.#held.get(id);
    if (held?.attempt !== attempt) this.#options.report({ kind: 'returned', id, attempt });
    else if (!held.isOffered) this.#offerNext(id, held);
  }

  /** The leader's answer to a commit. After a permanent refusal the step runs again, and that attempt fails with the reason. */
  answered(id: TaskId, attempt: number, refusal: Problem | null): void {
    const held = this.#held.get(id);
    if (held?.attempt !== attempt || !held.isOffered) return;
    held.isOffered = false;
    if (refusal !== null && errorKinds[refusal.code].isRetryable) return;
    held.commits.splice(0, refusal === null ? 1 : held.commits.length);
    this.#offerNext(id, held);
  }

  /** Forgets the results of the task's attempts up to this one. */
  forget(id: string, attempt = Infinity): void {
    const held = this.#held.get(id);
    if (held === undefined || held.attempt > attempt) return;
    this.#held.delete(id);
    this.#bytes -= held.bytes;
  }

  #offerNext(id: TaskId, held: Held): void {
    const { attempt } = held;
    const [next] = held.commits;
    if (next === undefined) {
      this.forget(id);
      this.#options.report({ kind: 'returned', id, attempt });
      return;
    }
    held.isOffered = true;
    held.number += 1;
    this.#options.report({
      kind: 'saved',
      id,
      attempt,
      commit: held.number,
      changes: next.changes,
      ...given({ output: next.output }),
    });
  }

  #evict(): void {
    if (this.#held.size === 0) this.#hasWarned = false;
    for (const id of this.#held.keys()) {
      if (this.#bytes <= HELD_BYTES_MAX) return;
      this.forget(id);
      if (!this.#hasWarned)
        this.#options.log.warn(
          { task: id, bytesMax: HELD_BYTES_MAX },
          'the fleet is full, and this agent cannot hold more results of steps; some steps will run again',
        );
      this.#hasWarned = true;
    }
  }
}
