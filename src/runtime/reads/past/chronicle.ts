/**
 * Summarises the retained ledger: reads it once, and afterwards only the entries added since the last request. It starts at the
 * newest snapshot, so that recent history is available first, and works backwards snapshot by snapshot in the background. Until
 * that is done, history begins at the point reached. Queries for a historical state take priority.
 */
import { emptyState } from '../../../domain/fleet/empty-state.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { EventHistoryView, HistoryView } from '../../../wire/views/history.ts';
import { termViews } from '../views/views.ts';
import { newestBase, snapshotsWithin, usableSnapshots } from './base-states.ts';
import { applyShared } from './copies.ts';
import type { DeploymentHistory } from './deployments.ts';
import { downtimeOf } from './downtime.ts';
import { entryOf } from './entry-cache.ts';
import { Figures, STEP_MS, type Span } from './figures.ts';
import { keptMoments } from './kept-moments.ts';
import type { Milestones } from './milestones.ts';
import { Moments, type Moment } from './moments.ts';
import { tasksBefore } from './removals.ts';
import { pageOfMoments, summaryOfMoments, type EventHistoryQuery } from './select-moments.ts';
import { piecesOf, unshortened, type Ends, type PastSource } from './source.ts';

type EntryPlace = NonNullable<HistoryView['oldest']>;

export interface HistoryQuery {
  /** Ledger time. Default: as far back as the ledger goes. */
  readonly from?: number;
  /** Default: now, as the ledger's last entry says. */
  readonly to?: number;
  readonly steps?: number;
  /** Adds the figures of this task type. */
  readonly type?: string;
}

export const STEPS = 120;
export const STEPS_MAX = 1_000;
/** Events to read before the first reply. This is quick, and covers most ledgers completely. */
const EVENTS_AWAITED = 100_000;

export class Chronicle {
  readonly #source: PastSource;
  readonly #milestones: Milestones;
  readonly #looked: () => Promise<unknown>;
  /** Events read since the last restart. */
  #events = 0;
  #figures = new Figures();
  #moments = new Moments();
  /** The state after the last entry read. Null if nothing has been read, or the entries after it were purged. */
  #state: FleetState | null = null;
  /** Where the summary begins, or null if it begins at the first entry. */
  #begin: EntryPlace | null = null;
  #latest: Promise<unknown> = Promise.resolve();
  /** Resolves when the background read has ended. */
  #backlog: Promise<void> = Promise.resolve();
  /** Resolves when the background read has ended or has covered `EVENTS_AWAITED`. */
  #enough: Promise<void> = Promise.resolve();

  /** Saves states in `milestones` for historical queries. `looked` resolves when no such query is waiting. */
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
      ...(query.type !== undefined && this.#ofType(query.type, span, state)),
      terms: termViews(state.terms).filter(
        ({ startedAt, endedAt }) => startedAt < end && (endedAt ?? Infinity) > span.from,
      ),
      moments: summaryOfMoments(this.#allMoments(state), { from: span.from, to: end }),
      downtime: downtimeOf(state, { since: span.from, until: end }),
      oldest,
      newest: state.sequence === 0 ? null : { sequence: state.sequence, at: state.at },
    };
  }

