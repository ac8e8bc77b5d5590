/**
 * Reads the whole ledger that is kept, once, and sums it up; then only what was written since it was asked last. It begins
 * with the newest snapshot, so that what happened lately is known first, and goes back snapshot by snapshot in the
 * background: until that is done, its past begins where it has come to. Whoever looks at a moment meanwhile goes first.
 */
import { emptyState, type FleetState } from '../../../domain/model/state.ts';
import type { StoredSnapshot } from '../../../ports.ts';
import type { HistoryView } from '../../../wire/history.ts';
import { termViews } from '../views.ts';
import { applyShared } from './copies.ts';
import { entryOf } from './entry-cache.ts';
import { Figures, STEP_MS, type Span } from './figures.ts';
import type { Milestones } from './milestones.ts';
import { Moments } from './moments.ts';
import { piecesOf, snapshotsWithin, stateFrom, type Ends, type PastSource } from './source.ts';

type EntryPlace = NonNullable<HistoryView['oldest']>;

/** What was written before the snapshot that it began with. */
interface Backlog {
  readonly stored: readonly StoredSnapshot[];
  readonly ends: Ends;
  /** An answer need not wait for more. */
  readonly enough: () => void;
}

export interface HistoryQuery {
  /** Ledger time. Default: as far back as the ledger goes. */
  readonly from?: number;
  /** Default: now, as the ledger's last entry says. */
  readonly to?: number;
  readonly steps?: number;
}

export const STEPS = 120;
export const STEPS_MAX = 1_000;
/** Read before the first answer, which takes a moment: most ledgers have no more. */
const EVENTS_AWAITED = 100_000;

export class Chronicle {
  readonly #source: PastSource;
  readonly #milestones: Milestones;
  readonly #looked: () => Promise<unknown>;
  /** That were read since it began anew. */
  #events = 0;
  #figures = new Figures();
  #moments = new Moments();
  /** After the last entry that was read. Null: nothing was read yet, or what followed it was purged. */
  #state: FleetState | null = null;
  /** Everything from here on is summed up. Null: from the first entry on. */
  #begin: EntryPlace | null = null;
  #latest: Promise<unknown> = Promise.resolve();
  /** All of it is read, or all that is there. */
  #backlog: Promise<void> = Promise.resolve();
  /** The same, or as much as an answer waits for. */
  #enough: Promise<void> = Promise.resolve();

  /** `milestones`: left behind for those who look at a moment. `looked`: resolves when nobody waits for one. */
  constructor(
    source: PastSource,
    milestones: Milestones,
    looked: () => Promise<unknown> = () => Promise.resolve(),
  ) {
    this.#source = source;
    this.#milestones = milestones;
    this.#looked = looked;
  }

