/**
 * Keeps a compensation from overtaking the work that it undoes. A failure can leave stragglers: the other steps of a `Promise.all`, and a
 * try that has timed out. The first effects after that failure wait for them, for a limited time. This only delays work, so a replay
 * needs no record of it.
 */
import { GROUP_WAIT_MS, TIMED_OUT_TRY_WAIT_MS } from '../../../domain/base/workflow-bounds.ts';
import { hasEffect, OVERTAKEN_RECORD, recordKinds } from '../../../domain/workflows/step-kinds.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import { awaitChainOf, isCutAtGroup, type AwaitChain } from './await-chains.ts';
import type { StepNames } from './names.ts';
import type { OpenWork } from './open-work.ts';
import type { Operation } from './operation.ts';
import type { PendingChanges } from './pending-changes.ts';

interface Parts {
  readonly attempt: WorkflowAttempt;
  readonly work: OpenWork;
  readonly names: StepNames;
  readonly outbox: PendingChanges;
}

interface Failure {
  readonly operation: Operation;
  /** As it was before the failure. */
  readonly chain: Promise<AwaitChain>;
  /** The other steps of its group, as far as they have been found. */
  readonly group: Set<Operation>;
  /** The effects that follow it keep their order. */
  queue: Promise<void>;
  /** Ledger time at which the first of them began to wait. */
  since?: number;
}

export class Stragglers {
  readonly #parts: Parts;
  /** The failure that each operation is or follows, as long as its branch has had no effect since. */
  #failures: WeakMap<Operation, Failure> | undefined;
  /** The steps that are in the group of some failure. */
  #grouped: WeakSet<Operation> | undefined;
  #waiting: Set<Operation> | undefined;

  constructor(parts: Parts) {
    this.#parts = parts;
  }

