/**
 * Agents that joined before the format was raised announce their types only afterwards. Until they have, the fleet may know less than
 * they declare, so the leader places nothing and trusts no stored defaults. That takes a round trip, and an agent that is cut off holds
 * the fleet for a bounded time.
 */
import { isPresent, type FleetState, type Member } from '../../../domain/base/state.ts';
import { announcedFeatures } from '../../heartbeats/announcements.ts';
import type { LeaderOptions } from '../options.ts';

/** The heartbeat intervals for which it waits. The directives that ask for the announcements are repeated in each. */
const WAIT_INTERVALS = 3;

export class TypeWatch {
  readonly state: FleetState;
  readonly #options: LeaderOptions;
  #awaited: readonly Member[] = [];
  /** Ledger time. */
  until = 0;
  /** Undefined once no agent is awaited, so that a submit then pays nothing for it. */
  awaitsTypes: (() => boolean) | undefined;

  constructor(options: LeaderOptions) {
    this.#options = options;
    this.state = options.replica.state;
    this.begin();
  }

  /** Call when the format has been raised. */
  begin(): void {
    const { roster, settings, ledgerNow } = this.#options;
    const featuresOf = announcedFeatures(roster);
    this.#awaited = [...this.state.members.values()].filter(
      (member) => this.#isAwaited(member) && featuresOf(member)?.includes('types') === true,
    );
    this.until = ledgerNow() + WAIT_INTERVALS * settings.heartbeatIntervalMs;
    this.awaitsTypes = this.#review;
  }

  readonly #review = (): boolean => {
    const isDue = this.#options.ledgerNow() >= this.until;
    this.#awaited = isDue ? [] : this.#awaited.filter((each) => this.#isAwaited(each));
    if (this.#awaited.length === 0) this.awaitsTypes = undefined;
    return this.#awaited.length > 0;
  };

  #isAwaited(member: Member): boolean {
    return (
      member.profile.types === undefined && isPresent(member) && this.state.members.get(member.id) === member
    );
  }
}
