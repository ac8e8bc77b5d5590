/**
 * Stops a decision that takes an archived record for absent, which means that its request has not declared the address. That is a bug, and
 * going on could repeat an effect. If the decision has emitted nothing, it is refused for the time being, and the record is recalled for its
 * repeat. Otherwise the term ends, which discards the decision's entry (I12).
 */
import { addressOf, type ArchiveAddress, type Lookup } from '../../../domain/archive/addresses.ts';
import type { Refusal } from '../../../domain/base/decision.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { watchingMisses } from '../../../domain/base/missed-lookups.ts';
import { nameKeyOf } from '../../../domain/workflows/names.ts';
import type { RecallingLeader, Recalls } from './recalls.ts';
import { ColdLookup, guardingColdTasks } from '../../../domain/base/cold-tasks.ts';

class UndeclaredLookup extends Error {
  /** Private, so that the log does not show a caller's key. */
  readonly #lookup: Lookup;

  constructor(lookup: Lookup) {
    super('a decision looked up an archived address that it had not declared');
    this.#lookup = lookup;
  }

  get lookup(): Lookup {
    return this.#lookup;
  }
}

function lookupIn(error: unknown): Lookup | null {
  if (error instanceof ColdLookup) return { id: error.id };
  return error instanceof UndeclaredLookup ? error.lookup : null;
}

interface Decision {
  readonly declared: Set<ArchiveAddress>;
  hasEmitted: boolean;
}

export class LookupCheck {
  readonly #leader: RecallingLeader;
  readonly #recalls: Recalls;
  readonly #refuse: (lookups: readonly Lookup[]) => Refusal;
  #current: Decision | null = null;

  constructor(leader: RecallingLeader, recalls: Recalls, refuse: (lookups: readonly Lookup[]) => Refusal) {
    this.#leader = leader;
    this.#recalls = recalls;
    this.#refuse = refuse;
  }

  /** Runs a decision whose sender repeats it after a refusal. None of the `declared` records may be in the archive. */
  ofRequest<T>(declared: readonly Lookup[], decide: () => T): T | Refusal {
    if (this.#leader.state.blocks.size === 0) return decide();
    const decision: Decision = { declared: new Set(declared.map(addressOf)), hasEmitted: false };
    try {
      return this.#watch(decision, decide);
    } catch (error) {
      const lookup = lookupIn(error);
      if (lookup === null || decision.hasEmitted) throw error;
      this.#leader.options.log.error({ err: error }, 'a request broke an invariant, and was refused');
      return this.#refuse([lookup]);
    }
  }

  /** Runs the decision of a timer or follow-up. Whatever those look up stays in memory. */
  ofOwn(decide: () => void): void {
    if (this.#leader.state.blocks.size === 0) decide();
    else this.#watch({ declared: new Set(), hasEmitted: false }, decide);
  }

  /** Adds to what the running decision has declared. */
  declare(lookups: readonly Lookup[]): void {
    for (const lookup of lookups) this.#current?.declared.add(addressOf(lookup));
  }

  /** `DecisionContext.emit`. The lookups of `apply` and of the event's observers are not those of the decision. */
  readonly emit = (event: LedgerEvent): void => {
    const { committer } = this.#leader;
    if (this.#current === null) committer.emit(event);
    else {
      this.#current.hasEmitted = true;
      watchingMisses(null, () => guardingColdTasks(null, () => committer.emit(event)));
    }
  };

  /** Each report is a decision of its own within that of its request. */
  #watch<T>(decision: Decision, decide: () => T): T {
    const outer = this.#current;
    this.#current = decision;
    try {
      return watchingMisses(
        (missed) => this.#check(decision, missed),
        () => guardingColdTasks(this.#leader.state, decide),
      );
    } finally {
      if (outer !== null) outer.hasEmitted ||= decision.hasEmitted;
      this.#current = outer;
    }
  }

  #check({ declared }: Decision, missed: Lookup): void {
    const { state, values } = this.#leader;
    const address = addressOf(missed);
    if (declared.has(address)) return;
    // The report that sent a delayed message has declared its address, and a name with a backlog is neither archived nor cold.
    if ('name' in missed && state.backlogs.has(nameKeyOf(missed.type, missed.name))) return;
    const { kind } = values.archive.reader.lookup(address);
    // An incomplete directory is no evidence of a bug, and ending the term for it would stop every new leader. But it must never
    // give the name of a cold task to another.
    const mayBeCold = kind === 'unknown' && 'name' in missed && state.coldTypes.has(missed.type);
    if (mayBeCold || (kind === 'maybe' && this.#recalls.mayBeArchived(missed)))
      throw new UndeclaredLookup(missed);
  }
}
