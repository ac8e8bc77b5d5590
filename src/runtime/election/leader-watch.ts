/**
 * A standby's eye on the leader (DESIGN §6): probes its inbox often and with short patience. "Nobody there" and
 * "not leading" are reported at once; silence only after the timeout. An entry of its term that comes well after
 * the suspicion proves it alive after all.
 */
import type { ElectionCause, HandoverReason } from '../../domain/model/events.ts';
import type { Settings } from '../../domain/settings/settings.ts';
import type { FleetState } from '../../domain/model/state.ts';
import type { TimerHandle } from '../../ports.ts';
import { encode } from '../../wire/codec.ts';
import type { InboxReply } from '../../wire/messages.ts';
import { askInbox, type InboxCaller, type InboxOutcome } from '../messaging/inbox-call.ts';

/** Why nobody leads after a handover, or after a leader who says that it leads no more. */
export function causeOf(handover: HandoverReason | null): ElectionCause {
  return handover === 'trigger' ? 'trigger' : 'handover';
}

export interface LeaderWatchOptions extends InboxCaller {
  readonly settings: Settings;
  readonly state: () => FleetState;
  readonly lastEntryAt: () => number;
  /** False while we lead ourselves, stand by no more, or stand no more. */
  readonly isWatching: () => boolean;
  readonly isSelf: (incarnation: string) => boolean;
  readonly onVacancy: (cause: ElectionCause) => void;
  readonly onAlive: () => void;
  /** The ledger is ahead of us and nothing comes: follow anew. */
  readonly onBehind: () => void;
}

/** Entries that were under way when the leader was found gone prove nothing. */
const AFTERLIFE_MS = 100;
/** A leader is asked so often by each who stands by, within the time that it has for an answer: of one that is gone, the next question tells, unless one waits. */
const ASKED_TIMES = 2.5;
/** The leader is ahead for this many probes and no entry came: the follower is stuck. */
const BEHIND_PROBES = 4;
const REFOLLOW_DOUBLINGS_MAX = 4;

export class LeaderWatch {
  readonly #options: LeaderWatchOptions;
  #timer: TimerHandle | null = null;
  #aliveAt: number;
  #answeredAt = -Infinity;
  #missingSince: number | null = null;
  /** When the current term was heard of. */
  #termAt = -Infinity;
  #lookedAt = 0;
  #isProbing = false;
  #behind = 0;
  /** Times that following was restarted since an entry came, and when last. */
  #refollows = 0;
  #refollowedAt = -Infinity;
  #isClosed = false;
  /** The leader has named it among those who stand by. There are few of them; of others a crowd may be awake. */
  isNamed = false;

  constructor(options: LeaderWatchOptions) {
    this.#options = options;
    this.#aliveAt = options.clock.now();
  }

  start(): void {
    const { clock, settings } = this.#options;
    const now = clock.now();
    // While this process stood still it could not hear the leader.
    if (this.#timer !== null && now - this.#lookedAt > settings.leaderSilenceMs / 2) this.#aliveAt = now;
    if (this.#options.bus.isCongested) this.#aliveAt = now;
    this.#lookedAt = now;
    this.look();
    this.#timer = clock.setTimeout(
      () => {
        this.start();
      },
      settings.probeIntervalMs / (this.isNamed ? ASKED_TIMES : 1),
    );
  }

  /** The leader of the latest term is there, as far as is known. */
  get isLeaderAlive(): boolean {
    const { leader, handover } = this.#options.state();
    if (leader === null || handover !== null || this.#missingSince !== null) return false;
    return this.#silenceMs() < this.#options.settings.leaderSilenceMs;
  }

  /** Monotonic time at which a leader answered last that it leads; -Infinity: none has. */
  get answeredAt(): number {
    return this.#answeredAt;
  }

  /** A new term: its leader gets a full timeout. */
  reset(): void {
    this.#aliveAt = this.#options.clock.now();
    this.#termAt = this.#aliveAt;
    this.#missingSince = null;
    this.#behind = 0;
  }

  /** An entry of the current term came. */
  entered(): void {
    const { clock, onAlive } = this.#options;
    const now = clock.now();
    if (this.#missingSince !== null && now - this.#missingSince < AFTERLIFE_MS) return;
    this.#aliveAt = now;
    this.#missingSince = null;
    onAlive();
  }

  /** A newer term was heard of that the ledger has not shown us yet. */
  expectTerm(): void {
    if (this.#options.isWatching()) this.#foundBehind();
  }

  /** Probes the leader. `isUrgent`: also while another probe waits, which may have gone to a process as it died. */
  look(isUrgent = false): void {
    const { bus, state, isWatching, isSelf, onVacancy, settings } = this.#options;
    // Who is offline hears nothing, and can do nothing about it.
    if (!isWatching() || this.#isClosed || !bus.isOnline) return;
    const { leader, handover, term } = state();
    if (leader === null || handover !== null || isSelf(leader.incarnation)) {
      onVacancy(leader === null ? 'start' : causeOf(handover));
      return;
    }
    if (this.#isProbing && !isUrgent) return;
    this.#isProbing = true;
    const data = encode({ kind: 'probe', term }, 'msgpack');
    const isCurrent = (): boolean => !this.#isClosed && isWatching() && state().term === term;
    const onLateReply = ({ incarnation, isLeading, sequence }: InboxReply): void => {
      if (isCurrent() && isLeading && incarnation === leader.incarnation) this.#alive(sequence);
    };
    askInbox(
      this.#options,
      { id: leader.id, data, timeoutMs: settings.probeIntervalMs, onLateReply },
      (outcome) => {
        this.#isProbing = false;
        if (isCurrent()) this.#probed(outcome, leader.incarnation);
      },
    );
  }

  /** Looks no more until `start`. */
  pause(): void {
    if (this.#timer !== null) this.#options.clock.clearTimeout(this.#timer);
    this.#timer = null;
  }

  close(): void {
    this.#isClosed = true;
    this.pause();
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
    // Following anew would send again what is still on its way over a slow link, so each time it waits longer.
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
