/** The holds of one attempt. It does not suspend while any of them is active, has no open work, and has time left. */
import { Deadline } from '../journal/deadline.ts';
import type { Journal } from '../journal/journal.ts';
import type { SuspensionHold } from './contract.ts';

interface Hold {
  readonly msMax: number;
  /** Starts when the hold first keeps the attempt from suspending. */
  readonly limit: Deadline;
  openWork: number;
}

export class SuspensionHolds {
  readonly #journal: Journal;
  readonly #active = new Set<Hold>();

  constructor(journal: Journal) {
    this.#journal = journal;
    journal.work.isExpected = () =>
      [...this.#active].some(({ openWork, limit, msMax }) => openWork === 0 && !limit.hasPassed(msMax));
  }

  add(msMax: number): SuspensionHold {
    const { attempt, scopes } = this.#journal;
    const limit = new Deadline(attempt, 'ledger', () => scopes.handler.schedule());
    const hold: Hold = { msMax, limit, openWork: 0 };
    return {
      setActive: (isActive) => {
        limit.reset();
        if (isActive) this.#active.add(hold);
        else if (this.#active.delete(hold)) scopes.handler.schedule();
      },
      pause: () => {
        hold.openWork += 1;
        limit.reset();
        return () => void (hold.openWork -= 1);
      },
    };
  }

  stopTimers(): void {
    for (const { limit } of this.#active) limit.reset();
  }
}
