/**
 * The undos of a run: which are pending, what the handler may do meanwhile, and when they run. An attempt has this only once its handler
 * has declared something, or its records say so. docs/internals/design/undo.md has the rules.
 */
import { formatFor } from '../../../domain/base/format-table.ts';
import { hasEffect, isWait, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import {
  pendingUndosIn,
  settlesUndos,
  UNDO_ALL_PREFIX,
  undoNameOf,
} from '../../../domain/workflows/undos.ts';
import { errorMessage } from '../../../lib/error-message.ts';
import { deferralOf, RetryLater } from '../../../runtime/agent/attempts/retry-later.ts';
import type { AttemptBlame, SavedValue } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { chainOf } from '../../../values/errors/error-chain.ts';
import { restored } from '../../../values/errors/stored-error.ts';
import { currentContext, type AsyncContext } from '../../tasks/own-context.ts';
import type { FailureRecord } from '../journal/failures.ts';
import type { Journal } from '../journal/journal.ts';
import { changed, needsCorrection } from '../journal/names.ts';
import type { End, Operation, StepOutcome } from '../journal/operation.ts';
import { announceTry } from '../journal/try-records.ts';
import type { UndoRule } from '../journal/undo-rule.ts';
import { step } from '../kinds/step.ts';
import type { StepOptions } from '../steps.ts';
import { Closing } from './closing.ts';
import {
  lacksDeclaration,
  mayHaveActed,
  ownRole,
  roleOf,
  undoMistakes,
  type Declaration,
} from '../journal/declaration.ts';
import { UndoPass } from './undo-pass.ts';
import { hasFailedForGood, isFinalError, isRefusal } from '../journal/undo-verdicts.ts';

const FORMAT_WAIT_MS = 30_000;
const USE_CHILDREN = 'await that first; a saga for each item needs a child workflow for each';

const givenUp = new Error('the run is being undone, and no longer waits for this step');
const nothing = (): void => undefined;

/** A call of `undoAll` that has yet to return. */
interface UndoAll {
  /** The operations that were under way then. */
  readonly awaited: ReadonlySet<Operation>;
  readonly finish: () => void;
}

export class Undos implements UndoRule {
  readonly #journal: Journal;
  /** That of the handler. A turn may have that of any step. */
  readonly #context: AsyncContext = currentContext();
  /** The operations with `undo` since the last commit, by name and oldest first. */
  readonly #declared = new Map<string, Operation>();
  /** The names whose records have a pending undo, and whose function the handler has yet to give. */
  readonly #unmet: Set<string>;
  /** The errors that operations have thrown for good. */
  readonly #final = new Set<unknown>();
  #counts = { commit: 0, undoAll: 0 };
  #commit: Operation | undefined;
  #undoAll: UndoAll | null = null;
  #closing: Closing | null;
  #pass: UndoPass | null = null;
  /** Repeats the handler's end, which waits for a commit or for `undoAll`. */
  #heldEnd: (() => void) | null = null;
  /** While it is closing: the handler has ended, or a branch has been given up. */
  #hasStopped = false;

  constructor(journal: Journal) {
    this.#journal = journal;
    this.#unmet = new Set(pendingUndosIn(journal.attempt.saved).values());
    this.#closing = Closing.restore(journal);
  }

  get holdsEnd(): boolean {
    return this.#closing !== null || this.#heldEnd !== null;
  }

  get hasPending(): boolean {
    return this.#closing !== null || this.#pending.length + this.#unmet.size > 0;
  }

  get isClosing(): boolean {
    return this.#closing !== null;
  }

  get isBeginningUndo(): boolean {
    return this.#pass?.isBeginning === true;
  }

  get isInSaga(): boolean {
    return this.#declared.size > 0;
  }

  /** The operations whose undo is due, or may become so. A message that a method still holds is discarded instead. */
  get #pending(): Operation[] {
    const { heldSends } = this.#journal;
    return [...this.#declared.values()].filter(
      (each) => each.isOpen || (mayHaveActed(each) && heldSends?.wouldDiscard(each) !== true),
    );
  }

  /** The return of an actor's method commits, so it need declare nothing. */
  get #isMethod(): boolean {
    return this.#journal.lifecycle.onMistake !== null;
  }

  commit(): Promise<unknown> {
    return this.#ownStep(`(commit ${(this.#counts.commit += 1)})`, { commits: true });
  }

  undoAll(): Promise<unknown> {
    const { attempt, cancellation, lifecycle, records, scopes, work } = this.#journal;
    const name = `${UNDO_ALL_PREFIX}${(this.#counts.undoAll += 1)})`;
    const settle = (): Promise<unknown> => this.#ownStep(name, { [ownRole]: 'settles' } as StepOptions);
    const isRefused = scopes.current !== null || cancellation.hasThrown || attempt.isEnding;
    if (isRefused || this.#closing !== null || this.#declared.size === 0 || records.get(name) !== undefined)
      return settle();
    const { previous } = lifecycle;
    // The steps of a failed `Promise.all` are of this branch, unless one of them leads to further work.
    const rival = this.#rival({ exceptUndos: previous?.hasFailed === true || previous?.isPastFailure });
    const problem = this.#refusalBeside('undoAll()', rival) ?? this.#lostUndo();
    if (problem !== null) return this.#journal.fail(problem);
    lifecycle.parking?.ruleOut();
    scopes.handler.schedule();
    const awaited = new Set([...work.operations].filter(({ kind }) => hasEffect(kind)));
    return new Promise((resolve) => (this.#undoAll = { awaited, finish: () => resolve(settle()) }));
  }

  begun(operation: Operation, saved: SavedValue | undefined, previous: Operation | undefined): void {
    const { name, kind, behaviour } = operation;
    const { declared } = behaviour;
    if (
      hasEffect(kind) &&
      previous?.isShielded === true &&
      roleOf(previous.shield as Operation) === 'commits'
    )
      operation.shield = previous.shield;
    if (declared === undefined || declared.role === 'none') return;
    if (saved !== undefined) this.#restore(operation, declared, saved);
    else if (this.#mayHaveCrashed(operation)) {
      // An undo needs no outcome, but a commit does.
      if (declared.role === 'commits') operation.isCutOff = true;
      else declared.mayHaveActed = declared.role === 'undo';
    }
    declared.generation ??= this.#journal.attempt.generation;
    if (declared.role === 'undo') {
      declared.mayHaveActed ||= this.#declared.get(name)?.behaviour.declared?.mayHaveActed === true;
      this.#declared.delete(name);
      this.#declared.set(name, operation);
      this.#unmet.delete(name);
    } else if (declared.role === 'commits') this.#shield(operation, saved);
    else if (this.#pass !== null) operation.shield = operation;
    if (declared.role === 'undoes' && this.#pass?.isFirst === true)
      this.#journal.stragglers.undoing(operation, [...this.#declared.values()]);
  }

  refusalOf(operation: Operation, runs: boolean, previous: Operation | undefined): Error | null {
    const { name, kind, scope } = operation;
    const role = roleOf(operation);
    const what = `${kind} ${name}`;
    if (scope !== null)
      return role === undefined || role === 'none'
        ? null
        : needsCorrection(
            `${what} is inside step ${scope.step}, which must have the undo or commits instead`,
          );
    if (this.#unmet.has(name)) return this.#lostUndo(operation);
    if (!runs || this.#closing !== null || role === 'undoes' || role === 'settles') return null;
    if (
      previous !== undefined &&
      roleOf(previous) === 'undo' &&
      this.#undoAll?.awaited.has(previous) === true
    )
      return this.#refusalBeside('undoAll()', previous);
    if (role === undefined) return lacksDeclaration(operation) ? this.#refusalOfUndeclared(what) : null;
    if (role === 'none') return null;
    if (this.#journal.attempt.format < formatFor.undos) {
      const message = `${what} has ${role}, and waits until the fleet has ledger format ${formatFor.undos}`;
      return new RetryLater({ afterMs: FORMAT_WAIT_MS, message });
    }
    if (this.#undoAll !== null)
      return needsCorrection(`${what} begins while another branch is in undoAll(); ${USE_CHILDREN}`);
    if (role === 'commits')
      return this.#refusalBeside(what, this.#rival({})) ?? this.#lostUndo() ?? this.#refusalAfterUndo(what);
    const commit = this.#commit?.isOpen === true && this.#commit.isShielded ? this.#commit : undefined;
    return this.#refusalBeside(what, commit);
  }

  withholds(operation: Operation): boolean {
    return this.#closing?.withholds(operation) === true;
  }

  finished(operation: Operation, end: End): End | null {
    const { declared } = operation.behaviour;
    if ('value' in end.outcome) {
      if (declared !== undefined) declared.mayHaveActed = true;
      return end;
    }
    const { error } = end.outcome;
    const { attempt } = this.#journal;
    if (attempt.interruption !== null) return end;
    if (declared?.role === 'undoes' && !attempt.isEnding) return this.#pass?.failed(operation, error) ?? end;
    operation.isFinal = hasFailedForGood(operation, error);
    if (declared?.role !== 'commits' || !declared.mayHaveActed) return end;
    this.#failInDoubt(operation, error);
    return null;
  }

  delivered(operation: Operation, outcome: StepOutcome, saved: SavedValue | undefined): void {
    const { declared } = operation.behaviour;
    if ('error' in outcome) {
      if (operation.isFinal || saved?.journal?.isFinal === true) this.#final.add(outcome.error);
    } else if (declared?.role === 'undo') declared.result = outcome.value;
    else if (saved === undefined ? isSettling(declared) : settlesUndos(saved)) {
      if (this.#pending.length > 0) this.#journal.cancellation.isPastUndos = declared?.role !== 'settles';
      this.#declared.clear();
      this.#commit = undefined;
      this.#undoAll = this.#pass = null;
    }
  }

  takesReturn(repeat: () => void): boolean {
    const { attempt, cancellation } = this.#journal;
    if (this.#defers(repeat)) return true;
    if (this.#isMethod) return this.#takesRejection();
    if (attempt.cancellation !== null) return this.takesError(cancellation.error(), repeat);
    const problem = this.refusalToComplete();
    if (problem !== null) void attempt.fail(problem);
    return problem !== null;
  }

  takesError(thrown: unknown, repeat: () => void): boolean {
    const { attempt, cancellation, definition, failures } = this.#journal;
    if (attempt.interruption !== null || deferralOf(thrown) !== null) return false;
    if (this.#defers(repeat)) return true;
    if (!this.hasPending) return false;
    const isFinal =
      isFinalError(thrown, definition.errors) || [...chainOf(thrown)].some((each) => this.#final.has(each));
    if (attempt.cancellation === null && !isFinal) return false;
    const { step: failed } = failures.blame(thrown) ?? {};
    const isAnswer = isFinal && (attempt.cancellation === null || !cancellation.hasThrown);
    this.close(cancellation.reported(thrown), {
      ...(failed !== undefined && { step: failed }),
      ...(isAnswer && { isStored: true }),
      ...cancellation.withheld,
    });
    return true;
  }

  close(thrown: unknown, blame: AttemptBlame): void {
    this.#hasStopped = true;
    this.#closing ??= Closing.begin(this.#journal, thrown, blame);
    this.#journal.scopes.handler.schedule();
  }

  refusalToComplete(): Error | null {
    if (this.#isMethod) return null;
    const pending = this.#pendingNames;
    return pending.length === 0 ? this.#lostUndo() : needsCorrection(undoMistakes.uncommitted(pending));
  }

  beforeTurn(): void {
    const journal = this.#journal;
    if (journal.attempt.isEnding || journal.attempt.interruption !== null) return;
    if (this.#closing !== null) this.#advanceClosing(this.#closing);
    else if (this.#undoAll !== null) this.#advanceUndoAll(this.#undoAll);
    else if (this.#heldEnd !== null && this.#commit?.isOpen !== true) {
      const repeat = this.#heldEnd;
      this.#heldEnd = null;
      repeat();
    }
  }

  recordRunning(): void {
    const journal = this.#journal;
    for (const each of journal.work.operations) {
      const { state, running, scope } = each;
      const role = roleOf(each);
      if (state !== 'running' || scope !== null || (role !== 'undo' && role !== 'commits')) continue;
      if (running !== null && running.state !== 'abandoned')
        announceTry(journal, each, (running.try?.number ?? 1) - 1);
    }
    if (journal.outbox.blocksEffects && (this.isInSaga || this.#commit !== undefined))
      void journal.outbox.flush();
  }

  #takesRejection(): boolean {
    const { attempt, lifecycle, scopes } = this.#journal;
    const { rejection } = lifecycle;
    if (rejection === undefined || !this.hasPending) return false;
    const refusal = scopes.handler.refusalToEnd();
    if (refusal === null)
      this.close(rejection.error, rejection.isExhausted === true ? { isExhausted: true } : {});
    else void attempt.fail(Object.assign(refusal, { cause: rejection.error }));
    return true;
  }

  #advanceClosing(closing: Closing): void {
    const journal = this.#journal;
    const { work, scopes, failures } = journal;
    // The rule of the replay reports a record that the code does not reach, as long as anything is open.
    if (scopes.handler.isInDoubt) return;
    for (const each of work.operations) {
      // No code is left to handle its failure.
      each.isObserved = true;
      if ((each.state === 'held' || each.state === 'waiting') && closing.withholds(each)) {
        this.#hasStopped = true;
        scopes.drop(each, givenUp);
      }
    }
    failures.observeAll();
    if (!failures.storeHandled(null) || work.commits + work.operations.size > 0) return;
    if (this.#unmet.size > 0) {
      if (this.#hasStopped) void journal.attempt.fail(this.#lostUndo());
      return;
    }
    if (closing.awaitsDroppedStep()) return;
    closing.settled();
    if (this.#isPassComplete()) closing.end();
  }

  #advanceUndoAll(undoAll: UndoAll): void {
    const { work, failures } = this.#journal;
    const isUnderWay = (each: Operation): boolean =>
      undoAll.awaited.has(each) || roleOf(each) === 'undoes' || roleOf(each) === 'settles';
    if ([...work.operations].some(isUnderWay) || !failures.storeHandled(null)) return;
    if (this.#isPassComplete()) this.#context.runInAsyncScope(undoAll.finish);
  }

  /** Begins the next undo, or fails the run for one that has failed. Returns true if there is neither. */
  #isPassComplete(): boolean {
    const pass = (this.#pass ??= new UndoPass(this.#journal, this.#pending.filter(mayHaveActed)));
    return !this.#context.runInAsyncScope(() => pass.beginNext()) && !pass.failIfIncomplete();
  }

  /** The outcome of an open commit decides whether there are undos. */
  #defers(repeat: () => void): boolean {
    this.#hasStopped = true;
    if (this.#closing === null && this.#undoAll === null && this.#commit?.isOpen !== true) return false;
    this.#heldEnd ??= repeat;
    this.#journal.scopes.handler.schedule();
    return true;
  }

  /** Whether the run had failed in lost attempts that may have begun this step. */
  #mayHaveCrashed({ kind, isPastLoss, behaviour }: Operation): boolean {
    const { attempt, cancellation } = this.#journal;
    const isPast = isPastLoss || cancellation.hasThrown || this.#closing !== null;
    return (
      attempt.cancellation?.wasCutOff === true && kind === 'step' && behaviour.atMostOnce !== true && !isPast
    );
  }

  /** A record without a note is from code that did not declare the step yet. */
  #restore(
    { name, behaviour }: Operation,
    declared: Declaration,
    { kind, value, journal }: SavedValue,
  ): void {
    const { attempt } = this.#journal;
    declared.generation = journal?.generation ?? attempt.freshGeneration;
    if (journal?.undo !== undefined && journal.undo !== 'none')
      declared.mayHaveActed = journal.undo !== 'refused';
    else if (kind !== recordKinds.failure) declared.mayHaveActed = true;
    else if (attempt.saved.has(name)) declared.mayHaveActed = true;
    else
      declared.mayHaveActed =
        journal?.mark !== 'cancelled' &&
        !isRefusal(restored((value as FailureRecord).error, behaviour.errors), behaviour.errors);
  }

  /** A commit that has begun protects itself, the steps beside it, and what follows them up to a wait. */
  #shield(commit: Operation, saved: SavedValue | undefined): void {
    const { attempt, cancellation, work } = this.#journal;
    const mayBegin = (attempt.cancellation === null || commit.isCutOff) && !cancellation.hasThrown;
    this.#commit = commit;
    if (saved === undefined ? !mayBegin : saved.journal?.mark === 'cancelled') return;
    for (const each of work.operations) {
      const isStopped = each.wait !== null && each.wait.isPause !== true;
      const isBeside = hasEffect(each.kind) && !isWait(each.kind) && each.scope === null && !isStopped;
      if ((each === commit || isBeside) && !each.isShielded) each.shield = commit;
    }
  }

  /** No `catch` sees it, because that could undo what the commit has made final. A retry continues the commit. */
  #failInDoubt(operation: Operation, error: unknown): void {
    const { kind, name } = operation;
    operation.state = 'finished';
    operation.isFinal = false;
    const message = `the outcome of ${kind} ${name}, which commits, is unknown, so nothing is undone, and a retry continues it: ${errorMessage(error)}`;
    // A parent would take a refusal behind this error for a final one.
    const doubt = new Error(message, isFinalError(error, undefined) ? {} : { cause: error });
    const { attempt } = this.#journal;
    const blame = { step: name, isExhausted: true, isFinal: true } as const;
    void attempt.fail(doubt, attempt.cancellation === null ? blame : { ...blame, isCleanup: true });
    void this.#journal.fail(doubt, operation);
  }

  #ownStep(name: string, options: StepOptions): Promise<unknown> {
    return step(this.#journal, this.#journal.keyId(), name, nothing, options);
  }

  /** An open operation that a commit or `undoAll` must not overlap. */
  #rival({ exceptUndos = false }: { readonly exceptUndos?: boolean | undefined }): Operation | undefined {
    return [...this.#journal.work.operations].find((each) => {
      const role = roleOf(each);
      if (role === 'undo') return !exceptUndos && this.#journal.cancelledAt(each) === null;
      return role === 'commits' && each !== this.#commit && this.#declared.size > 0;
    });
  }

  #refusalBeside(what: string, rival: Operation | undefined): Error | null {
    if (rival === undefined) return null;
    const other = `${rival.kind} ${rival.name}, which has ${roleOf(rival) ?? ''}`;
    return needsCorrection(`${what} is beside ${other}, in another branch; ${USE_CHILDREN}`);
  }

  #refusalOfUndeclared(what: string): Error | null {
    const pending = this.#journal.cancellation.hasThrown || this.#isMethod ? [] : this.#pendingNames;
    return pending.length === 0 ? null : needsCorrection(undoMistakes.undeclared(what, pending));
  }

  /** The code has left the path on which it called `undoAll`. */
  #refusalAfterUndo(what: string): Error | null {
    const { records } = this.#journal;
    const undone = this.#pending.find(({ name, use }) => records.get(undoNameOf(name, use)) !== undefined);
    return undone === undefined
      ? null
      : changed(`${what} commits, but ${undone.name} has been undone`, undone);
  }

  #lostUndo(operation?: Operation): Error | null {
    const [name] = operation === undefined ? this.#unmet : [operation.name];
    if (name === undefined) return null;
    return changed(`${name} has run with an undo, which the code no longer gives`, { name });
  }

  get #pendingNames(): string[] {
    return this.#pending.map(({ name }) => name);
  }
}

function isSettling(declared: Declaration | undefined): boolean {
  return declared?.role === 'commits' || declared?.role === 'settles';
}
