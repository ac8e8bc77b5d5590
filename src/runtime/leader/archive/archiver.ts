/**
 * Moves records into the archive, one batch at a time: it writes their rows first, and then records those that are still current. While
 * the value stream does not answer, the records stay in memory. Only a fleet that cannot get a stream, or whose stream has no space, drops
 * them as a fleet without an archive does.
 */
import { Abandoned, answerTo, type Coroutine } from '../../../coroutine.ts';
import { isEager, mayArchive } from '../../../domain/archive/mode.ts';
import type { ArchiveCapacity } from '../../../domain/base/decision.ts';
import type { Problem } from '../../../domain/base/errors.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import {
  decideArchivedDrop,
  hasTooManyArchived,
  type Excess,
} from '../../../domain/retention/archive-limits.ts';
import { BLOCKED_PAUSE_MS } from '../../../domain/settings/retention.ts';
import type { BackgroundLoop } from '../values/background-loop.ts';
import { groupsOf, recordBlock } from './block-events.ts';
import type { RowSource } from './row-source.ts';
import { RunSource, type ArchivingLeader } from './run-source.ts';
import { KeyAgeing } from './key-ageing.ts';
import { KeySource } from './key-source.ts';
import { NameKeeper } from './name-keeper.ts';

/** Records can become due without a commit, so a fleet that archives looks this often. */
const LOOK_MS = 1_000;
/** A fleet that has never had a stream counts as one without it after this many requests in a row have gone unanswered. */
const OPENINGS_MAX = 6;

const nothing: Excess = { tasks: 0, bytes: 0 };

export class Archiver implements ArchiveCapacity {
  readonly names: NameKeeper;
  readonly #leader: ArchivingLeader;
  readonly #onUnusable: () => void;
  readonly #runs: RunSource;
  readonly #sources: readonly RowSource[];
  readonly #keyAgeing: KeyAgeing;
  readonly #loop: BackgroundLoop;
  /** The loop pauses after a lasting failure, and retention meanwhile drops what exceeds memory. */
  #isUnusable = false;
  /** The stream cannot be created. */
  #isRefused = false;
  /** The last batch has failed for a cause that may pass, and its records are still due. */
  #isStalled = false;

  constructor(leader: ArchivingLeader, onUnusable: () => void) {
    this.#leader = leader;
    this.#onUnusable = onUnusable;
    this.#loop = leader.values.keeper.loop({
      name: 'archiving',
      pass: () => this.#pass(),
      onPassed: (hasFreed) => this.#passed(hasFreed),
      onFailed: (backoffMs) => this.#failed(backoffMs),
    });
    this.#runs = new RunSource(leader);
    this.#sources = [this.#runs, new KeySource(leader)];
    this.#keyAgeing = new KeyAgeing(leader);
    this.names = new NameKeeper(leader, onUnusable);
  }

  /** Whether what exceeds memory is archived, now or once the stream answers again. */
  get isUsable(): boolean {
    return !this.#isUnusable && mayArchive(this.#leader.options.settings);
  }

  get leaving(): Excess {
    return this.#isStalled ? nothing : this.#runs.leaving;
  }

  droppableRuns(): Iterable<TaskId> | null {
    return this.#runs.droppable(this.leaving);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    for (const source of this.#sources) source.observe(event);
    this.names.observe(event);
  }

  /** Call when a request lacks space for this many tasks. */
  wantCapacity(tasks: number): void {
    this.#runs.wantCapacity(tasks);
    this.schedule();
  }

  /** Call when the term begins, and after each commit. */
  schedule(): void {
    const leader = this.#leader;
    const { state, options } = leader;
    if (leader.phase === 'over') return;
    if (hasTooManyArchived(state, options.settings, this.names) && !leader.requestQueue.isSettling)
      leader.whileLeading('retention', () => decideArchivedDrop(leader.context()));
    this.#keyAgeing.schedule();
    if (!this.#loop.isFree || !this.isUsable) return;
    if (this.#sources.some((source) => source.isDue())) {
      this.#loop.runSoon();
      return;
    }
    this.#isStalled = false;
    if ((state.blocks.size > 0 || isEager(options.settings)) && this.#loop.isIdle) this.#lookLater();
  }

  #lookLater(): void {
    this.#loop.schedule(LOOK_MS, () => this.schedule());
  }

  #passed(hasFreed: boolean): void {
    this.#isStalled = false;
    if (hasFreed) this.schedule();
    else this.#loop.pause(BLOCKED_PAUSE_MS, () => this.#lookLater());
  }

  #failed(backoffMs: number): void {
    const { state, phase, values } = this.#leader;
    if (phase === 'over') return;
    const hasStream = state.valueStream !== null;
    const isLasting = hasStream
      ? values.archive.isFull
      : this.#isRefused || this.#loop.failures >= OPENINGS_MAX;
    this.#isStalled = !isLasting;
    this.#isUnusable = isLasting;
    this.#loop.pause(backoffMs, () => {
      this.#isUnusable = false;
      this.schedule();
    });
    if (isLasting) this.#onUnusable();
  }

  /** Returns whether any record has left memory. */
  *#pass(): Coroutine<boolean> {
    const { keeper, archive } = this.#leader.values;
    if (this.#leader.phase !== 'leading') throw new Abandoned();
    let hasFreed = false;
    for (const source of this.#sources) {
      const taken = source.isDue() ? yield* source.take() : [];
      const leaving = taken.filter(({ row }) => !this.#leader.gate.isWanted(row));
      if (leaving.length === 0) continue;
      const refusal = yield* answerTo<Problem | null>((done) => keeper.open(done));
      this.#isRefused = refusal?.code === 'TOO_LARGE';
      if (refusal !== null) throw new Abandoned(refusal.message);
      yield* archive.write(groupsOf(leaving, keeper.eventBytes), (_, blocks) => {
        for (const block of blocks) hasFreed = recordBlock(this.#leader, block) || hasFreed;
      });
    }
    return (yield* this.#runs.dropUnfit()) || hasFreed;
  }
}
