/**
 * Follows the ledger for an electable agent: owns its replica and ledger time, and tracks whether it has caught up. Translates
 * entries into election events (term started, leader progress, handover) and leaves the reaction to the caller.
 */
import type { Entry, HandoverReason } from '../../domain/base/events.ts';
import type { Incarnation } from '../../domain/base/ids.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { Charts } from '../../domain/base/transitions.ts';
import type { Ports } from '../../ports.ts';
import { LedgerTime } from './ledger-time.ts';
import type { Log } from '../messaging/log.ts';
import { Replica } from './replica.ts';

export interface FollowingOptions {
  readonly ports: Ports;
  readonly settings: Settings;
  readonly charts: Charts;
  readonly incarnation: Incarnation;
  readonly log: Log;
  /** Asks the stream leader for its last sequence, retrying until it answers. */
  readonly measure: (done: (last: number) => void) => void;
  /** The stream's last sequence is now known. */
  readonly onMeasured: () => void;
  /** Called once after each `begin` or `beginAgain`. */
  readonly onCaughtUp: () => void;
  /** These events have been applied, or none if a snapshot was adopted. Called before the other listeners. */
  readonly onApplied: (events: Entry['events']) => void;
  /** A term has started, possibly several entries ago. */
  readonly onTermStarted: (term: number, isOwn: boolean) => void;
  /** A live entry arrived, which shows that the ledger accepts writes. */
  readonly onWritten: () => void;
  /** The current leader has appended an entry. */
  readonly onProgress: () => void;
  /** Called only for a live handover, not a replayed one. */
  readonly onHandover: (reason: HandoverReason) => void;
  readonly onRemoved: () => void;
  /** Several more megabytes of entries were read or written. */
  readonly onGrown: () => void;
  readonly onBroken: (error: Error) => void;
}

export class Following {
  readonly replica: Replica;
  readonly ledgerTime: LedgerTime;
  readonly #options: FollowingOptions;
  /** The stream's last sequence when following began, or null until known. Later entries are live, the rest are replayed. */
  #startedBehind: number | null = null;
  #wasCaughtUp = false;

  constructor(options: FollowingOptions) {
    this.#options = options;
    const { ports, settings } = options;
    this.ledgerTime = new LedgerTime(ports.clock);
    this.replica = new Replica({
      ...ports,
      ...options,
      onEntry: (entry, sequence) => this.#entered(entry, sequence),
      onAdopted: () => this.#adopted(),
      mayLag: true,
      lossPatienceMs: settings.appendResignReplicatedMs,
      snapshotEntries: settings.snapshotEntries,
    });
  }

  /** Whether all entries that existed when following began have been applied. */
  get isCaughtUp(): boolean {
    return this.#startedBehind !== null && this.replica.state.sequence >= this.#startedBehind;
  }

  begin(): void {
    this.replica.follow();
    this.beginAgain();
  }

  /** Call when the replica replays from the start. The leader is unknown until it has caught up. */
  beginAgain(): void {
    const { measure, onMeasured } = this.#options;
    this.#startedBehind = null;
    this.#wasCaughtUp = false;
    measure((last) => {
      this.#startedBehind = last;
      this.#noteCaughtUp();
      onMeasured();
    });
  }

  /** Calls `onRemoved` every time, because the receiver may not have been able to act on it earlier. */
  noteRemoval(): void {
    const { incarnation, onRemoved } = this.#options;
    if (this.replica.state.removed.has(incarnation)) onRemoved();
  }

  #noteCaughtUp(): void {
    if (this.#wasCaughtUp || !this.isCaughtUp) return;
    this.#wasCaughtUp = true;
    this.#options.onCaughtUp();
  }

  #entered(entry: Entry, sequence: number): void {
    const { incarnation, onWritten, onTermStarted, onProgress, onHandover } = this.#options;
    this.#options.onApplied(entry.events);
    this.#noteCaughtUp();
    this.noteRemoval();
    const isLive = this.#startedBehind !== null && sequence > this.#startedBehind;
    this.ledgerTime.hear(entry.at, isLive);
    if (isLive) onWritten();
    if (entry.events[0]?.type === 'term.started') {
      onTermStarted(entry.term, entry.incarnation === incarnation);
      return;
    }
    onProgress();
    const last = entry.events.at(-1);
    if (last?.type === 'term.handedOver' && isLive) onHandover(last.reason);
  }

  /** A snapshot skipped entries, which may include the current leader's term-start. */
  #adopted(): void {
    const { state } = this.replica;
    this.#options.onApplied([]);
    this.ledgerTime.hear(state.at, false);
    this.#noteCaughtUp();
    this.noteRemoval();
    this.#options.onTermStarted(state.term, state.leader?.incarnation === this.#options.incarnation);
  }
}