  #ofType(type: string, span: Span, state: FleetState): Pick<HistoryView, 'ofType'> {
    const figures = this.#figures.byType.over(type, span, state);
    const deployments = this.#moments.deployments
      .all()
      .filter(
        (each) =>
          each.type === type && each.at >= span.from && each.at < span.from + span.steps * span.stepMs,
      )
      .map(({ version, previousVersion, at }) => ({ version, previousVersion, at }));
    return figures === null ? {} : { ofType: { ...figures, deployments } };
  }

  /** Searches what has been read so far. With `isExhaustive`, first waits until that is the whole retained ledger. */
  async events(query: EventHistoryQuery, { isExhaustive = false } = {}): Promise<EventHistoryView> {
    await this.#upToDate();
    if (isExhaustive) await this.#backlog;
    else if ((query.since ?? 0) < (this.#begin?.at ?? 0)) await this.#enough;
    const state = this.#state ?? emptyState();
    return {
      ...pageOfMoments(this.#allMoments(state), query),
      completeSince: this.#begin?.at ?? null,
      downtime: downtimeOf(state, query),
    };
  }

  /** Waits until the whole retained ledger has been read. */
  async deployments(): Promise<DeploymentHistory> {
    await this.#upToDate();
    await this.#backlog;
    const deployments = this.#moments.deployments.all().map(({ index: _, ...each }) => each);
    return { deployments, completeSince: this.#begin?.at ?? null };
  }

  /** Before the summary begins, the state supplies the landmarks. */
  #allMoments(state: FleetState): Moment[] {
    const begin = this.#begin?.sequence ?? 0;
    return [...keptMoments(state, begin), ...this.#moments.all().filter(({ line }) => line.sequence > begin)];
  }

  /** Bounds the last entry at or before `time` to the sequences (`after`, `upTo`]. Waits until it has read that far back. */
  async around(time: number): Promise<{ readonly after: number; readonly upTo: number }> {
    await this.#upToDate();
    if (this.#figures.around(time).after === 0) await this.#backlog;
    return this.#figures.around(time);
  }

  /** Serialised, so that each entry is counted once. */
  #upToDate(): Promise<Ends> {
    const read = this.#latest.then(() => unshortened(() => this.#readOn()));
    this.#latest = read.catch(() => undefined);
    return read;
  }

  async #readOn(): Promise<Ends> {
    const ends = await this.#source.ends();
    this.#milestones.forgetBefore(ends.first);
    const isRestarted = this.#state === null || this.#state.sequence + 1 < ends.first;
    if (isRestarted) await this.#restart(ends);
    const state = this.#state;
    if (state === null) return ends;
    try {
      await this.#read(state, ends.last, this.#figures, this.#moments);
    } catch (error) {
      // An entry may be partly applied, so the next request starts over.
      this.#state = null;
      throw error;
    }
    this.#moments.forgetBefore(ends.first, state);
    const begin = this.#begin;
    if (isRestarted && begin !== null) {
      this.#enough = new Promise((enough) => {
        this.#backlog = this.#readBack(begin, ends, enough);
      });
    }
    return ends;
  }

  /** Starts over from the newest snapshot. Without one, from the empty state, unless the ledger's start was purged. */
  async #restart(ends: Ends): Promise<void> {
    this.#figures = new Figures();
    this.#moments = new Moments();
    this.#events = 0;
    const base = await newestBase(this.#source, ends);
    this.#state = base?.state ?? (ends.first <= 1 ? emptyState() : null);
    this.#begin = this.#state === null ? null : placeOf(this.#state);
  }

  /**
   * Reads the spans between the snapshots before `begin`, newest first. Calls `enough` once a request can be answered. Stops if
   * entries have been purged meanwhile.
   */
  async #readBack(begin: EntryPlace, ends: Ends, enough: () => void): Promise<void> {
    const [figures, moments] = [this.#figures, this.#moments];
    let upTo = begin.sequence;
    try {
      if (this.#events >= EVENTS_AWAITED) enough();
      for await (const state of this.#basesUpTo({ ...ends, last: begin.sequence - 1 })) {
        const from = placeOf(state);
        await this.#read(state, upTo, figures, moments);
        if (figures !== this.#figures) break;
        this.#begin = from;
        upTo = from?.sequence ?? 0;
        if (this.#events >= EVENTS_AWAITED) enough();
      }
    } catch {
      // History then begins at the point reached.
    }
    enough();
  }

  /** The states from which the ledger can be replayed, newest first. */
  async *#basesUpTo(ends: Ends): AsyncGenerator<FleetState, void> {
    const stored = await snapshotsWithin(this.#source, ends);
    for await (const { state } of usableSnapshots(this.#source, stored.toReversed(), ends.first)) yield state;
    if (ends.first <= 1) yield emptyState();
  }

  async #read(state: FleetState, to: number, figures: Figures, moments: Moments): Promise<void> {
    if (state.sequence >= to) return;
    for await (const piece of piecesOf(this.#source, { from: state.sequence + 1, to })) {
      await this.#looked();
      for (const data of piece) {
        const sequence = state.sequence + 1;
        const entry = entryOf(data, sequence);
        const before = tasksBefore(entry, state);
        applyShared(state, entry, sequence);
        figures.add(entry, state);
        moments.add(entry, before, state);
        this.#milestones.pass(entry, state);
        this.#events += entry.events.length;
      }
    }
  }

  /** The oldest summarised entry at which the fleet's state can be shown. */
  async #oldest(ends: Ends): Promise<HistoryView['oldest']> {
    if (ends.last === 0) return null;
    const stored = await snapshotsWithin(this.#source, ends);
    const first = ends.first <= 1 ? 1 : (stored[0]?.sequence ?? ends.last);
    if (this.#begin !== null && this.#begin.sequence >= first) return this.#begin;
    return { sequence: first, at: this.#figures.timeOf(first) ?? this.#state?.at ?? 0 };
  }
}

/** Null before the first entry. */
function placeOf({ sequence, at }: FleetState): EntryPlace | null {
  return sequence === 0 ? null : { sequence, at };
}

/** Aligns the span to multiples of `STEP_MS`, with no more steps than requested. */
function spanOf({ from, to, steps }: Required<Omit<HistoryQuery, 'type'>>): Span {
  const start = Math.floor(from / STEP_MS) * STEP_MS;
  const stepMs = Math.max(1, Math.ceil((to - start) / steps / STEP_MS)) * STEP_MS;
  return { from: start, stepMs, steps: Math.max(1, Math.ceil((to - start) / stepMs)) };
}
