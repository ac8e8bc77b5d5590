/**
 * The changes of an attempt that have yet to be stored, in their order. Most go with the next step, the suspension or the result. That
 * saves a write, and keeps a message unread until something has come of it.
 */
import { bytesInMessage } from '../../../domain/base/sizes.ts';
import type { WorkflowAttempt } from '../../../runtime/agent/workflows/workflow-attempt.ts';
import type { Changes } from '../../../wire/messages/workflows.ts';
import { RetryLater } from '../../../runtime/agent/attempts/retry-later.ts';
import { merged } from './merged-changes.ts';

/**
 * - `lazily`: with the next write.
 * - `withNextStep`: like `lazily`, for the end of a sleep that has no other record. See `holdsSleep`.
 * - `soon`: as soon as the handler has nothing more to add, even if the attempt goes on.
 * - `beforeEffects`: like `soon`, and no step may run until it is stored.
 */
type Urgency = 'lazily' | 'withNextStep' | 'soon' | 'beforeEffects';

export interface PendingChangesOptions {
  readonly attempt: Pick<WorkflowAttempt, 'commit' | 'tryEnded' | 'changesBytesMax'>;
  /** Number of the latest message that the attempt has fetched while it ran, if any. */
  readonly shown: () => number | undefined;
  readonly onStored: () => void;
  /** `step`: the step whose result was among the changes. */
  readonly onRefused: (error: unknown, step: string | undefined) => void;
}

export class PendingChanges {
  /** Whether it holds something that should not wait for the next write. */
  isUrgent = false;
  /** Whether it holds something that must be stored before the next effect. */
  blocksEffects = false;
  /** Whether it holds the only record of a sleep. A replay allows for that only if nothing but a step has followed. */
  holdsSleep = false;
  /** Commits that are not answered yet. */
  inFlight = 0;
  readonly #options: PendingChangesOptions;
  #items: Changes[] = [];
  /** The tries whose outcomes are among the items. */
  #tries: object[] = [];
  #bytes = 0;
  #isBroken = false;
  /** The latest unanswered commit with more than a step's result. Effects and further commits wait for it. */
  #barrier: Promise<void> | null = null;
  /** Like `#barrier`, but it also resolves if that is refused for the time being: the runtime then holds what follows, in order. */
  #gate: Promise<void> | null = null;

  constructor(options: PendingChangesOptions) {
    this.#options = options;
  }

  add(changes: Changes, urgency: Urgency, valueBytes = 0): void {
    const bytes =
      bytesInMessage.stepRecord + valueBytes + bytesInMessage.number * (changes.read?.length ?? 0);
    // The leader cancels before it submits, so one report cannot take back its own child.
    const takesBack =
      changes.cancel !== undefined &&
      this.#items.some(({ children, votes }) => (children ?? votes) !== undefined);
    if (takesBack || this.#bytes + bytes > this.#options.attempt.changesBytesMax) void this.flush();
    this.#items.push(changes);
    this.#bytes += bytes;
    this.holdsSleep ||= urgency === 'withNextStep';
    this.isUrgent ||= urgency === 'soon' || urgency === 'beforeEffects';
    this.blocksEffects ||= urgency === 'beforeEffects';
  }

  /** Call after adding the outcome of a step. The try's output counts as saved only with the commit that stores that outcome. */
  keepOutputOf(writer: object): void {
    this.#tries.push(writer);
  }

  /** Resolves when what it holds is stored. After a refusal it never settles, because the attempt ends. */
  flush(step?: string): Promise<void> {
    if (this.#items.length === 0 || this.#isBroken) return this.#barrier ?? Promise.resolve();
    const { attempt, onStored, onRefused } = this.#options;
    const isBarrier = step === undefined || this.#items.length > 1;
    const tries = this.#takeTries();
    const changes = this.take();
    const commit = (): Promise<void> => {
      for (const each of tries) attempt.tryEnded(each, 'saved');
      return attempt.commit(changes, isBarrier);
    };
    // If the earlier commit is refused, this one must not be stored without the outcomes that led to it.
    const committed = this.#gate?.then(commit) ?? commit();
    let pass = (): void => undefined;
    if (isBarrier) this.#gate = new Promise((resolve) => (pass = resolve));
    this.inFlight += 1;
    const stored = new Promise<void>((resolve) => {
      committed.then(
        () => {
          this.inFlight -= 1;
          if (this.#barrier === stored) this.#barrier = this.#gate = null;
          pass();
          resolve();
          onStored();
        },
        (error: unknown) => {
          // The commits that wait behind a barrier that is refused for good are never sent.
          const breaks = isBarrier && !(error instanceof RetryLater);
          this.inFlight = breaks ? 0 : Math.max(0, this.inFlight - 1);
          this.#isBroken ||= breaks;
          if (!breaks) pass();
          onRefused(error, step);
        },
      );
    });
    if (isBarrier) this.#barrier = stored;
    return stored;
  }

  storeSleep(): void {
    if (this.holdsSleep) void this.flush();
  }

  /** Resolves when an effect may follow, or is null if it may at once. */
  beforeEffect(): Promise<void> | null {
    return this.blocksEffects ? this.flush() : this.#barrier;
  }

  /** The caller takes over what it holds. */
  take(): Changes {
    for (const each of this.#takeTries()) this.#options.attempt.tryEnded(each, 'saved');
    const changes = merged(this.#items);
    this.#items = [];
    this.#bytes = 0;
    this.isUrgent = this.blocksEffects = this.holdsSleep = false;
    return this.withShown(changes);
  }

  /** Lets the changes read messages that the attempt has fetched. */
  withShown(changes: Changes): Changes {
    const shown = changes.read === undefined ? undefined : this.#options.shown();
    return shown === undefined ? changes : { ...changes, shown };
  }

  #takeTries(): object[] {
    const tries = this.#tries;
    this.#tries = [];
    return tries;
  }
}
