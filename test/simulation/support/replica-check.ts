/**
 * Checks that each process's state matches the ledger. After each entry it compares the touched records. Periodically and at the
 * end it compares everything, which catches changes that no event explains.
 */
import type { LedgerEvent } from '../../../src/domain/base/events.ts';
import { violations, violationsIn } from '../../../src/domain/checks/invariants.ts';
import type { Touched } from '../../../src/domain/base/feature.ts';
import { areAlike } from '../../../src/domain/checks/state-hash.ts';
import type { FleetState } from '../../../src/domain/base/state.ts';
import { touchedBy } from './touched.ts';

/** The number of entries between full comparisons of a copy. */
const WHOLE_EVERY_ENTRIES = 50;

export class ReplicaCheck {
  readonly #ledger: () => FleetState;
  /** The events of each entry, indexed by sequence. */
  readonly #entries: (readonly LedgerEvent[])[] = [[]];
  /** Each copy's sequence at its last check and at its last full comparison. */
  readonly #seen = new WeakMap<object, { readonly sequence: number; readonly wholeAt: number }>();

  constructor(ledger: () => FleetState) {
    this.#ledger = ledger;
  }

  /** Records a new entry, and returns its violations. */
  stored(events: readonly LedgerEvent[]): string[] {
    this.#entries.push(events);
    const state = this.#ledger();
    if (state.sequence % WHOLE_EVERY_ENTRIES === 0) return violations(state, events);
    return violationsIn(state, touchedBy(events, state), events);
  }

  /** Returns this copy's violations. `isAhead` means that it has applied uncommitted events. */
  look(copy: { readonly state: FleetState }, isAhead: boolean): string[] {
    const { state } = copy;
    const { sequence } = state;
    const seen = this.#seen.get(copy);
    if (seen?.sequence === sequence && !isAhead) return [];
    const since = this.#since(seen?.sequence ?? sequence, sequence);
    const isWhole = seen === undefined || sequence - seen.wholeAt >= WHOLE_EVERY_ENTRIES;
    this.#seen.set(copy, { sequence, wholeAt: isWhole ? sequence : seen.wholeAt });
    const ledger = this.#ledger();
    if (isAhead || sequence !== ledger.sequence) {
      return isWhole ? violations(state) : violationsIn(state, touchedBy(since, state), []);
    }
    const isSame = isWhole ? areAlike(state, ledger) : isSameIn(touchedBy(since, ledger), state, ledger);
    return isSame ? [] : ['differs from the ledger'];
  }

  /** Compares the whole state. */
  lookAtWhole({ state }: { readonly state: FleetState }): string[] {
    const ledger = this.#ledger();
    if (state.sequence !== ledger.sequence) return violations(state);
    return areAlike(state, ledger) ? [] : ['differs from the ledger'];
  }

  #since(from: number, to: number): LedgerEvent[] {
    return this.#entries.slice(from + 1, to + 1).flat();
  }
}

function isSameIn({ tasks, members, proposals }: Touched, one: FleetState, other: FleetState): boolean {
  return (
    areAlike(sumsOf(one), sumsOf(other)) &&
    [...tasks].every((id) => areAlike(one.tasks.get(id), other.tasks.get(id))) &&
    [...members].every((id) => areAlike(one.members.get(id), other.members.get(id))) &&
    [...proposals].every((id) => areAlike(one.proposals.get(id), other.proposals.get(id)))
  );
}

/** The state's global fields and record counts. */
function sumsOf(state: FleetState): object {
  const { tasks, members, proposals, requests, keys, ended, decided, ...rest } = state;
  const sizes = [tasks, members, proposals, requests, keys, ended, decided].map(({ size }) => size);
  return { rest, sizes };
}
