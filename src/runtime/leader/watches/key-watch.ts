/** Makes the leader's first encryption key the one that stores, once all live members put it first. */
import type { DecisionContext } from '../../../domain/base/decision.ts';
import { decideStoringKey } from '../../../domain/encryption/encryption-feature.ts';
import { ownKeyOf } from '../../messaging/sealing.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { LeaderOptions } from '../options.ts';

interface SealingLeader {
  readonly options: Pick<LeaderOptions, 'clock' | 'settings' | 'bus' | 'roster'>;
  context(): DecisionContext;
  whileLeading(what: string, run: () => void): void;
}

export class KeyWatch {
  readonly #leader: SealingLeader;
  readonly #timer: Timeout;

  constructor(leader: SealingLeader) {
    this.#leader = leader;
    this.#timer = new Timeout(leader.options.clock);
  }

  start(): void {
    const leader = this.#leader;
    const { bus, settings, roster } = leader.options;
    if (bus.sealing === undefined) return;
    leader.whileLeading('changing the key', () => {
      const [context, ownKey] = [leader.context(), ownKeyOf(bus)];
      decideStoringKey(context, ownKey, (member) => roster.keyIdsOf(member));
      if (context.state.storingKey !== ownKey)
        this.#timer.set(settings.heartbeatIntervalMs, () => this.start());
    });
  }

  close(): void {
    this.#timer.clear();
  }
}
