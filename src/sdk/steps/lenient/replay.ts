/**
 * Decides which end of a scope may be delivered while recorded work remains. `lenient-rule.ts` adds the warnings and refusals.
 *
 * The rule: an outcome is delivered only when the handler has begun all recorded work that ran beside it, and has got the earlier outcomes of that
 * work. Unchanged code always gets there. If changed code does not, the replay stalls, and an outcome must overtake the missing work.
 */
import { isWait, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { Heap } from '../../../lib/heap.ts';
import { AddedWork, holdUntil, type Addition } from './added-work.ts';
import { notBegun } from '../journal/cancellation.ts';
import { ChangedPaths } from './changed-paths.ts';
import { ChangedWinners } from './changed-winners.ts';
import { Doubts } from './divergence.ts';
import { isClaimed, stepOf, type History, type RecordedWork } from '../journal/history.ts';
import { isSameItem } from '../journal/names.ts';
import type { Operation } from '../journal/operation.ts';
import type { StepRecords } from '../journal/records.ts';
import { GRACE_MS, UNPROMPTED_GRACE_MS, type ClaimedEnd, type Stall } from '../journal/replay-rule.ts';
import { isSkipped, markSkipped, mayBeSkipped } from './skipped-work.ts';

/** The saved value that lists the records for which a replay has waited in vain, so that later ones do not wait again. */
export const MISSED_NAME = '(missed by a replay)';

export class Replay {
  readonly history: History;
  readonly divergence = new Doubts();
  readonly paths: ChangedPaths;
  /** The highest order that has been delivered, apart from those of added work. */
  position = 0;
  readonly #isInner: boolean;
  readonly #claims = new Heap<ClaimedEnd>((a, b) => a.entry.order < b.entry.order);
  readonly #added: AddedWork;
  readonly #winners: ChangedWinners;
  readonly #records: StepRecords;
  /** Steps and background waits without a record that an earlier attempt has, or may have, begun beside recorded work. */
  readonly #repeated = new Set<Operation>();
  /** The steps that the handler has begun, and that a record lists as running. */
  readonly #listed = new Set<string>();
  readonly #overtakers = new Set<Operation>();
  /** When the unprompted records began that have been claimed. Others of the same instant have no timer of their own to wait for. */
  readonly #firedAt = new Set<number>();
  readonly #missed: Set<number | string>;
  #hasMissedMore = false;
  #hasMetCutOff = false;
  #hasWarned = false;
  #isReleased = false;
  /** The order of the latest delivery that was not of added work. */
  #lastOrder = 0;
  /** Of the latest delivery: its name, its record if it has one, and whether that was of its outcome. */
  #lastName = '';
  #lastEntry: RecordedWork | undefined;
  #wasReplayed = false;

  constructor(records: StepRecords, history: History, isInner: boolean) {
    this.history = history;
    this.#added = new AddedWork(this.history);
    this.#winners = new ChangedWinners(this.history, this.#added, this.divergence);
    this.paths = new ChangedPaths(this.history, this.#added, this.divergence);
    this.#records = records;
    this.#isInner = isInner;
    this.#missed = new Set(records.get(MISSED_NAME)?.value as readonly (number | string)[] | undefined);
  }

  get hasClaims(): boolean {
    return this.#claims.size > 0;
  }

  /** Whether recorded work lies ahead that the handler has yet to begin. */
  get hasUnclaimedAhead(): boolean {
    const { history } = this;
    const { pendingOrder } = history;
    const hasEnds =
      pendingOrder !== null && pendingOrder > (this.#lastOrder === 0 ? -Infinity : this.#lastOrder);
    return (history.unclaimed > 0 && hasEnds) || history.unclaimedOpen.size > 0;
  }

  /** Whether the handler has yet to reach a result that it had before any `Cancelled`, and that its cleanup may need. */
  get hasResultAhead(): boolean {
    return this.history.hasResultBeforeCancellation(this.#lastOrder);
  }

  /** Whether an earlier attempt got further than the handler has now. */
  isBehind(now: number): boolean {
    const { history } = this;
    // The order of added work says nothing of its place in the code, so the latest other outcome counts.
    if (!this.#wasReplayed && now >= (this.#added.latest?.until ?? Infinity)) return false;
    return history.hasEndAfter(this.#lastOrder) || this.#hasOpenAhead;
  }

  /** The new value for `MISSED_NAME`, or null if the stored one is current. */
  get missed(): readonly (number | string)[] | null {
    return this.#hasMissedMore ? [...this.#missed] : null;
  }

  /** Call when the handler begins an operation that has a record. Returns the claim if that record is an outcome of this scope. */
  beganRecorded(operation: Operation, name: string, isPrompted: boolean): ClaimedEnd | null {
    const isEnd = operation.state === 'replaying';
    const entry = this.history.claim(name, isEnd ? 'claimed' : 'done');
    if (operation.isAdded) this.#added.add(operation, this.position);
    const isListed = this.history.begunBy(operation.name) !== undefined;
    if (isListed) this.#listed.add(operation.name);
    if (!isEnd) this.#hasMetCutOff ||= isListed;
    if (entry === undefined) return null;
    const prompt = !isPrompted ? 'none' : this.#added.latest === undefined ? 'end' : 'added';
    this.divergence.beganRecorded(entry, prompt);
    if (prompt === 'end' && this.#lastEntry !== undefined && !this.#isInner)
      this.#winners.began(entry, this.#lastEntry);
    if (entry.isUnprompted) this.#firedAt.add(operation.startedAt);
    if (!isPrompted) this.#missed.delete(keyOf(entry));
    markSkipped(entry);
    if (!isEnd) return null;
    const claim = { entry, operation, position: this.position, outcome: null };
    this.#claims.push(claim);
    return claim;
  }

  /** Call when the handler begins an operation that has no record. */
  beganNew(operation: Operation): void {
    if (operation.behaviour.isBackground === true) {
      this.#repeated.add(operation);
      return;
    }
    // A smaller pool goes on with its first items before it reaches those that had ended earlier.
    const isPoolWork =
      this.divergence.isUnconfirmed &&
      !this.#added.hasWait &&
      isSameItem(this.#lastName, operation.name) &&
      this.history.ranInSeveralBranches(operation.name);
    const begunBy = this.history.begunBy(operation.name);
    // A step that was already running when the overtaken work ended cannot depend on which came first.
    const isEarlier = begunBy !== undefined && operation.use === 1 && this.divergence.precedesRivals(begunBy);
    if (!isPoolWork && !isEarlier) this.divergence.beganNew();
    if (begunBy !== undefined) this.#listed.add(operation.name);
    if (!this.isBehind(operation.startedAt)) return;
    const isCutOff = begunBy !== undefined;
    if (operation.isUnprompted && !isCutOff && this.#isDelayedByTimer) {
      // Steps take no time in a replay, so plain timers fire in another order. This one has come before ends that it had followed.
      for (const { entry } of this.#claims.values()) this.divergence.expectFollowers(entry, operation.name);
      return;
    }
    if (!isCutOff) this.#doubtShortcut(operation);
    this.#hasMetCutOff ||= isCutOff;
    // Records need not list every running step, so any step that begins after a listed one may have been running too.
    if (this.#hasMetCutOff && operation.kind === 'step') this.#repeated.add(operation);
    else {
      operation.isAdded = true;
      if (!this.#isInner) this.paths.beganAdded(operation, this.#lastEntry);
      // It did not run beside the recorded work, and so must never wait for it.
      operation.after = Math.max(operation.after, this.history.pendingOrder ?? 0);
    }
    if (!isCutOff) this.#added.add(operation, this.position, isPoolWork);
  }

  /** Call when an operation is no longer held. If the replay has reached all recorded work without it, it is simply new. */
  starting(operation: Operation): void {
    if (
      this.hasClaims ||
      this.history.unclaimed > 0 ||
      this.#added.latest !== undefined ||
      operation.saved !== undefined
    )
      return;
    operation.isAdded = false;
    this.#added.remove(operation);
  }

  /** The recorded outcome to deliver next, or null if there is none or all are held back. */
  next(): ClaimedEnd | null {
    const first = this.#claims.peek();
    if (first === undefined || this.#isFree(first)) return first ?? null;
    // Work that an earlier deployment added comes later in the history, and may lead to what is missing. Old records do not mark it, so
    // any later work is tried that began in the place of an earlier outcome. `take` has the handler's reaction checked then.
    const claims = [...this.#claims.values()];
    const missing = this.#missingFor(first.operation, first.entry.order);
    const gaps = new Set(missing.filter(({ order }) => order < first.entry.order).map(({ after }) => after));
    const mayGoFirst = ({ entry: { after, order }, operation, position }: ClaimedEnd): boolean =>
      (operation.isAdded ? this.#goesFirst(operation) : gaps.has(position) && !operation.isUnprompted) &&
      after >= first.entry.order &&
      !claims.some(({ entry }) => after < entry.order && entry.order < order);
    return (
      claims.find(
        (each) => this.#overtakers.has(each.operation) || (mayGoFirst(each) && this.#isFree(each)),
      ) ?? null
    );
  }

  /** Call before delivering the claim that `next` has returned. */
  take(claim: ClaimedEnd): void {
    const { entry, operation } = claim;
    if (this.#claims.peek() === claim) this.#claims.pop();
    else this.#claims.keep((each) => each !== claim);
    entry.state = 'done';
    this.#winners.delivering(entry);
    if (!operation.isAdded && (this.#claims.peek()?.entry.order ?? Infinity) < entry.order) {
      const passed = Array.from(this.#claims.values(), (each) => each.entry);
      const rivals = passed.filter(({ order, followers }) => order < entry.order && followers.length > 0);
      this.divergence.overtook({ by: operation.name, rivals });
      operation.isAdded = true;
    }
    const allMissing = entry.followers.length === 0 ? [] : this.#missingFor(operation, entry.order);
    const [missing] = allMissing;
    // What the outcome had led to may now wait for added work that began with it.
    const mayWait = this.#added.all.some((each) => each.operation.deliveries <= operation.deliveries);
    if (
      missing !== undefined &&
      !mayWait &&
      this.#insertedBeside(claim, allMissing)?.state === 'held' &&
      entry.followers.every(({ state }) => state === 'unclaimed')
    )
      this.divergence.expectReaction(entry, missing);
  }

  /** Call for every delivery, recorded or new. */
  delivered(operation: Operation, order: number): void {
    this.#lastName = operation.name;
    this.#lastEntry = this.history.get(this.#records.nameOf(operation));
    this.#wasReplayed = operation.state === 'replaying';
    if (!operation.isAdded) this.#lastOrder = order;
    this.#added.delivered(operation);
    if (operation.isAdded) this.paths.deliveredAdded(operation, this.position);
    else this.position = Math.max(this.position, order);
  }

  closed(operation: Operation): void {
    this.#added.remove(operation);
  }

  /** Whether a new outcome of this operation must wait for recorded work. */
  blocks(operation: Operation): boolean {
    if (this.#overtakers.has(operation)) return false;
    return (
      (this.hasClaims && !(operation.isAdded && this.#goesFirst(operation))) ||
      this.#missingFor(operation, Infinity).length > 0
    );
  }

  /** Whether a new outcome of this operation may be delivered while others are blocked. */
  mayPass(operation: Operation): boolean {
    return this.#overtakers.has(operation) || (operation.isAdded && !this.blocks(operation));
  }

  /** `blocked`: the operations with a new outcome that `blocks`, earliest first, and then those that wait behind them. There must be one, or a claim. */
  stall(blocked: readonly Operation[], now: number): Stall {
    const { operation, order } = this.#nextOvertaker(blocked);
    const missing = this.#missingFor(operation, order);
    const isExplained = missing.length > 0 && missing.every(isSkipped);
    const until = isExplained || this.#added.has(operation) ? now : holdUntil(this.#awaitedFor(missing));
    return until > now ? { awaits: 'addedWork', until } : { awaits: 'handler', ms: this.#graceFor(missing) };
  }

  /** Ends a stall: lets one outcome pass the work that is missing, and has the handler's reaction checked. Returns a warning for the first outcome that does so. */
  overtake(blocked: readonly Operation[]): string | null {
    const { operation, order, entry } = this.#nextOvertaker(blocked);
    const missing = this.#missingFor(operation, order).filter((each) => !isSkipped(each));
    const earlier = missing.filter((each) => each.order < order);
    const hasAddedWait = this.#added.hasWait;
    // If nothing else remains of the run, it was waiting for this outcome, which therefore has lost no race.
    const wasAwaited =
      isWait(operation.kind) &&
      !hasAddedWait &&
      (entry === undefined || (entry.followers.length === 0 && !this.history.hasEndAfter(order))) &&
      !earlier.some(({ followers }) => followers.some((each) => each.order === Infinity));
    const rivals = [
      ...missing.filter((each) => this.#awaitsTimer(each)),
      ...earlier.filter((each) =>
        each.followers.length > 0 ? !wasAwaited : entry !== undefined && this.#added.hasWaitBefore(each),
      ),
    ];
    this.divergence.overtook({
      by: operation.name,
      rivals: rivals.filter((each) => !mayBeSkipped(each)),
    });
    this.#overtakers.add(operation);
    operation.isAdded ||= this.#added.has(operation);
    const passed =
      missing.find((each) => !this.#missed.has(keyOf(each))) ??
      this.#added.all.find((each) => each.operation.state === 'waiting' && each.operation.saved === undefined)
        ?.operation;
    this.#noteMissed(missing);
    if (passed === undefined || operation.isAdded || this.#hasWarned) return null;
    this.#hasWarned = true;
    // A race that nothing follows directly leaves the same records as a `Promise.all`, whose members may change freely.
    return (
      `the code around ${passed.name} has changed, and the replay lets ${operation.name} end without it; ` +
      'if the two are in a race, its winner may change, so guard such a change with startVersion'
    );
  }

  /** Ledger time until which open added work may still lead to what is missing. */
  get addedWorkUntil(): number {
    return holdUntil(this.#added.all);
  }

  /** How long to wait, before a suspension, for the work that ran beside these waits. */
  graceBeside(waiting: readonly Operation[]): number {
    if (this.addedWorkUntil > 0) return 0;
    return this.#graceFor(waiting.flatMap((each) => this.#missingFor(each, Infinity)));
  }

  /** Call when that time is over. Returns the open waits that the handler no longer begins. */
  giveUpBeside(waiting: readonly Operation[]): RecordedWork[] {
    for (const each of waiting) this.#noteMissed(this.#missingFor(each, Infinity));
    return [...this.history.unclaimedOpen].filter(
      (each) => each.saved.kind !== recordKinds.try && !this.#awaitsTimer(each),
    );
  }

  /** Call when the scope's function has ended, so that missing work can no longer change its outcome. */
  release(): void {
    this.#isReleased = true;
  }

  /** Whether the next recorded outcome waits for work to which a plain timer, or I/O outside steps, has yet to lead. */
  get #isDelayedByTimer(): boolean {
    const first = this.#claims.peek();
    return (
      first !== undefined &&
      this.#missingFor(first.operation, first.entry.order).some((each) => this.#awaitsTimer(each))
    );
  }

  get #hasOpenAhead(): boolean {
    for (const { after, cause } of this.history.unclaimedOpen)
      if (after >= this.#lastOrder || cause?.state === 'claimed') return true;
    return false;
  }

  /**
   * Added work may go before recorded outcomes, in case that it leads to what they miss. But if a deployment has removed a step that was cut
   * off, the rest of that step's branch looks added too, and may win a race that it had lost. So the passed ends must still lead to what
   * they did before.
   */
  #doubtShortcut({ name }: Operation): void {
    const { latest } = this.#added;
    if (latest === undefined || latest.isCertain || this.#isInner) return;
    const passed = [...this.#claims.values()].filter(({ entry }) => entry.followers.length > 0);
    if (passed.length === 0 || !this.history.hasOtherInterruptedStep(this.#listed)) return;
    for (const { entry } of passed)
      this.divergence.doubt(
        `the replay goes on with ${name} before it has reached the end of ${stepOf(entry)}`,
        entry,
        () => entry.followers.some((each) => isClaimed(each) || isSkipped(each)),
      );
  }

  #noteMissed(missing: readonly RecordedWork[]): void {
    for (const entry of missing) {
      if (isSkipped(entry) || this.#missed.has(keyOf(entry))) continue;
      this.#missed.add(keyOf(entry));
      this.#hasMissedMore = true;
    }
  }

  #isFree(claim: ClaimedEnd): boolean {
    const { entry, operation } = claim;
    if (this.#overtakers.has(operation)) return true;
    const missing = this.#missingFor(operation, entry.order);
    // Work that the code no longer has must not hold back an outcome that may have won a race, or new work could pass it meanwhile.
    const missesOnlyRemoved = missing.length > 0 && missing.every(isSkipped);
    if (missesOnlyRemoved && entry.followers.length > 0 && this.#insertedBeside(claim, []) === undefined)
      return true;
    if (missing.some((each) => each.order < entry.order || this.#awaitsTimer(each))) return false;
    // Added work must not let another branch win by being slow, so it goes first. But if it stands in place of work that this outcome
    // has beaten, it must not win by being quick.
    if (this.#insertedBeside(claim, missing) !== undefined)
      return missing.length > 0 && entry.followers.length > 0;
    return missing.length === 0 || this.#added.before(missing).length > 0;
  }

  /** Open work that a deployment has added in another branch, at a point that this claim's work had run past. */
  #insertedBeside({ entry, operation }: ClaimedEnd, missing: readonly RecordedWork[]): Operation | undefined {
    if (this.#isInner || this.#isReleased || operation.isAdded) return undefined;
    // Work that began after a cancellation has no record either. It only throws, and must not do so before the recorded outcomes.
    const additions =
      missing.length > 0
        ? this.#added.before(missing)
        : this.#added.all.filter(
            (each) =>
              each.isCertain && each.operation.wait !== notBegun && each.operation.after >= entry.order,
          );
    return additions.find((each) => each.operation.deliveries > operation.deliveries)?.operation;
  }

  /** The added work that an outcome waits for, given what is missing for it. */
  #awaitedFor(missing: readonly RecordedWork[]): Addition[] {
    return missing.length === 0 ? this.#added.all : this.#added.before(missing);
  }

  /** Whether this is added work that no recorded outcome must precede. */
  #goesFirst(operation: Operation): boolean {
    const first = this.#claims.peek();
    if (first === undefined || !this.#added.has(operation)) return this.#added.has(operation);
    return this.#awaitedFor(this.#missingFor(first.operation, first.entry.order)).some(
      (each) => each.operation === operation,
    );
  }

  /** The unclaimed work that holds back the outcome of this operation, which has or would get this order. */
  #missingFor(operation: Operation, order: number): RecordedWork[] {
    const { after, saved, isAdded, startedAt } = operation;
    const isNew = order === Infinity && saved?.journal === undefined && !this.#repeated.has(operation);
    if (isNew || order <= 0 || this.#isReleased) return [];
    const missing = this.history.unclaimedBeside({ after: after < order ? after : 0, order });
    if (missing.length === 0) return missing;
    // A step's function does I/O, so when its inner steps begin is no part of the record.
    if (this.#isInner) return missing.filter((each) => each.order < order);
    return missing.filter((each) => !isAdded || each.order < order || startOf(each) >= startedAt);
  }

  #awaitsTimer(entry: RecordedWork): boolean {
    return entry.isUnprompted && !isSkipped(entry) && !this.#firedAt.has(startOf(entry));
  }

  /** Once the grace has passed in vain, the code is known to have changed, and only recorded timers are still waited for. */
  #graceFor(missing: readonly RecordedWork[]): number {
    const expected = missing.filter((each) => !isSkipped(each) && !this.#missed.has(keyOf(each)));
    if (expected.some((each) => this.#awaitsTimer(each))) return UNPROMPTED_GRACE_MS;
    return expected.length === 0 || this.#hasMissedMore ? 0 : GRACE_MS;
  }

  /** Work that may be added goes first, because it is the most likely to lead to what is missing. */
  #nextOvertaker(blocked: readonly Operation[]): {
    operation: Operation;
    order: number;
    entry?: RecordedWork;
  } {
    const claims = [...this.#claims.values()].sort((a, b) => a.entry.order - b.entry.order);
    const candidates = [
      ...claims.map(({ operation, entry }) => ({ operation, order: entry.order, entry })),
      ...blocked.map((operation) => ({ operation, order: Infinity })),
    ];
    return (
      candidates.find(({ operation }) => this.#goesFirst(operation)) ??
      (candidates[0] as (typeof candidates)[0])
    );
  }
}

function keyOf({ name, order }: RecordedWork): number | string {
  return order === Infinity ? name : order;
}

function startOf({ saved }: RecordedWork): number {
  return saved.journal?.startedAt ?? 0;
}
