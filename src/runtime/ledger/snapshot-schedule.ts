/**
 * Decides when a process should take a snapshot. Duplicate snapshots are harmless, so turns need no agreement: each process waits
 * a little longer than those with lower ids, and the leader waits longest.
 *
 * A snapshot writes the whole state, so a large state is saved less often, and those ahead get time to finish saving it.
 */
import type { AgentId } from '../../domain/base/ids.ts';
import { snapshotIntervalBytes, snapshotStretch } from '../../domain/capacity/ledger-size.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { Clock, Ledger } from '../../ports.ts';
import type { Roster } from '../heartbeats/roster.ts';
import type { Replica } from './replica.ts';

export interface SnapshotScheduleOptions {
  readonly clock: Clock;
  readonly ledger: Ledger;
  readonly settings: Pick<Settings, 'snapshotBytes' | 'snapshotEntries'>;
  readonly replica: Pick<Replica, 'state' | 'lastHash' | 'committedSequence' | 'bytes'>;
  readonly roster: Pick<Roster, 'candidates'>;
  readonly id: AgentId;
  readonly isLeader: () => boolean;
}

/** The last entry that a snapshot covers, and the replica's counters when it was taken or noticed. */
export interface SnapshotMark {
  readonly sequence: number;
  readonly bytes: number;
  readonly completed: number;
}

/** A snapshot is also due after this many completed tasks per `snapshotEntries`: similar tasks take few bytes, but time to replay. */
const SNAPSHOT_TASKS_PER_ENTRY = 30;
/** Each process's threshold exceeds that of the one before it by this fraction of the snapshot interval. */
const TURN_SHARE = 0.25;
/** Time allowed to each process ahead for saving a large state, for each unit of stretch above 1. */
const SAVE_MS = 3_000;
/** The same for a round of erasure, which is due for all processes at once. */
const ERASING_MS = 15_000;

export class SnapshotSchedule {
  readonly #options: SnapshotScheduleOptions;
  #newest: SnapshotMark = { sequence: 0, bytes: 0, completed: 0 };
  /** Monotonic time since which this process's threshold has been exceeded. */
  #exceededAt: number | null = null;

  constructor(options: SnapshotScheduleOptions) {
    this.#options = options;
  }

  /** The last entry that the newest known snapshot covers. */
  get sequence(): number {
    return this.#newest.sequence;
  }

  markAt(sequence: number): SnapshotMark {
    const { bytes, state } = this.#options.replica;
    return { sequence, bytes, completed: state.counts.outcomes.completed };
  }

  /** Records that this snapshot exists. */
  note(mark: SnapshotMark): void {
    this.#newest = mark;
    this.#exceededAt = null;
  }

  isDue(): boolean {
    const { clock, replica } = this.#options;
    const turn = this.#turn();
    const isErasing = (replica.state.erasure?.sequence ?? 0) > this.#newest.sequence;
    if (!isErasing && this.#intervalsPassed() < 1 + TURN_SHARE * turn) return false;
    this.#exceededAt ??= clock.now();
    const waitMs = SAVE_MS * (snapshotStretch(replica.state.bytes.kept) - 1) + (isErasing ? ERASING_MS : 0);
    return clock.now() - this.#exceededAt >= turn * waitMs;
  }

  /** Since the newest snapshot, by whichever measure has advanced furthest. */
  #intervalsPassed(): number {
    const { ledger, replica, settings } = this.#options;
    const { kept } = replica.state.bytes;
    const now = this.markAt(replica.committedSequence);
    const entries = settings.snapshotEntries * snapshotStretch(kept);
    return Math.max(
      (now.sequence - this.#newest.sequence) / entries,
      (now.completed - this.#newest.completed) / (SNAPSHOT_TASKS_PER_ENTRY * entries),
      (now.bytes - this.#newest.bytes) / snapshotIntervalBytes(settings, ledger.broker?.bytesMax, kept),
    );
  }

  /** Number of processes whose turn comes before this one's. */
  #turn(): number {
    const { roster, id, isLeader, replica } = this.#options;
    const leader = replica.state.leader?.id;
    const others = roster.candidates().filter((each) => each.id !== id && each.id !== leader);
    return isLeader() ? others.length : others.filter((each) => each.id < id).length;
  }
}
