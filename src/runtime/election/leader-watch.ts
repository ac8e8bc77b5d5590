/**
 * A standby's failure detector for the leader. It probes the leader's inbox frequently, with a short timeout. No-responders and
 * "not leading" are reported at once, silence only after `leaderSilenceMs`. An entry of the leader's term that arrives well after
 * the suspicion clears it.
 */
import type { ElectionCause, HandoverReason } from '../../domain/base/events.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { FleetState } from '../../domain/base/state.ts';
import type { TimerHandle } from '../../ports.ts';
import { encode } from '../../wire/encoding/codec.ts';
import type { InboxReply } from '../../wire/messages/work.ts';
import { askInbox, type InboxCaller, type InboxOutcome } from '../messaging/inbox-call.ts';

/** The election cause after a handover, or after a leader has otherwise stopped leading. */
export function causeOf(handover: HandoverReason | null): ElectionCause {
  return handover === 'trigger' ? 'trigger' : 'handover';
}

export interface LeaderWatchOptions extends InboxCaller {
  readonly settings: Settings;
  readonly state: () => FleetState;
  readonly lastEntryAt: () => number;
  /** False while this process leads, sleeps or has withdrawn. */
  readonly isWatching: () => boolean;
  readonly isSelf: (incarnation: string) => boolean;
  readonly onVacancy: (cause: ElectionCause) => void;
  readonly onAlive: () => void;
  /** The ledger is ahead but no entries arrive, so following should be restarted. */
  readonly onBehind: () => void;
}

/** Grace period after the leader is found dead. Entries that arrive in it may have been in flight, so they are no sign of life. */
const AFTERLIFE_MS = 100;
/** Probes per `probeIntervalMs` from a named standby. The next probe detects a crash, unless one is still pending. */
const ASKED_TIMES = 2.5;
/**
 * Probes per `probeIntervalMs` from the first-ranked standby while entries arrive, because work then waits for a fail-over. It does not
 * wait for a pending probe: one that reached a dying process is never answered.
 */
const BUSY_TIMES = 8;
/** Following is considered stuck after this many probes show the leader ahead with no entry arriving. */
const BEHIND_PROBES = 4;
const REFOLLOW_DOUBLINGS_MAX = 4;

