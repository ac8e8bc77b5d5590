/** Lets the sample agents of `conclave up` give way to other agents. It costs nothing in a fleet without them. */
import type { DecisionContext } from '../../../domain/base/decision.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { decideCededWork, isSample } from '../../../domain/members/sample-agents.ts';

interface SampleLeader {
  context(): DecisionContext;
  whileLeading(what: string, run: () => void): void;
}

export class SampleWatch {
  readonly #leader: SampleLeader;
  #hasSamples: boolean;
  #isDue = true;

  constructor(leader: SampleLeader, { members }: FleetState) {
    this.#leader = leader;
    this.#hasSamples = [...members.values()].some(({ profile }) => isSample(profile));
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'member.joined') this.#hasSamples ||= isSample(event.profile);
    if (event.type === 'member.joined' || event.type === 'member.updated') this.#isDue = true;
  }

  /** Call when an agent has announced its features. A proposal may be the next message. */
  announced(): void {
    this.#isDue = true;
    this.review();
  }

  /** Call before placement. */
  review(): void {
    if (!this.#hasSamples || !this.#isDue) return;
    this.#leader.whileLeading('ceding work', () => decideCededWork(this.#leader.context()));
    this.#isDue = false;
  }
}
