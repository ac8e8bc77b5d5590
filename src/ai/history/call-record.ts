/** The record of an ended call: everything that the handler saw of it, in order. `replay-call.ts` shows it to the handler again. */
import { SAVED_VALUE_BYTES_MAX } from '../../domain/base/workflow-bounds.ts';
import type { StepOutcome } from '../../sdk/steps/library.ts';
import { joined } from '../deltas.ts';
import type { Part, ValuePath } from '../sdk.ts';
import type { CallWork, EndedOperation, CodeFrame } from './call-work.ts';
import { TableWriter, type Ref, type ValueRow, type Surroundings } from './value-table.ts';

/** What a function of the loop did. Only observers lack it. */
export interface Rerun {
  readonly calls: readonly string[];
  /** It, or work that it began, went on after the call's end. */
  readonly isOpen: boolean;
}

/** `at`: how many of the call's operations had ended before it. */
export type CallEvent =
  | readonly [at: number, 'part', Ref]
  /** The promises of a stream's result have settled. */
  | readonly [at: number, 'fields']
  /** The function at this path in the options was called. */
  | readonly [at: number, 'call', id: number, ValuePath, args: Ref, Rerun?]
  | readonly [at: number, 'return', id: number];

/** What the function returned: a promise of a value, the result of a stream, or a promise of that. */
export type ResultKind = 'value' | 'stream' | 'promisedStream';

export interface EndedCall {
  readonly operations: readonly EndedOperation[];
  /** Missing if the values could not be saved. A replay then runs the loop over the saved steps, and lets it add none. */
  readonly seen?: {
    readonly kind: ResultKind;
    readonly madeBy?: string | undefined;
    readonly events: readonly CallEvent[];
    /** A `StepOutcome` for each promise of a stream's result. */
    readonly fields: Readonly<Record<string, Ref>>;
    readonly outcome: Ref;
    readonly rows: readonly ValueRow[];
  };
}

/**
 * Whether a replay of the ended call runs a function again.
 * - `observer`: yes, as part of the handler.
 * - `always`: yes, but only through its recorded steps, for what it does to the handler's variables.
 * - `ifSteps`: like `always` if it began a step or wait, and otherwise not.
 */
export type Repetition = 'observer' | 'always' | 'ifSteps';

export interface Invocation {
  readonly path: ValuePath;
  readonly args: readonly unknown[];
  repetition: Repetition;
  readonly signal?: AbortSignal;
}

export function recordName(call: string): string {
  return `${call} (result)`;
}

export class CallRecorder {
  /** Why the values cannot be saved, or null. */
  obstacle: string | null = null;
  /** The function of the SDK, if it is known. */
  madeBy: string | undefined;
  readonly #work: CallWork;
  readonly #name: string;
  /** Null if the call needs no record, or has one. */
  #table: TableWriter | null;
  /** Only at the end is it known which functions have begun steps, and where a run of deltas stops. */
  readonly #events: (() => CallEvent | null)[] = [];
  #deltas: { part: Part; readonly at: number; readonly index: number } | undefined;
  #fields: Record<string, Ref> = {};

  constructor(work: CallWork, name: string, around: Surroundings | null) {
    this.#work = work;
    this.#name = name;
    this.#table = around && new TableWriter(around);
  }

  /** The call gets no record. */
  discard(): void {
    this.#table = null;
  }

  stepEnded(name: string, result: unknown): void {
    this.#table?.addStep(name, result);
  }

  /** Runs a function from the call's options. */
  async invoke<T>(invocation: Invocation, code: (frame: CodeFrame) => T): Promise<Awaited<T>> {
    const { path, args, signal } = invocation;
    const work = this.#work;
    const isObserver = invocation.repetition === 'observer';
    const frame = work.frame({ isObserver, ...(signal && { signal }) });
    const [at, id] = [work.ended.length, this.#events.length];
    const isKept = (): boolean =>
      invocation.repetition !== 'ifSteps' || frame.operations.length + frame.calls.length > 0;
    const ref = isKept() ? this.#add(args) : null;
    const copy = ref === null ? args.map(withOwnSteps) : null;
    this.#events.push(() => {
      if (!isKept()) return null;
      const event = [at, 'call', id, path, ref ?? this.#add(copy)] as const;
      const isOpen =
        (!frame.hasReturned && signal?.aborted !== true) || frame.operations.some((each) => each.isOpen);
      return isObserver ? event : [...event, { calls: frame.calls, isOpen }];
    });
    try {
      return await work.run(frame, () => code(frame));
    } finally {
      const event = [work.ended.length, 'return', id] as const;
      this.#events.push(() => (isKept() ? event : null));
    }
  }

  part(part: Part): void {
    const at = this.#work.ended.length;
    const last = this.#deltas;
    const longer = last?.at === at && last.index === this.#events.length - 1 ? joined(last.part, part) : null;
    if (last !== undefined && longer !== null) last.part = longer;
    else if (part.type.endsWith('-delta')) {
      const deltas = (this.#deltas = { part: { ...part }, at, index: this.#events.length });
      this.#events.push(() => [at, 'part', this.#add(deltas.part)]);
    } else {
      const ref = this.#add(part);
      this.#events.push(() => [at, 'part', ref]);
    }
  }

  fields(fields: ReadonlyMap<string, StepOutcome>): void {
    const at = this.#work.ended.length;
    this.#fields = Object.fromEntries(Array.from(fields, ([name, outcome]) => [name, this.#add(outcome)]));
    this.#events.push(() => [at, 'fields']);
  }

  save(kind: ResultKind, outcome: StepOutcome, hasFailed: boolean): void {
    if (this.#table === null) return;
    const work = this.#work;
    const operations = work.ended;
    const events = this.#events.map((event) => event()).filter((event) => event !== null);
    const seen = {
      kind,
      madeBy: this.madeBy,
      events,
      fields: this.#fields,
      outcome: this.#add(outcome),
      rows: this.#table.rows,
    };
    let json = JSON.stringify({ operations, seen } satisfies EndedCall);
    if (!fits(json)) this.obstacle ??= 'it is too large';
    if (this.obstacle !== null) {
      json = JSON.stringify({ operations } satisfies EndedCall);
      work.journal.attempt.warn(
        `the result of ${this.#name} is not saved whole, because ${this.obstacle}; each replay computes it again from the saved answers and tool results`,
      );
    }
    this.discard();
    if (!fits(json)) return;
    // Unless the handler goes on from a failed call, the task's retry continues it.
    work.note(recordName(this.#name), json, hasFailed ? 'ifHandled' : 'lazily');
  }

  #add(value: unknown): Ref {
    if (this.#table === null || this.obstacle !== null) return -1;
    try {
      return this.#table.add(value);
    } catch (error) {
      this.obstacle = (error as Error).message;
      return -1;
    }
  }
}

/** A fleet may have no space for a larger value, and its refusal would fail the task. */
function fits(json: string): boolean {
  return Buffer.byteLength(JSON.stringify(json)) <= SAVED_VALUE_BYTES_MAX;
}

/** The SDK passes the list of steps to which it goes on adding. */
function withOwnSteps(argument: unknown): unknown {
  const { steps } = Object(argument) as { readonly steps?: unknown };
  return Array.isArray(steps) ? { ...(argument as object), steps: steps.slice() } : argument;
}
