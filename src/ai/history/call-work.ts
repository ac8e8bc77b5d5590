/**
 * The steps and waits that belong to one call of the SDK. They are operations of the handler, and not inner steps, because a call must be
 * able to suspend. So this class tracks which code begins them. A replay that skips the call's loop can then still claim their records,
 * and the work that ran beside the call gets its outcomes in the recorded order.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { isWait, recordKinds, type StepKind } from '../../domain/workflows/step-kinds.ts';
import type {
  BegunWork,
  EnclosingStep,
  LibraryJournal,
  NoteTime,
  StepOutcome,
  SuspensionHold,
  WorkEnd,
  WorkVerdict,
} from '../../sdk/steps/library.ts';

/** `hasThrown`: it is a step, `start` or `send` whose record is a failure. */
export type EndedOperation = readonly [name: string, kind: StepKind, use: number, hasThrown: boolean];

export interface FrameOptions {
  /** Withdraws the waits that the code begins, and ends the pauses of its steps. */
  readonly signal?: AbortSignal;
  /** Every replay runs this code as part of the handler, so its operations are not the call's. */
  readonly isObserver?: boolean;
  /** Set when the code runs again for a call that has ended. It gets recorded outcomes, and can have no effect. */
  readonly rerun?: {
    /** The names of the calls that it made. */
    readonly calls: readonly string[];
    /** Is told that the code has reached an operation without a record. Null if it outlived its call, and so may go on. */
    readonly onBlocked: (() => void) | null;
  };
}

/** One invocation of a function on behalf of a call, across its `await`s. */
export interface CodeFrame extends FrameOptions {
  readonly work: CallWork;
  readonly operations: BegunWork[];
  /** The names of the calls that it has made, directly or not. */
  readonly calls: string[];
  hasReturned: boolean;
}

/** Code between two operations may be awaiting a wait of the handler, so it keeps the attempt from suspending only for this long. */
const BUSY_MS_MAX = 60_000;

const frames = new AsyncLocalStorage<CodeFrame>();
const observed = new WeakSet<LibraryJournal>();

export class CallWork {
  readonly journal: LibraryJournal;
  /** The step inside which the call is made, or null. */
  readonly scope: EnclosingStep | null;
  /** The tool or callback of another call that makes this one. */
  readonly caller: CodeFrame | undefined;
  /** In the order of their ends. */
  readonly ended: EndedOperation[] = [];
  /** What those threw, by their index in `ended`. */
  readonly errors = new Map<number, unknown>();
  /** Whether the latest outcome came from a record, and no step has run since. An earlier attempt has then been here. */
  isRepeating = false;
  readonly #hold: SuspensionHold;
  readonly #place: ReturnType<LibraryJournal['currentPlace']>;
  /** For each name, the recorded outcomes that code which runs again has yet to ask for. */
  readonly #claimed = new Map<string, Promise<StepOutcome>[]>();

  constructor(journal: LibraryJournal) {
    const frame = frameIn(journal);
    this.journal = journal;
    this.scope = journal.currentStep();
    this.caller = frame?.hasReturned === true && frame.rerun === undefined ? undefined : frame;
    this.#place = journal.currentPlace();
    this.#hold = journal.suspensionHold(BUSY_MS_MAX);
    if (observed.has(journal)) return;
    observed.add(journal);
    journal.observe({
      onBegin: (operation) => CallWork.#verdictOn(journal, operation),
    });
  }

  /** The frames that have led to this call, from the inside out. */
  get callers(): CodeFrame[] {
    return outwardsFrom(this.caller);
  }

  frame(options: FrameOptions = {}): CodeFrame {
    return { ...options, work: this, operations: [], calls: [], hasReturned: false };
  }

  async run<T>(frame: CodeFrame, code: () => T): Promise<Awaited<T>> {
    try {
      // Awaited inside, so that a thenable also runs in the frame.
      return await frames.run(frame, async () => await code());
    } finally {
      frame.hasReturned = true;
    }
  }

  /** While somebody waits for the call, its I/O outside steps keeps the attempt from suspending for a wait beside it. */
  setAwaited(isAwaited: boolean): void {
    this.#hold.setActive(isAwaited);
  }

  /** Whether a step or wait of this name had begun in an earlier attempt, or in an earlier try of the outer step. */
  hasRecord(name: string): boolean {
    return this.journal.recordOf(name, 1) !== undefined;
  }

