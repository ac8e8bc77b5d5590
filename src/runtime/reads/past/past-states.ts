/**
 * Reconstructs the fleet's state at any retained sequence from the nearest earlier snapshot or cached state and the
 * entries since. Recent results are cached, so repeated and nearby queries are cheap. Requests run one at a time.
 */
import type { Entry } from '../../../domain/base/events.ts';
import { emptyState } from '../../../domain/fleet/empty-state.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import type { Queries } from '../queries.ts';
import { pastStateQueries } from '../past-state-queries.ts';
import { newestBase, snapshotsWithin } from './base-states.ts';
import { applyShared, copyOf } from './copies.ts';
import { EntryCache } from './entry-cache.ts';
import type { Milestones } from './milestones.ts';
import {
  segmentsFrom,
  unreadableInPast,
  Shortened,
  unshortened,
  type Ends,
  type PastSource,
  type Sequences,
} from './source.ts';
import type { SegmentReader } from '../../values/segment-reader.ts';
import { taskWeightOf } from '../../../domain/base/cold-tasks.ts';
import { PastRows } from './past-rows.ts';

/** The fleet's state after an entry. */
export interface PastState {
  /** Immutable. */
  readonly state: FleetState;
  readonly queries: Queries;
}

export interface EntryAt {
  readonly entry: Entry;
  readonly sequence: number;
}

export type PastStateOutcome =
  | { readonly kind: 'still'; readonly pastState: PastState }
  /** `oldest` is the first sequence at which the state is available. */
  | { readonly kind: 'purged'; readonly oldest: number }
  | { readonly kind: 'unwritten'; readonly last: number };

const CACHED_STATES_MAX = 8;
/** Maximum tasks across all cached states. The most recently used state is kept regardless. */
const TASKS_MAX = 200_000;
/** Applying this many entries is faster than loading a snapshot. */
const NEAR_ENTRIES = 1_000;

export interface PastStatesOptions {
  readonly source: PastSource;
  readonly fleet: string;
  /** Checkpoints from earlier reads of the ledger. */
  readonly milestones: Milestones;
}

export class PastStates {
  readonly #source: PastSource;
  readonly #fleet: string;
  readonly #segments: SegmentReader;
  readonly #entries: EntryCache;
  readonly #milestones: Milestones;
  /** By sequence, least recently used first. */
  readonly #kept = new Map<number, PastState>();
  #latest: Promise<unknown> = Promise.resolve();

  constructor({ source, fleet, milestones }: PastStatesOptions) {
    this.#source = source;
    this.#fleet = fleet;
    this.#segments = segmentsFrom(source, unreadableInPast);
    this.#milestones = milestones;
    this.#entries = new EntryCache(source);
  }

  /** Resolves when all requests made so far have finished. */
  get settled(): Promise<unknown> {
    return this.#latest;
  }

  /** Throws `LEDGER_BROKEN` for an entry that cannot be applied, and passes on errors of the source. */
  at(sequence: number): Promise<PastStateOutcome> {
    return this.#inTurn(() => this.#find(sequence));
  }

  /** The entries from `from` to `to`, omitting purged ones. */
  entries({ from, to }: Sequences): Promise<readonly EntryAt[]> {
    return this.#inTurn(async () => {
      const ends = await this.#source.ends();
      const found: EntryAt[] = [];
      const range = { from: Math.max(from, ends.first), to: Math.min(to, ends.last) };
      await this.#entries.read(range, (entry, sequence) => {
        found.push({ entry, sequence });
      });
      return found;
    });
  }

  /** Queues `run`, and retries it if the ledger is purged meanwhile. */
  #inTurn<T>(run: () => Promise<T>): Promise<T> {
    const done = this.#latest.then(() => unshortened(run));
    this.#latest = done.catch(() => undefined);
    return done;
  }

  async #find(sequence: number): Promise<PastStateOutcome> {
    const known = this.#kept.get(sequence);
    if (known !== undefined) return { kind: 'still', pastState: this.#keep(known) };
    const ends = await this.#source.ends();
    if (sequence > ends.last) return { kind: 'unwritten', last: ends.last };
    const base = await this.#baseOf(sequence, ends);
    if (typeof base === 'number') return { kind: 'purged', oldest: base };
    const state = copyOf(base);
    await this.#entries.read({ from: state.sequence + 1, to: sequence }, (entry, each) => {
      applyShared(state, entry, each);
      this.#milestones.pass(entry, state);
    });
    return { kind: 'still', pastState: this.#keep(this.#pastStateOf(state)) };
  }

  /** The state to replay from, which must not be mutated. If there is none, returns the oldest sequence that has one. */
  async #baseOf(sequence: number, ends: Ends): Promise<FleetState | number> {
    const kept = this.#nearest(sequence, ends);
    if (kept !== null && sequence - kept.sequence <= NEAR_ENTRIES) return kept;
    const base = await newestBase(this.#source, { ...ends, last: sequence }, { after: kept?.sequence ?? 0 });
    if (base !== null) return this.#keep(this.#pastStateOf(base.state)).state;
    if (kept !== null) return kept;
    if (ends.first <= 1) return emptyState();
    return (await snapshotsWithin(this.#source, ends))[0]?.sequence ?? ends.last;
  }

  /** The nearest earlier cached state from which the ledger can still be replayed. */
  #nearest(sequence: number, { first }: Ends): FleetState | null {
    let nearest: FleetState | null = null;
    const kept = Array.from(this.#kept.values(), ({ state }) => state);
    for (const state of [...kept, ...this.#milestones.states]) {
      const isBefore = state.sequence <= sequence && state.sequence + 1 >= first;
      if (isBefore && state.sequence > (nearest?.sequence ?? 0)) nearest = state;
    }
    return nearest;
  }

  #pastStateOf(state: FleetState): PastState {
    const rows = new PastRows(state, this.#source, () => this.#presentState());
    return { state, queries: pastStateQueries(state, this.#fleet, this.#segments, rows) };
  }

  async #presentState(): Promise<FleetState> {
    const found = await this.at((await this.#source.ends()).last);
    if (found.kind !== 'still') throw new Shortened();
    return found.pastState.state;
  }

  /** Stores the state as the most recently used. */
  #keep(pastState: PastState): PastState {
    const { sequence } = pastState.state;
    this.#kept.delete(sequence);
    this.#kept.set(sequence, pastState);
    let tasks = 0;
    for (const { state } of this.#kept.values()) tasks += taskWeightOf(state);
    for (const [each, { state }] of this.#kept) {
      if (each === sequence || (this.#kept.size <= CACHED_STATES_MAX && tasks <= TASKS_MAX)) break;
      this.#kept.delete(each);
      tasks -= taskWeightOf(state);
    }
    return pastState;
  }
}
