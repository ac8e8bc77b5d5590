/**
 * An electable agent as a reader of the ledger: its replica, the ledger's time, and whether it has caught up. It tells
 * what an entry means for whoever may lead: a term has begun, its leader is at work, or has handed over. What to do
 * about it is not its matter.
 */
import type { Entry, HandoverReason } from '../../domain/model/events.ts';
import type { Incarnation } from '../../domain/model/ids.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { Charts } from '../../domain/model/transitions.ts';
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
  /** Asks the stream's leader for its last sequence, again until it is told. */
  readonly measure: (done: (last: number) => void) => void;
  /** How far the stream is, is known now. */
  readonly onMeasured: () => void;
  /** Once after each beginning. */
  readonly onCaughtUp: () => void;
  /** A term has begun, perhaps some entries ago. */
  readonly onTermStarted: (term: number, isOwn: boolean) => void;
  /** An entry was seen to arrive: the ledger takes what is written. */
  readonly onWritten: () => void;
  /** The leader of the term has appended something. */
  readonly onProgress: () => void;
  /** It was seen to happen: not for what was replayed. */
  readonly onHandover: (reason: HandoverReason) => void;
  readonly onRemoved: () => void;
  readonly onBroken: (error: Error) => void;
}

export class Following {
  readonly replica: Replica;
  readonly ledgerTime: LedgerTime;
  readonly #options: FollowingOptions;
  /** Last sequence when it began: later entries are seen to arrive, the others are replayed. Null: not known yet. */
  #startedBehind: number | null = null;
  #wasCaughtUp = false;

  constructor(options: FollowingOptions) {
    this.#options = options;
    const { ports, settings } = options;
    this.ledgerTime = new LedgerTime(ports.clock);
    this.replica = new Replica({
      ...ports,
      ...options,
      onEntry: (entry, sequence) => {
        this.#entered(entry, sequence);
      },
      onAdopted: () => {
        this.#adopted();
      },
      lossPatienceMs: settings.appendResignReplicatedMs,
      snapshotEntries: settings.snapshotEntries,
    });
  }

  /** It has read everything that was there when it began. */
  get isCaughtUp(): boolean {
    return this.#startedBehind !== null && this.replica.state.sequence >= this.#startedBehind;
  }

  begin(): void {
    this.replica.follow();
    this.beginAgain();
  }

  /** The replica replays from nothing: until it is where the stream is now, it knows no leader. */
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

  /** Says so again while it is so: whoever is told may not have been able to heed it. */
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

  /** The entries between were not seen: whoever leads now was elected in one of them. */
  #adopted(): void {
    const { state } = this.replica;
    this.ledgerTime.hear(state.at, false);
    this.#noteCaughtUp();
    this.noteRemoval();
    this.#options.onTermStarted(state.term, state.leader?.incarnation === this.#options.incarnation);
  }
}