  /** The saved result of a step, or undefined. */
  resultOf(name: string): unknown {
    const saved = this.journal.recordOf(name);
    return saved?.kind === 'step' ? saved.value : undefined;
  }

  /** What an earlier attempt gave to `note`. */
  noted(name: string): unknown {
    const saved = this.journal.recordOf(name);
    return saved?.kind === recordKinds.part ? JSON.parse(saved.value as string) : undefined;
  }

  /** Saves JSON text for later attempts. */
  note(name: string, json: string, when: NoteTime): void {
    this.journal.note(name, json, when, this.scope);
  }

  /** False if a repair has forgotten one of these outcomes, or if it was a failure that the handler did not go on from. */
  areRecorded(operations: readonly EndedOperation[]): boolean {
    return operations.every(([name, kind, use, hasThrown]) => {
      const saved = this.journal.recordOf(name, use);
      if (saved?.kind !== (hasThrown ? recordKinds.failure : kind)) return false;
      return saved.journal === undefined || saved.journal.order !== undefined;
    });
  }

  /** Claims the records of an ended call. Each promise resolves in the turn of its outcome, with its record or its error. */
  claim(operations: readonly EndedOperation[]): Promise<StepOutcome>[] {
    return operations.map(([name, kind]) => {
      const begin = (): Promise<StepOutcome> =>
        outcomeOf(frames.run(this.frame(), () => this.journal.claim(name, kind)));
      const uses = this.#claimed.getOrInsert(name, []);
      // A name is free again only when its step has failed.
      const outcome = uses.at(-1)?.then(begin) ?? begin();
      uses.push(outcome);
      return outcome;
    });
  }

  /** Stops code that runs again for an ended call, and has come to something that it may not do. */
  block(): Promise<never> {
    reportBlocked(this.journal);
    return new Promise(() => undefined);
  }

  static #verdictOn(journal: LibraryJournal, operation: BegunWork): WorkVerdict {
    const around = outwardsFrom(frameIn(journal)).filter(({ work }) => work.scope === operation.scope);
    if (around.length === 0) return { action: 'proceed' };
    for (const { work, rerun } of around) {
      if (rerun === undefined) continue;
      const claimed = work.#claimed.get(operation.name)?.shift();
      if (claimed !== undefined) return { action: 'replay', claimed };
      if (rerun.onBlocked === null) continue;
      reportBlocked(journal);
      return { action: 'block' };
    }
    const listeners = around.map((frame) => frame.work.#track(operation, frame));
    const onEnd = (end: WorkEnd): void => {
      for (const listener of listeners) listener(end);
    };
    // Only the frames of the call's own waits, such as an approval, have a signal.
    const { signal, work } = around[0] as CodeFrame;
    return { action: 'proceed', signal, isUsedByLibrary: signal !== undefined, place: work.#place, onEnd };
  }

  /** Returns the function to call at the operation's end. */
  #track(operation: BegunWork, frame: CodeFrame): (end: WorkEnd) => void {
    const { name, kind } = operation;
    const resume = this.#hold.pause();
    frame.operations.push(operation);
    return ({ outcome, use, hasFailed, isReplayed }) => {
      resume();
      if (frame.isObserver === true) return;
      if (hasFailed) this.errors.set(this.ended.length, outcome);
      this.ended.push([name, kind, use, hasFailed && !isWait(kind)]);
      this.isRepeating = isReplayed;
    };
  }
}

export function outcomeOf(promise: PromiseLike<unknown>): Promise<StepOutcome> {
  return Promise.resolve(promise).then(
    (value) => ({ value }),
    (error: unknown) => ({ error }),
  );
}

export function valueOf(outcome: StepOutcome): unknown {
  if ('error' in outcome) throw outcome.error;
  return outcome.value;
}

function frameIn(journal: LibraryJournal): CodeFrame | undefined {
  const frame = frames.getStore();
  return frame?.work.journal === journal ? frame : undefined;
}

function outwardsFrom(frame: CodeFrame | undefined): CodeFrame[] {
  return frame === undefined ? [] : [frame, ...outwardsFrom(frame.work.caller)];
}

function reportBlocked(journal: LibraryJournal): void {
  for (const { rerun } of outwardsFrom(frameIn(journal))) rerun?.onBlocked?.();
}