  async history(query: HistoryQuery): Promise<HistoryView> {
    const ends = await this.#upToDate();
    if ((query.from ?? 0) < (this.#begin?.at ?? 0)) await this.#enough;
    const state = this.#state ?? emptyState();
    const oldest = await this.#oldest(ends);
    const to = query.to ?? state.at + 1;
    const span = spanOf({ from: query.from ?? oldest?.at ?? to, to, steps: query.steps ?? STEPS });
    const end = span.from + span.steps * span.stepMs;
    return {
      from: span.from,
      stepMs: span.stepMs,
      figures: this.#figures.over(span),
      terms: termViews(state.terms).filter(
        ({ startedAt, endedAt }) => startedAt < end && (endedAt ?? Infinity) > span.from,
      ),
      moments: this.#moments.within({ from: span.from, to: end }),
      oldest,
      newest: state.sequence === 0 ? null : { sequence: state.sequence, at: state.at },
    };
  }

  /** Where the last entry up to a time must be: behind the first, up to the second. Waits until it has read so far back. */
  async around(time: number): Promise<{ readonly after: number; readonly upTo: number }> {
    await this.#upToDate();
    if (this.#figures.around(time).after === 0) await this.#backlog;
    return this.#figures.around(time);
  }

  /** One at a time: each entry counts once. */
  #upToDate(): Promise<Ends> {
    const read = this.#latest.then(() => this.#readOn());
    this.#latest = read.catch(() => undefined);
    return read;
  }

  async #readOn(): Promise<Ends> {
    const ends = await this.#source.ends();
    this.#milestones.forgetBefore(ends.first);
    const isAnew = this.#state === null || this.#state.sequence + 1 < ends.first;
    const stored = isAnew ? await this.#startAnew(ends) : [];
    const state = this.#state;
    if (state === null) return ends;
    try {
      await this.#read(state, ends.last, this.#figures, this.#moments);
    } catch (error) {
      // An entry may be applied in part: the next one who asks begins anew.
      this.#state = null;
      throw error;
    }
    const begin = this.#begin;
    if (isAnew && begin !== null) {
      this.#enough = new Promise((enough) => {
        this.#backlog = this.#readBack(begin, { stored, ends, enough });
      });
    }
    return ends;
  }

  /** Answers with the snapshots that it can go back to. */
  async #startAnew(ends: Ends): Promise<readonly StoredSnapshot[]> {
    this.#figures = new Figures();
    this.#moments = new Moments();
    this.#events = 0;
    const stored = await snapshotsWithin(this.#source, ends);
    this.#state = await this.#newestOf(stored, ends);
    this.#begin = this.#state === null ? null : placeOf(this.#state);
    return stored;
  }

  /** The state of the newest snapshot that can be used; null: the ledger cannot be read from anywhere. */
  async #newestOf(stored: readonly StoredSnapshot[], ends: Ends): Promise<FleetState | null> {
    for (const each of stored.toReversed()) {
      const state = await stateFrom(this.#source, each, ends);
      if (state !== null) return state;
    }
    return ends.first <= 1 ? emptyState() : null;
  }

  /** From one snapshot to the next, the newest first. Ends where something is missing: that was purged meanwhile. */
  async #readBack(begin: EntryPlace, { stored, ends, enough }: Backlog): Promise<void> {
    const [figures, moments] = [this.#figures, this.#moments];
    const bases = stored.filter(({ sequence }) => sequence < begin.sequence).toReversed();
    let upTo = begin.sequence;
    try {
      for (const each of [...bases, null]) {
        if (this.#events >= EVENTS_AWAITED) enough();
        const begun = each === null && ends.first <= 1 ? emptyState() : null;
        const state = each === null ? begun : await stateFrom(this.#source, each, ends);
        if (state === null) continue;
        const from = placeOf(state);
        await this.#read(state, upTo, figures, moments);
        if (figures !== this.#figures) break;
        this.#begin = from;
        upTo = from?.sequence ?? 0;
      }
    } catch {
      // The past begins where it has come to.
    }
    enough();
  }

  async #read(state: FleetState, to: number, figures: Figures, moments: Moments): Promise<void> {
    if (state.sequence >= to) return;
    for await (const piece of piecesOf(this.#source, { from: state.sequence + 1, to })) {
      await this.#looked();
      for (const data of piece) {
        const sequence = state.sequence + 1;
        const entry = entryOf(data, sequence);
        applyShared(state, entry, sequence);
        figures.add(entry, state);
        moments.add(entry, state);
        this.#milestones.pass(entry, state);
        this.#events += entry.events.length;
      }
    }
  }

  /** The oldest entry after which the fleet can be shown, of those that are summed up. */
  async #oldest(ends: Ends): Promise<HistoryView['oldest']> {
    if (ends.last === 0) return null;
    const stored = await snapshotsWithin(this.#source, ends);
    const first = ends.first <= 1 ? 1 : (stored[0]?.sequence ?? ends.last);
    if (this.#begin !== null && this.#begin.sequence >= first) return this.#begin;
    return { sequence: first, at: this.#figures.timeOf(first) ?? this.#state?.at ?? 0 };
  }
}

/** Null: before the first entry. */
function placeOf({ sequence, at }: FleetState): EntryPlace | null {
  return sequence === 0 ? null : { sequence, at };
}

/** On the grid of what was summed up: steps of full five seconds, and no more of them than asked for. */
function spanOf({ from, to, steps }: Required<HistoryQuery>): Span {
  const start = Math.floor(from / STEP_MS) * STEP_MS;
  const stepMs = Math.max(1, Math.ceil((to - start) / steps / STEP_MS)) * STEP_MS;
  return { from: start, stepMs, steps: Math.max(1, Math.ceil((to - start) / stepMs)) };
}