export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  #timer: TimerHandle | null = null;
  #aliveAt: number;
  #answeredAt = -Infinity;
  #missingSince: number | null = null;
  /** When the current term was first seen. */
  #termAt = -Infinity;
  #lookedAt = 0;
  #pendingProbes = 0;
  /** Whether the timer is set for the rate of `BUSY_TIMES`. */
  #isBusy = false;
  #behind = 0;
  /** Restarts of following since the last entry, and the time of the latest. */
  #refollows = 0;
  #refollowedAt = -Infinity;
  #isClosed = false;
  /** Whether the leader has named this process as a standby. Only those few probe at the higher rate; many others may be awake. */
  isNamed = false;
  /** Whether it is also the first in rank. */
  isFirst = false;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
    this.#aliveAt = options.clock.now();
  }

  start(): void {
    const { clock, settings } = this.#options;
    const now = clock.now();
    // This process was stalled and could not have heard the leader, so restart the timeout.
    if (this.#timer !== null && now - this.#lookedAt > settings.leaderSilenceMs / 2) this.#aliveAt = now;
    if (this.#options.bus.isCongested) this.#aliveAt = now;
    this.#lookedAt = now;
    this.look(this.#isBusy);
    this.#arm();
  }

  /** Whether the leader of the latest term is believed to be alive. */
  get isLeaderAlive(): boolean {
    const { leader, handover } = this.#options.state();
    if (leader === null || handover !== null || this.#missingSince !== null) return false;
    return this.#silenceMs() < this.#options.settings.leaderSilenceMs;
  }

  /** Monotonic time of the last probe reply that confirmed a leader, or -Infinity. */
  get answeredAt(): number {
    return this.#answeredAt;
  }

  /** Call on a new term, to give its leader a full timeout. */
  reset(): void {
    this.#aliveAt = this.#options.clock.now();
    this.#termAt = this.#aliveAt;
    this.#missingSince = null;
    this.#behind = 0;
  }

  /** Call when an entry of the current term arrives. */
  entered(): void {
    const { clock, onAlive } = this.#options;
    const now = clock.now();
    if (this.#missingSince !== null && now - this.#missingSince < AFTERLIFE_MS) return;
    this.#aliveAt = now;
    this.#missingSince = null;
    if (this.isFirst && !this.#isBusy && this.#timer !== null) this.#arm();
    onAlive();
  }

  /** Call on hearing of a newer term that the replica has not reached yet. */
  expectTerm(): void {
    if (this.#options.isWatching()) this.#foundBehind();
  }

  /** Probes the leader. `isUrgent` probes even while another probe is pending, which may have reached a dying process. */
  look(isUrgent = false): void {
    const { bus, state, isWatching, isSelf, onVacancy, settings } = this.#options;
    // Probing is pointless while offline.
    if (!isWatching() || this.#isClosed || !bus.isOnline) return;
    const { leader, handover, term } = state();
    if (leader === null || handover !== null || isSelf(leader.incarnation)) {
      onVacancy(leader === null ? 'start' : causeOf(handover));
      return;
    }
    const isBehindAnother = this.#pendingProbes > 0;
    if (isBehindAnother && !isUrgent) return;
    this.#pendingProbes += 1;
    const data = encode({ kind: 'probe', term }, 'msgpack');
    const isCurrent = (): boolean => !this.#isClosed && isWatching() && state().term === term;
    const onLateReply = ({ incarnation, isLeading, sequence }: InboxReply): void => {
      if (isCurrent() && isLeading && incarnation === leader.incarnation) this.#alive(sequence);
    };
    askInbox(
      this.#options,
      {
        id: leader.id,
        data,
        timeoutMs: settings.probeIntervalMs,
        onLateReply,
        isBehindAnother: () => isBehindAnother,
      },
      (outcome) => {
        this.#pendingProbes -= 1;
        if (isCurrent()) this.#probed(outcome, leader.incarnation);
      },
    );
  }

  /** Stops probing until `start`. */
  pause(): void {
    if (this.#timer !== null) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  close(): void {
    this.#isClosed = true;
    this.pause();
  }

  #arm(): void {
    const { clock, settings, lastEntryAt } = this.#options;
    this.#isBusy = this.isFirst && clock.now() - lastEntryAt() < settings.probeIntervalMs;
    const idleTimes = this.isNamed ? ASKED_TIMES : 1;
    this.pause();
    this.#timer = clock.setTimeout(
      () => this.start(),
      settings.probeIntervalMs / (this.#isBusy ? BUSY_TIMES : idleTimes),
    );
  }

  #probed(outcome: InboxOutcome, incarnation: string): void {
    const { settings } = this.#options;
    switch (outcome.kind) {
      case 'noResponders':
        this.#missing('leader.gone');
        break;
      case 'timeout':
        if (this.#silenceMs() >= settings.leaderSilenceMs) this.#missing('leader.silent');
        break;
      case 'offline':
        break;
      case 'reply': {
        const { reply } = outcome;
        if (reply.incarnation !== incarnation) this.#missing('leader.gone');
        else if (!reply.isLeading) this.#missing('leader.resigned');
        else this.#alive(reply.sequence);
      }
    }
  }

  #silenceMs(): number {
    return this.#options.clock.now() - this.#aliveAt;
  }

  #missing(cause: ElectionCause): void {
    const now = this.#options.clock.now();
    // A new leader's subscription may still be on its way to the broker.
    if (now - this.#termAt < AFTERLIFE_MS) return;
    this.#missingSince ??= now;
    this.#options.onVacancy(cause);
  }

  #alive(sequence: number): void {
    const { state, clock, onAlive } = this.#options;
    this.#answeredAt = this.#aliveAt = clock.now();
    this.#missingSince = null;
    onAlive();
    if (sequence <= state().sequence) this.#behind = 0;
    else this.#foundBehind();
  }

  #foundBehind(): void {
    this.#behind += 1;
    if (this.#behind < BEHIND_PROBES) return;
    const { clock, lastEntryAt, settings, onBehind } = this.#options;
    this.#behind = 0;
    // Back off, because restarting resends entries that may still be in transit over a slow link.
    const now = clock.now();
    if (lastEntryAt() >= this.#refollowedAt) this.#refollows = 0;
    const sinceMs = now - Math.max(lastEntryAt(), this.#refollowedAt);
    if (this.#options.bus.isCongested || sinceMs < settings.probeIntervalMs * 2 * 2 ** this.#refollows)
      return;
    this.#refollowedAt = now;
    this.#refollows = Math.min(this.#refollows + 1, REFOLLOW_DOUBLINGS_MAX);
    onBehind();
  }
}