  /** Call right before the handler gets the failure of this operation. */
  failing(operation: Operation): void {
    const mayHaveGroup = this.#grouped?.has(operation) !== true && this.#openSteps().next().done !== true;
    if (!mayHaveGroup && operation.timedOutTries === undefined) return;
    (this.#failures ??= new WeakMap<Operation, Failure>()).set(operation, {
      operation,
      chain: awaitChainOf(operation),
      group: new Set(),
      queue: Promise.resolve(),
    });
  }

  /** Call when the handler has begun an operation. `previous` is the one whose outcome has led to it. */
  begun(operation: Operation, isNew: boolean, previous: Operation | undefined): void {
    const failure = previous && this.#failures?.get(previous);
    if (failure !== undefined && (isNew || !hasEffect(operation.kind)))
      this.#failures?.set(operation, failure);
  }

  /** Call when the first undo of a pass begins. It waits for the tries of these steps that have timed out, and may still act. */
  undoing(undo: Operation, steps: readonly Operation[]): void {
    const [operation, ...others] = steps.filter(({ timedOutTries }) => (timedOutTries?.size ?? 0) > 0);
    if (operation === undefined) return;
    const chain = Promise.resolve({ groups: [], hasCombinator: true, owner: undefined });
    const failure = { operation, chain, group: new Set(others), queue: Promise.resolve() };
    (this.#failures ??= new WeakMap<Operation, Failure>()).set(undo, failure);
  }

  /** What the operation must await before it starts, or null. */
  before(operation: Operation): Promise<void> | null {
    const failure = this.#failures?.get(operation);
    if (failure === undefined || !hasEffect(operation.kind)) return null;
    this.#failures?.delete(operation);
    const waiting = (this.#waiting ??= new Set<Operation>()).add(operation);
    return (failure.queue = failure.queue
      .then(() => this.#wait(operation, failure))
      .finally(() => waiting.delete(operation)));
  }

  async #wait(operation: Operation, failure: Failure): Promise<void> {
    const { attempt } = this.#parts;
    const groupUntil = (failure.since ??= attempt.now()) + GROUP_WAIT_MS;
    if (operation.listener === undefined) await this.#reaction();
    const own = await awaitChainOf(operation);
    let open = await this.#groupOf(failure, own);
    while (open.length > 0 && (await this.#isInTime(operation, open.map(closingOf), groupUntil))) {
      // Their branches may go on with further steps.
      await this.#reaction();
      open = await this.#groupOf(failure, own);
    }
    const timedOut = (): Operation[] =>
      [failure.operation, ...failure.group].filter(({ timedOutTries }) => (timedOutTries?.size ?? 0) > 0);
    const tries = timedOut().flatMap(({ timedOutTries = new Map<Promise<void>, number>() }) => [
      ...timedOutTries,
    ]);
    if (tries.length > 0) {
      const until = Math.max(...tries.map(([, at]) => at)) + TIMED_OUT_TRY_WAIT_MS;
      await this.#isInTime(
        operation,
        tries.map(([ended]) => ended),
        until,
      );
    }
    const left = new Set([...open.filter(mayAct), ...timedOut()]);
    if (left.size > 0 && operation.isOpen && !attempt.isEnding) this.#noteOvertaken(operation, [...left]);
  }

  /** The open steps of the group that the failure has ended, if it has. `own` is the chain of the effect that follows it. */
  async #groupOf({ operation: failed, chain, group }: Failure, own: AwaitChain): Promise<Operation[]> {
    const { groups, hasCombinator, owner } = await chain;
    const [innermost] = groups;
    // The chain of a limiter's job ends with that job. If other code has got its failure, the other jobs stand for the group.
    const hasLeftJob = !hasCombinator && own.owner !== undefined && own.owner !== owner;
    if (innermost === undefined && !hasLeftJob) return [];
    const isInside = innermost !== undefined && own.groups.includes(innermost);
    const found: Operation[] = [];
    for (const each of Array.from(this.#openSteps())) {
      if (this.#grouped?.has(each) === true) continue;
      const other = await awaitChainOf(each);
      // The group goes on, so a branch has caught the failure.
      if (innermost !== undefined && innermost !== '' && other.groups[0] === innermost) return [];
      const isHidden = !other.hasCombinator && other.owner === (hasLeftJob ? owner : undefined);
      if (isCutAtGroup(other) || (isHidden && (hasLeftJob || (!isInside && each.after === failed.after))))
        found.push(each);
    }
    for (const each of found) {
      group.add(each);
      (this.#grouped ??= new WeakSet<Operation>()).add(each);
    }
    return [...group].filter(mayAct);
  }

  /** The handler's awaited steps that may still have an effect. A model call has none to undo. */
  *#openSteps(): Generator<Operation, void> {
    for (const each of this.#parts.work.operations) {
      const { kind, scope, state, listener, behaviour } = each;
      const isOwnStep = kind === 'step' && scope === null && behaviour.stopsAtOnce !== true;
      if (isOwnStep && state !== 'replaying' && listener !== undefined && this.#waiting?.has(each) !== true)
        yield each;
    }
  }

  /** Resolves when the handler has done what it can do without waiting. */
  #reaction(): Promise<void> {
    return new Promise((resolve) => this.#parts.attempt.afterMicrotasks(resolve));
  }

  /** `until` is a ledger time. */
  async #isInTime(operation: Operation, ends: readonly Promise<void>[], until: number): Promise<boolean> {
    const { attempt } = this.#parts;
    if (!operation.isOpen || attempt.isEnding || until <= attempt.now()) return false;
    const { promise, resolve } = Promise.withResolvers<boolean>();
    const stop = attempt.setTimer(until - attempt.now(), 'ledger', () => resolve(false));
    operation.release = () => resolve(false);
    void Promise.all(ends).then(() => resolve(true));
    return await promise.finally(stop);
  }

  #noteOvertaken({ kind, name }: Operation, open: readonly Operation[]): void {
    const { attempt, names, outbox } = this.#parts;
    const steps = namesAndRest(open.map((each) => each.name));
    attempt.warn(
      `${kind} ${name} follows a failure, and begins although ${steps} may still be running; if it undoes that work, check the result`,
    );
    if (names.reserveSpare(OVERTAKEN_RECORD))
      outbox.add(
        { values: [{ name: OVERTAKEN_RECORD, kind: recordKinds.part, value: { by: name } }] },
        'beforeEffects',
      );
  }
}

/** A step that a cancellation has stopped stays open until it may throw. */
function mayAct({ isOpen, wait }: Operation): boolean {
  return isOpen && (wait === null || wait.isPause === true);
}

function closingOf(operation: Operation): Promise<void> {
  return (operation.closing ??= Promise.withResolvers<void>()).promise;
}
