/**
 * The steps and waits that belong to one call of the SDK. They are operations of the handler, and not inner steps, because a call must be
 * able to suspend. So this class tracks which code begins them. A replay that skips the call's loop can then still claim their records,
 * and the work that ran beside the call gets its ends in the recorded order.
 */
import { AsyncLocalStorage } from 'node:async_hooks';
import { isWait, recordKinds, type StepKind } from '../../domain/workflows/step-kinds.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import type { SavedValue } from '../../runtime/agent/workflows/workflow-attempt.ts';
import { Deadline } from '../../sdk/steps/journal/deadline.ts';
import type { Journal } from '../../sdk/steps/journal/journal.ts';
import {
  forever,
  Operation,
  type Behaviour,
  type StepOutcome,
  type StepTry,
} from '../../sdk/steps/journal/operation.ts';

/** `hasThrown`: it is a step, `start` or `send` whose record is a failure. */
export type EndedOperation = readonly [name: string, kind: StepKind, use: number, hasThrown: boolean];

export interface FrameOptions {
  /** Withdraws the waits that the code begins, and ends the pauses of its steps. */
  readonly signal?: AbortSignal;
  /** Every replay runs this code as part of the handler, so its operations are not the call's. */
  readonly isObserver?: boolean;
  /** Set when the code runs again for a call that has ended. It gets recorded ends, and can have no effect. */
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
  readonly operations: Operation[];
  /** The names of the calls that it has made, directly or not. */
  readonly calls: string[];
  hasReturned: boolean;
}

/** Code between two operations may be awaiting a wait of the handler, so it keeps the attempt from suspending only for this long. */
const BUSY_MS_MAX = 60_000;

const frames = new AsyncLocalStorage<CodeFrame>();
const busyByJournal = new WeakMap<Journal, Set<CallWork>>();
/** The running attempts that have made a call. Before Node.js 24, an enabled storage slows down every promise in the process. */
const users = new Set<Journal>();

export class CallWork {
  readonly journal: Journal;
  /** The step inside which the call is made, or null. */
  readonly scope: StepTry | null;
  /** The tool or callback of another call that makes this one. */
  readonly caller: CodeFrame | undefined;
  /** In the order of their ends. */
  readonly ended: EndedOperation[] = [];
  /** What those threw, by their index in `ended`. */
  readonly errors = new Map<number, unknown>();
  /** Whether the latest end came from a record, and no step has run since. An earlier attempt has then been here. */
  isRepeating = false;
  readonly #open = new Set<Operation>();
  readonly #busy: Set<CallWork>;
  readonly #busyLimit: Deadline;
  /** For each name, the recorded ends that code which runs again has yet to ask for. */
  readonly #claimed = new Map<string, Promise<StepOutcome>[]>();

  constructor(journal: Journal) {
    const frame = frameIn(journal);
    this.journal = journal;
    this.scope = journal.scopes.current;
    this.caller = frame?.hasReturned === true && frame.rerun === undefined ? undefined : frame;
    this.#busyLimit = new Deadline(journal.attempt, 'ledger', () => journal.scopes.handler.schedule());
    this.#busy = getOrMake(busyByJournal, journal, () => {
      const busy = new Set<CallWork>();
      journal.intercept = (operation) => CallWork.#intercept(journal, operation);
      journal.work.isExpected = () =>
        [...busy].some((each) => each.#open.size === 0 && !each.#busyLimit.hasPassed(BUSY_MS_MAX));
      if (!journal.attempt.isEnding) users.add(journal);
      journal.work.onOver = () => {
        for (const each of busy) each.#busyLimit.reset();
        users.delete(journal);
        if (users.size === 0) frames.disable();
      };
      return busy;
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
      if (!users.has(this.journal)) return await code();
      // Awaited inside, so that a thenable also runs in the frame.
      return await frames.run(frame, async () => await code());
    } finally {
      frame.hasReturned = true;
    }
  }

