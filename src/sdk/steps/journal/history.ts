/**
 * The recorded operations of one scope. Each is an interval on the line of delivered outcomes: it began after the outcome `after`, and was itself
 * the outcome `order`. Two operations ran side by side if their intervals overlap, and only then does their order bind a replay.
 */
import { hasEffect, isRunningTry, isWait, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { patternOf } from '../../../domain/workflows/step-names.ts';
import type { NamedOperation } from '../../../runtime/agent/attempts/divergence.ts';
import type { Value } from './operation.ts';
import type { StepRecords } from './records.ts';
import { stepDigestOf, stepDigestsIn } from './step-digests.ts';

export interface Interval {
  readonly after: number;
  /** Infinite while it is open. */
  readonly order: number;
}

export interface RecordedWork extends Interval {
  readonly name: string;
  readonly saved: SavedValue;
  readonly isUnprompted: boolean;
  /** `unclaimed`: the handler has not begun it in this replay. `claimed`: it has, and waits for the recorded outcome. */
  state: 'unclaimed' | 'claimed' | 'done';
  /** The last outcome before its beginning. That has led to it, unless it `isUnprompted`. */
  cause: RecordedWork | undefined;
  /** The entries that it has led to. */
  readonly followers: RecordedWork[];
}

/** Later than every other value of format 3, in which a sleep never ended beside a running step. */
const EARLIER_SLEEP_ORDER = -0.5;

export class History {
  /** The number of unclaimed entries. */
  unclaimed = 0;
  /** The unclaimed entries that have no outcome. */
  readonly unclaimedOpen = new Set<RecordedWork>();
  readonly hasOpenWaits: boolean = false;
  /** A wait has no journal entry, so format 3 has written it. That format has no record of a step that threw. */
  readonly mayLackFailures: boolean = false;
  /** Steps that were running when another record was written, by name and by digest, with the lowest order of such a record. */
  readonly #begun = { names: new Map<string, number>(), digests: new Map<string, number>() };
  readonly #byName = new Map<string, RecordedWork>();
  /** Steps that have a record of their tries, but no outcome. They bind no order, and so are not among the entries. */
  readonly #unfinished = new Map<string, RecordedWork>();
  /** Sorted by order. Those that are done are removed from the back. */
  readonly #ends: RecordedWork[] = [];
  /** Sorted by `after`, latest first. They move to `#overdue` as the replay proceeds, so that it never scans the whole history. */
  readonly #upcoming: RecordedWork[];
  readonly #overdue = new Set<RecordedWork>();
  /** The entries whose cause a repair has forgotten. */
  readonly #orphans = new Set<RecordedWork>();
  #entries: readonly RecordedWork[] | undefined;

  constructor(records: StepRecords, names: ReadonlySet<string>) {
    let position = -names.size - 1;
    for (const name of names) {
      const entry = entryOf(records, name, (position += 1));
      if (entry === null) continue;
      const { kind, journal } = entry.saved;
      if (kind === recordKinds.try && !entry.isUnprompted) {
        this.#unfinished.set(name, entry);
        continue;
      }
      this.#byName.set(name, entry);
      this.mayLackFailures ||= journal === undefined && isWait(kind);
      // A step that ran only beside added work may itself be added.
      if (journal?.beside !== undefined && records.supplemented(name).isAdded !== true) {
        keepLowest(this.#begun.names, journal.beside, entry.order);
        for (const digest of stepDigestsIn(journal.alsoBeside ?? ''))
          keepLowest(this.#begun.digests, digest, entry.order);
      }
      if (entry.state === 'done') continue;
      this.unclaimed += 1;
      if (entry.order === Infinity) this.unclaimedOpen.add(entry);
      else this.#ends.push(entry);
      this.hasOpenWaits ||= entry.order === Infinity && isWait(kind);
    }
    this.#ends.sort((a, b) => a.order - b.order);
    this.#upcoming = [...this.#byName.values()].sort((a, b) => b.after - a.after);
    const byOrder = new Map(this.#ends.map((end) => [end.order, end]));
    // The plain steps at the start of a task have had the first orders, but have no journal entry that says so.
    const plainSteps = this.#ends.filter(({ order }) => order < 0).length;
    for (const entry of [...this.#upcoming, ...this.#unfinished.values()]) {
      if (entry.after <= 0 || records.supplemented(entry.name).isAdded === true) continue;
      entry.cause = byOrder.get(entry.after);
      if (entry.cause === undefined && entry.after > plainSteps) this.#orphans.add(entry);
      if (!entry.isUnprompted && !this.#unfinished.has(entry.name)) entry.cause?.followers.push(entry);
    }
  }

  /** The order of the first outcome during which this step is known to have run. If such a step has no outcome, its attempt was cut off. */
  begunBy(step: string): number | undefined {
    const { names, digests } = this.#begun;
    const named = names.get(step);
    const listed = digests.size === 0 ? undefined : digests.get(stepDigestOf(step));
    return listed === undefined ? named : Math.min(listed, named ?? listed);
  }

  /** Whether the outcome that has led to it has no record, as after `retry --only`. */
  isOrphan(entry: RecordedWork): boolean {
    return this.#orphans.has(entry);
  }

  /** Whether a step that was cut off, and so has no entry, is not among these. */
  hasOtherInterruptedStep(steps: ReadonlySet<string>): boolean {
    const { names, digests } = this.#begun;
    if ([...names.keys()].some((name) => !this.#byName.has(name) && !steps.has(name))) return true;
    if (digests.size === 0) return false;
    const known = new Set([...this.#byName.keys(), ...steps].map(stepDigestOf));
    return [...digests.keys()].some((digest) => !known.has(digest));
  }

  /** The entries that were not given up, in the order of their beginnings. */
  get entries(): readonly RecordedWork[] {
    this.#entries ??= [...this.#byName.values()]
      .filter(({ order, saved }) => order < Infinity || saved.journal?.mark === undefined)
      .sort((a, b) => a.after - b.after);
    return this.#entries;
  }

  /** The steps without an outcome that were not given up, and that the handler has yet to begin. One of their tries may have had its effect. */
  get unfinishedSteps(): RecordedWork[] {
    return [...this.#unfinished.values(), ...this.unclaimedOpen].filter(
      ({ state, saved }) => state === 'unclaimed' && saved.kind === recordKinds.try,
    );
  }

  /** The highest order that has yet to be delivered, or null. */
  get pendingOrder(): number | null {
    while (this.#ends.at(-1)?.state === 'done') this.#ends.pop();
    return this.#ends.at(-1)?.order ?? null;
  }

  /** Whether a later outcome than this has yet to be delivered. Records without a journal entry have no certain order, so any of them counts. */
  hasEndAfter(order: number): boolean {
    const pending = this.pendingOrder;
    return pending !== null && (order <= 0 || pending > order);
  }

  get(name: string): RecordedWork | undefined {
    return this.#byName.get(name);
  }

  /** Registers that the handler has begun the operation of this record. Returns nothing if the record is not one of this scope. */
  claim(name: string, state: 'claimed' | 'done'): RecordedWork | undefined {
    const unfinished = this.#unfinished.get(name);
    if (unfinished !== undefined) unfinished.state = state;
    const entry = this.#byName.get(name);
    if (entry?.state !== 'unclaimed') return entry?.order === Infinity ? entry : undefined;
    entry.state = state;
    this.unclaimed -= 1;
    this.unclaimedOpen.delete(entry);
    this.#overdue.delete(entry);
    return entry;
  }

  /**
   * Whether all that the outcome `from` has led to must have a record. That is so if the handler is known to have got that outcome, and a later outcome
   * up to the order `to` found no step running. It had got it if other work began after it. The same is true if a wait ended after it,
   * because a wait ends only when all earlier outcomes have been delivered.
   */
  hasRunPast(from: number, to: number): boolean {
    const quiet = this.#ends.findLast(
      ({ order, saved }) => order <= to && saved.journal?.beside === undefined,
    );
    const showsDelivery = ({ after, order, saved }: RecordedWork): boolean =>
      after >= from || (order > from && isWait(saved.kind) && saved.journal?.mark === undefined);
    return (
      quiet !== undefined &&
      this.#ends.findLast((each) => each.order <= quiet.order && showsDelivery(each)) !== undefined
    );
  }

  /** Whether an unclaimed effect, vote or message has ended after this order, and before anything threw `Cancelled`. */
  hasResultBeforeCancellation(after: number): boolean {
    for (const { order, state, saved } of this.#ends) {
      if (saved.journal?.mark === 'cancelled') break;
      const isResult = hasEffect(saved.kind) || saved.kind === 'ask' || saved.journal?.message !== undefined;
      if (state === 'unclaimed' && isResult && (after <= 0 || order > after)) return true;
    }
    return false;
  }

  /**
   * Whether work of this name, apart from its numbers and ids, is recorded for two branches of which neither has led to the other. Then it
   * is what each item of a pool does, and not what only the winner of a race does.
   */
  ranInSeveralBranches(name: string): boolean {
    const pattern = patternOf(name);
    const sorted = [...this.#byName.values()]
      .filter((each) => each.cause !== undefined && patternOf(each.name) === pattern)
      .sort((a, b) => a.after - b.after);
    return sorted.slice(1).some((later, i) => {
      const { after } = sorted[i] as RecordedWork;
      let { cause } = later;
      while (cause !== undefined && cause.order > after) ({ cause } = cause);
      return cause?.order !== after;
    });
  }

  /** The unclaimed entries that ran beside this interval. */
  unclaimedBeside({ after, order }: Interval): RecordedWork[] {
    const found: RecordedWork[] = [];
    if (this.unclaimed === 0) return found;
    while ((this.#upcoming.at(-1)?.after ?? Infinity) < order) {
      const entry = this.#upcoming.pop() as RecordedWork;
      if (entry.state === 'unclaimed' && entry.order > 0) this.#overdue.add(entry);
    }
    for (const entry of this.#overdue) {
      if (entry.after >= order) break;
      if (entry.order > after) found.push(entry);
    }
    return found;
  }
}

function keepLowest(orders: Map<string, number>, key: string, order: number): void {
  orders.set(key, Math.min(order, orders.get(key) ?? order));
}

/** Whether this is a step that was running when its attempt ended. */
export function wasCutOff({ saved }: RecordedWork): boolean {
  return saved.kind === recordKinds.try && isRunningTry(saved.value);
}

export function isClaimed({ state }: RecordedWork): boolean {
  return state !== 'unclaimed';
}

export function stepOf({ name, saved }: RecordedWork): string {
  return saved.kind === recordKinds.failure ? (saved.journal?.of ?? name) : name;
}

/** The record of a step's tries or failure stands for that step. */
export function operationOf(entry: RecordedWork): NamedOperation {
  const { kind = 'step' } = entry.saved;
  return {
    kind: kind === recordKinds.try || kind === recordKinds.failure ? 'step' : kind,
    name: stepOf(entry),
  };
}

/** The record of an open wait that the code no longer begins. */
export function dormantRecordOf({ name, saved: { kind = '', value, journal } }: RecordedWork): Value {
  return { name, kind, value, journal: { after: 0, ...journal, mark: 'dormant' } };
}

/** `position` is negative, and grows in the order of the saves. It is the order of a record without a journal entry. */
function entryOf(records: StepRecords, name: string, position: number): RecordedWork | null {
  const saved = records.get(name);
  if (saved === undefined) return null;
  const { kind, journal } = saved;
  const isUnprompted = records.supplemented(name).isUnprompted === true;
  if (kind === recordKinds.try && records.openUseOf(name, saved) === null) return null;
  const order =
    journal === undefined ? (kind === 'sleep' ? EARLIER_SLEEP_ORDER : position) : (journal.order ?? Infinity);
  // Records of format 4 may number their outcomes from 1 again after steps without an entry.
  const after = journal === undefined ? order : journal.after < order ? journal.after : 0;
  const isGivenUp = order === Infinity && journal?.mark !== undefined;
  const state = isGivenUp ? 'done' : 'unclaimed';
  return {
    name,
    saved,
    after,
    order,
    isUnprompted,
    state,
    cause: undefined,
    followers: [],
  };
}
