/**
 * `replay: 'strict'`: recorded outcomes are delivered in their recorded order. Until the handler has begun every recorded operation, nothing
 * new begins, no new outcome is delivered, and the handler may not end.
 *
 * Unchanged code always gets there, because no record depends on an outcome that has none. Time decides only that the code has diverged.
 */
import { ConclaveError } from '../../../domain/base/errors.ts';
import { isWait, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { Heap } from '../../../lib/heap.ts';
import { markDivergence, type NamedOperation } from '../../../runtime/agent/attempts/divergence.ts';
import type { SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { unmatchedClassOf } from '../../../values/errors/stored-error.ts';
import type { FailureRecord } from '../journal/failures.ts';
import {
  dormantRecordOf,
  isClaimed,
  operationOf,
  stepOf,
  wasCutOff,
  type History,
  type RecordedWork,
} from '../journal/history.ts';
import type { Operation, StepOutcome, Value } from '../journal/operation.ts';
import {
  GRACE_MS,
  type ClaimedEnd,
  type ReplayedScope,
  type ReplayRule,
  type Stall,
} from '../journal/replay-rule.ts';
import { changeOfTarget, plainWaitMsOf, redirectedIn } from './notes.ts';

export const REMEDY =
  "deploy code that matches the task's journal, guard the change with startVersion, or list added and removed work in changed (a renamed step would run again)";

export interface Exemptions {
  /** Whether the type lists this name in `changed`. */
  readonly isChanged: (name: string) => boolean;
  /** Whether the handler has found a value in `saved`, and so may skip any work. */
  readonly hasReadSaved: () => boolean;
}

export class StrictRule implements ReplayRule {
  readonly history: History;
  position = 0;
  readonly #scope: ReplayedScope;
  readonly #exemptions: Exemptions;
  /** What the handler must begin, the earliest last. Some of these it has begun. */
  readonly #required: RecordedWork[];
  /** The records that may come at any place. */
  readonly #unordered = new Set<RecordedWork>();
  readonly #claims = new Heap<ClaimedEnd>((a, b) => a.entry.order < b.entry.order);
  /** The open operations, without background waits. The value is true if I/O outside steps or a timer has led to one in this attempt. */
  readonly #open = new Map<Operation, boolean>();
  /** The open operations without a recorded outcome that go on although the replay is behind. */
  readonly #passing = new Set<Operation>();
  /** A branch has work that the recorded run did not have at this place. */
  #hasNewWork = false;
  /** The handler has had its time, and only passing waits can still lead to what is missing. */
  #hasWaited = false;
  #end: StepOutcome | undefined;
  /** The latest stored failure that the handler has got. */
  #failure: { readonly step: string; readonly saved: SavedValue; readonly error: unknown } | undefined;

  constructor(scope: ReplayedScope, exemptions: Exemptions) {
    const { history, parts } = scope;
    this.history = history;
    this.#scope = scope;
    this.#exemptions = exemptions;
    const entries = [...new Set([...history.entries, ...history.unfinishedSteps])];
    const isRedirected = redirectedIn(entries, scope);
    const required = entries.filter((entry) => {
      const { name, saved } = entry;
      const isExempt = exemptions.isChanged(stepOf(entry)) || isRedirected.has(entry);
      // Added work stands in the code before records with a lower order. A wait without a journal entry has no order.
      const isAdded = parts.records.supplemented(name).isAdded === true;
      if (isExempt || isAdded || (saved.journal === undefined && isWait(saved.kind)))
        this.#unordered.add(entry);
      return !isExempt && (saved.kind !== recordKinds.try || wasCutOff(entry));
    });
    this.#required = required.sort((a, b) => a.after - b.after || a.order - b.order || 0).reverse();
  }

  /** The first record that the handler has yet to begin. */
  get missing(): RecordedWork | undefined {
    const required = this.#required;
    while (required.length > 0 && isClaimed(required.at(-1) as RecordedWork)) required.pop();
    return this.#exemptions.hasReadSaved() ? undefined : required.at(-1);
  }

  get hasClaims(): boolean {
    return this.#claims.size > 0;
  }

  get isInDoubt(): boolean {
    return this.missing !== undefined;
  }

  get hasResultAhead(): boolean {
    return this.isInDoubt;
  }

  isBehind(): boolean {
    return this.isInDoubt || this.hasClaims;
  }

  began(operation: Operation, record: string, cause: Operation | 'start' | null): Error | null {
    const { kind, name, behaviour } = operation;
    const { records } = this.#scope.parts;
    const isChecked = records.get(record) !== undefined && !this.#exemptions.isChanged(name);
    const change = isChecked ? changeOfTarget(operation, records) : null;
    if (change !== null) return diverged(`${kind} ${name} ${change}`, { kind, name }, { kind, name });
    if (behaviour.isBackground !== true) this.#open.set(operation, cause === null);
    this.#hasNewWork ||= operation.isAdded;
    return null;
  }

  beganRecorded(operation: Operation, record: string): ClaimedEnd | null {
    const isEnd = operation.state === 'replaying';
    const entry = this.history.claim(record, isEnd ? 'claimed' : 'done');
    this.#hasWaited = false;
    if (!isEnd && (operation.isAdded || this.#exemptions.isChanged(operation.name)))
      this.#passing.add(operation);
    if (entry === undefined || !isEnd) return null;
    const claim = { entry, operation, position: this.position, outcome: null };
    this.#claims.push(claim);
    return claim;
  }

  beganNew(operation: Operation): void {
    const { name, behaviour } = operation;
    if (!this.isInDoubt || behaviour.isBackground === true) return;
    this.#hasNewWork = true;
    if (this.#exemptions.isChanged(name) || this.#mayHaveThrown(operation)) {
      this.#passing.add(operation);
      // A step that a crash has cut off has no record either, but other records list it.
      operation.isAdded = this.history.begunBy(name) === undefined;
      // It did not run beside the recorded work.
      if (operation.isAdded) operation.after = Math.max(operation.after, this.history.pendingOrder ?? 0);
    }
    // Bad input has no record, and the recorded run may have caught its error and gone on.
    else if (behaviour.checkInput !== undefined)
      new Promise((resolve) => resolve(behaviour.checkInput?.())).catch((error: unknown) => {
        if (operation.state === 'held') this.#scope.reject(operation, error);
      });
  }

  holds(operation: Operation): boolean {
    return this.isInDoubt && !this.#passing.has(operation) && operation.behaviour.isBackground !== true;
  }

  starting(): void {
    // `beganNew` has already decided whether the operation may pass.
  }

  withdrawing(): void {
    // `holds` delays a withdrawal while a record is missing, so it cannot be a decision on a wrong path.
  }

  next(): ClaimedEnd | null {
    const first = this.#claims.peek();
    if (first === undefined || this.#blockerOf(first.operation, first.entry.order) === undefined)
      return first ?? null;
    if (this.#unordered.size === 0) return null;
    const early = [...this.#claims.values()].filter(
      ({ entry, operation }) => this.#unordered.has(entry) && this.#mayGoEarly(operation, entry.order),
    );
    return early.sort((a, b) => a.entry.order - b.entry.order)[0] ?? null;
  }

  take(claim: ClaimedEnd): void {
    if (this.#claims.peek() === claim) this.#claims.pop();
    else this.#claims.keep((each) => each !== claim);
    claim.entry.state = 'done';
  }

  delivered({ isAdded }: Operation, order: number): void {
    if (!isAdded) this.position = Math.max(this.position, order);
  }

  closed(operation: Operation): void {
    this.#open.delete(operation);
    this.#passing.delete(operation);
  }

  blocks(operation: Operation): boolean {
    return this.isBehind() && !this.mayPass(operation);
  }

  mayPass(operation: Operation): boolean {
    return this.#passing.has(operation) && this.#mayGoEarly(operation, Infinity);
  }

  blockedAmong(ends: () => Operation[]): Operation[] | null {
    return this.isBehind() ? ends().filter((each) => this.blocks(each)) : null;
  }

  stall(): Stall {
    const { work, records } = this.#scope.parts;
    const passing = [...this.#passing].filter((each) => this.mayPass(each));
    const hasEnded = this.#end !== undefined;
    // A handler that waits for nothing of the journal's is busy with I/O outside steps, however long that takes.
    const isBusy = !hasEnded && (this.#open.size === 0 || work.isExpected?.() === true);
    if (isBusy || passing.some(({ state }) => state !== 'waiting'))
      return { awaits: 'handler', ms: Infinity };
    const mayComeLate = this.missing?.isUnprompted === true || [...this.#open.values()].includes(true);
    if (passing.length > 0 && !hasEnded && (this.#hasWaited || !mayComeLate))
      return { awaits: 'addedWork', until: Infinity };
    if (mayComeLate) return { awaits: 'handler', ms: plainWaitMsOf(records) };
    return { awaits: 'handler', ms: hasEnded && this.#open.size === 0 ? 0 : GRACE_MS };
  }

  endStall(): Error | null {
    this.#hasWaited = true;
    if (this.stall().awaits === 'addedWork') return null;
    const missing = this.missing as RecordedWork;
    const expected = operationOf(missing);
    // Either new work, or recorded work whose outcome must wait.
    const open = [...this.#open.keys()];
    const other =
      open.find(({ state }) => state === 'held') ?? open.find(({ state }) => state === 'replaying');
    const instead =
      other === undefined || this.#end !== undefined ? null : { kind: other.kind, name: other.name };
    const delay = missing.isUnprompted ? ', to which I/O outside steps or a timer had led' : '';
    const what = `the handler ${conductOf(this.#end, instead)} without reaching ${expected.kind} ${expected.name}${delay}${this.#lossOfError}`;
    return diverged(what, expected, instead, this.#end);
  }

  /** Missing work stalls the replay, so `stall` has given it its time before any suspension. */
  graceBeside(): number {
    return 0;
  }

  /** Marks the open waits that `changed` has let the code leave out. */
  suspending(): Value[] {
    if (this.isInDoubt) return [];
    return [...this.history.unclaimedOpen]
      .filter((each) => isWait(each.saved.kind) && this.#exemptions.isChanged(each.name))
      .map(dormantRecordOf);
  }

  /** Work is held only while a record is missing. That is a stall, whose error comes from `endStall`. */
  refusal(): null {
    return null;
  }

  /** Another branch may still be on its way to what is missing, as it was when the recorded run ended. */
  holdsEnd(outcome: StepOutcome): boolean {
    this.#end ??= outcome;
    return this.isInDoubt;
  }

  /** `holdsEnd` has already made the handler's end wait for every required record. */
  refusalToEnd(): null {
    return null;
  }

  stopped(): void {
    // Omitted work has either made the task diverge or is exempt, so there is nothing to warn of.
  }

  release(): void {
    // The records stay required after the handler's function has ended: see `holdsEnd`.
  }

  /** The code can leave out only exempt work. */
  omitted(): undefined {
    return undefined;
  }

  doubt(): void {
    // Only the records decide. A replay that leaves the recorded path misses one of them.
  }

  ruledOut(_record: string, _what: string): void {
    // A running task goes on with its recorded outcome, and the wait logs a warning. It diverges only if it then misses a record.
  }

  restoredFailure({ name }: Operation, saved: SavedValue, error: unknown): void {
    this.#failure = { step: name, saved, error };
  }

  /** Whether the recorded run may have caught this step's error, and left no record of it. */
  #mayHaveThrown({ kind }: Operation): boolean {
    return kind === 'step' && this.history.mayLackFailures && this.missing?.saved.journal === undefined;
  }

  /** Unchanged code may go another way if a stored error lacks what it decides by. */
  get #lossOfError(): string {
    if (this.#failure === undefined) return '';
    const { step, saved, error } = this.#failure;
    const lostClass = unmatchedClassOf(error);
    const lacks =
      lostClass === null
        ? (saved.value as FailureRecord).lacks
        : `its class, unless the step has { errors: { ${lostClass} } }`;
    return lacks === undefined ? '' : ` (the stored error of step ${step} lacks ${lacks})`;
  }

  /**
   * The missing record for which an outcome with this order must wait. That is any with an earlier outcome. Work that had only begun by then counts
   * too where a race could get another winner: if I/O outside steps has led to it, or if new work may have made its branch longer.
   */
  #blockerOf({ after, isUnprompted }: Operation, order: number): RecordedWork | undefined {
    if (!this.isInDoubt) return undefined;
    for (let i = this.#required.length - 1; i >= 0; i -= 1) {
      const each = this.#required[i] as RecordedWork;
      if (each.after >= order) break;
      if (isClaimed(each)) this.#required.splice(i, 1);
      else if (this.#unordered.has(each)) continue;
      else if (
        each.order < order ||
        each.isUnprompted ||
        isUnprompted ||
        (this.#hasNewWork && each.after > after)
      )
        return each;
    }
    return undefined;
  }

  /** Exempt work may end before its turn, since it may lead to what is missing. But it must not beat I/O outside steps that it had lost to. */
  #mayGoEarly(operation: Operation, order: number): boolean {
    return operation.isAdded || this.#blockerOf(operation, order)?.isUnprompted !== true;
  }
}

function conductOf(end: StepOutcome | undefined, instead: NamedOperation | null): string {
  if (end !== undefined) return 'error' in end ? `throws "${errorMessage(end.error)}"` : 'returns';
  return instead === null ? 'waits' : `begins ${instead.kind} ${instead.name}`;
}

function diverged(
  what: string,
  expected: NamedOperation,
  instead: NamedOperation | null,
  end?: StepOutcome,
): Error {
  const options = end !== undefined && 'error' in end ? { cause: end.error } : undefined;
  return markDivergence(new ConclaveError('CONFLICT', `${what}; ${REMEDY}`, options), { expected, instead });
}