  /** While somebody waits for the call, its plain I/O keeps the attempt from suspending for a wait beside it. */
  setAwaited(isAwaited: boolean): void {
    this.#busyLimit.reset();
    if (isAwaited) this.#busy.add(this);
    else if (this.#busy.delete(this)) this.journal.scopes.handler.schedule();
  }

  /** Whether a step or wait of this name had begun in an earlier attempt, or in an earlier try of the outer step. */
  hasRecord(name: string): boolean {
    const { records } = this.journal;
    return records.get(records.nameOf({ name, use: 1 })) !== undefined;
  }

  /** The saved result of a step, or undefined. */
  resultOf(name: string): unknown {
    const saved = this.journal.records.get(name);
    return saved?.kind === 'step' ? saved.value : undefined;
  }

  /** What an earlier attempt gave to `note`. */
  noted(name: string): unknown {
    const saved = this.journal.records.get(name);
    return saved?.kind === recordKinds.part ? JSON.parse(saved.value as string) : undefined;
  }

  /** Saves JSON text that has no place among the ends. Agents of release 0.4.0 ignore it, and a retry from an earlier step forgets it. */
  note(name: string, json: string, urgency: 'lazily' | 'beforeEffects'): void {
    const { attempt, names, outbox, recorder, records, scopes } = this.journal;
    if (attempt.isEnding || !recorder.isOrdered || !names.reserveSpare(name)) return;
    const place = recorder.checkpoint(scopes.sequencerOf(this.scope).delivered, false);
    const record = { name, kind: recordKinds.part, value: json, ...place };
    outbox.add({ values: [record] }, urgency, Buffer.byteLength(JSON.stringify(json)));
    if (this.scope !== null) records.addInner(record);
  }

  /** Like a step's failure, that of a call is saved only if the handler goes on. Otherwise the task's retry continues the call. */
  noteIfHandled(name: string, json: string): void {
    const operation = new Operation(name, { kind: 'call' } as Behaviour, null);
    operation.isObserved = true;
    const store = (): boolean => {
      this.note(name, json, 'beforeEffects');
      return false;
    };
    this.journal.failures.add({ operation, error: new Error(name), store });
  }

  /** False if a repair has forgotten one of these ends, or if it was a failure that the handler did not go on from. */
  areRecorded(operations: readonly EndedOperation[]): boolean {
    const { records } = this.journal;
    return operations.every(([name, kind, use, hasThrown]) => {
      const saved = records.get(records.nameOf({ name, use }));
      if (saved?.kind !== (hasThrown ? recordKinds.failure : kind)) return false;
      return saved.journal === undefined || saved.journal.order !== undefined;
    });
  }

  /** Claims the records of an ended call. Each promise resolves in the turn of its end, with its record or its error. */
  claim(operations: readonly EndedOperation[]): Promise<StepOutcome>[] {
    const behaviour = { replay: (saved: SavedValue) => ({ value: saved }), run: forever };
    return operations.map(([name, kind]) => {
      const begin = (): Promise<StepOutcome> =>
        outcomeOf(frames.run(this.frame(), () => this.journal.begin(name, kind, () => behaviour)));
      const uses = getOrMake(this.#claimed, name, () => []);
      // A name is free again only when its step has failed.
      const outcome = uses.at(-1)?.then(begin) ?? begin();
      uses.push(outcome);
      return outcome;
    });
  }

  /** Stops code that runs again for an ended call, and has come to something that it may not do. */
  block(): Promise<never> {
    for (const { rerun } of outwardsFrom(frameIn(this.journal))) rerun?.onBlocked?.();
    return forever();
  }

  static #intercept(journal: Journal, operation: Operation): Promise<unknown> | null {
    const around = outwardsFrom(frameIn(journal)).filter(({ work }) => work.scope === operation.scope);
    for (const { work, rerun } of around) {
      if (rerun === undefined) continue;
      const recorded = work.#claimed.get(operation.name)?.shift();
      if (recorded !== undefined) return replayed(operation, recorded);
      if (rerun.onBlocked !== null) return work.block();
    }
    const signal = operation.behaviour.signal ?? around[0]?.signal;
    if (signal !== undefined && journal.isOrdered) Object.assign(operation.behaviour, { signal });
    for (const frame of around) frame.work.#track(operation, frame);
    return null;
  }

  #track(operation: Operation, frame: CodeFrame): void {
    const { name, kind, promise } = operation;
    frame.operations.push(operation);
    this.#open.add(operation);
    this.#busyLimit.reset();
    const onEnd = (outcome: unknown): void => {
      const { use, hasFailed } = operation;
      this.#open.delete(operation);
      if (frame.isObserver === true) return;
      if (hasFailed) this.errors.set(this.ended.length, outcome);
      this.ended.push([name, kind, use, hasFailed && !isWait(kind)]);
      this.isRepeating = operation.hasRecordedEnd && operation.running === null;
    };
    // The promise's own `then` would count as the handler awaiting it.
    void Promise.prototype.then.call(promise, onEnd, onEnd);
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

function frameIn(journal: Journal): CodeFrame | undefined {
  const frame = frames.getStore();
  return frame?.work.journal === journal ? frame : undefined;
}

function outwardsFrom(frame: CodeFrame | undefined): CodeFrame[] {
  return frame === undefined ? [] : [frame, ...outwardsFrom(frame.work.caller)];
}

function replayed(operation: Operation, recorded: Promise<StepOutcome>): Promise<unknown> {
  void recorded
    .then((end) => ('error' in end ? end : operation.behaviour.replay(end.value as SavedValue, operation)))
    .catch((error: unknown) => ({ error }))
    .then((outcome) => operation.settle(outcome));
  return operation.promise;
}
