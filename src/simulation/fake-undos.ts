/** The undos of `fakeContext`. Each runs once, and an error of one reaches the test after the others have run. */
import type { StepRules } from '../sdk/definition/definition.ts';
import { declarationOf, isFinalError, isRefusal, undoMistakes } from '../sdk/steps/library.ts';
import type { ChildOutcome, StepInfo, StepOptions } from '../sdk/steps/steps.ts';
import { isCancellation } from '../values/errors/cancelled.ts';
import { classesIn } from '../values/errors/error-class.ts';
import { ConclaveError } from '../domain/base/errors.ts';

/** The position of the options among the arguments of each function that can declare an undo. */
export const optionsAt = { step: 2, call: 2, start: 2, send: 3, sendMany: 3, request: 3 } as const;

interface Host {
  readonly rules: () => StepRules;
  readonly keyOf: (name: string) => string;
  readonly isInStep: () => boolean;
  readonly run: (name: string, fn: (info: StepInfo) => unknown) => Promise<unknown>;
}

export class FakeUndos {
  readonly #host: Host;
  #pending: { readonly name: string; readonly undo: (info: StepInfo) => unknown }[] = [];
  /** The errors of steps that are final, and those of commits whose outcome is unknown. */
  readonly #verdicts = new Map<unknown, boolean>();
  readonly #begun: Promise<unknown>[] = [];
  #isWorkflow = false;

  constructor(host: Host) {
    this.#host = host;
  }

  /** Runs the work, and notes what its options declare. */
  async around(
    kind: keyof typeof optionsAt,
    args: readonly unknown[],
    work: () => unknown,
  ): Promise<unknown> {
    const name = args[0] as string;
    const options = (args[optionsAt[kind]] ?? {}) as StepOptions & { readonly settled?: boolean };
    const declared = declarationOf(options);
    if (declared === undefined && !this.#host.isInStep())
      this.#refuseIfPending((names) => undoMistakes.undeclared(`${kind} ${name}`, names));
    const add = (target: string, fields: object): void => {
      const undo = declared?.undo;
      const all = { ...fields, stepKey: this.#host.keyOf(target) };
      if (undo) this.#pending.push({ name: target, undo: (info) => undo({ ...info, ...all } as never) });
    };
    const working = (async () => await work())();
    // An undo must not overtake its step, nor another of a failed `Promise.all`.
    if (declared?.role === 'undo') this.#begun.push(working);
    try {
      const result = await working;
      if (declared?.role === 'commits') this.commit();
      if (kind !== 'call') add(name, { result });
      else
        for (const [index, each] of (Array.isArray(args[1]) ? (result as unknown[]) : [result]).entries()) {
          const {
            id = name,
            status,
            result: own,
          } = (
            options.settled === true ? each : { status: 'completed', result: each }
          ) as Partial<ChildOutcome>;
          if (status === 'completed') add(`${name}[${index}]`, { id, index, result: own });
        }
      return result;
    } catch (error) {
      const listed = [...classesIn(options.errors ?? [], 'step'), ...(this.#host.rules().errors ?? [])];
      const isRefused = isRefusal(error, listed);
      if (declared?.role === 'commits') this.#verdicts.set(error, isRefused);
      else if ((options.retries ?? options.atMostOnce) !== undefined || isFinalError(error, listed))
        this.#verdicts.set(error, true);
      if (!isRefused && kind !== 'call') add(name, { result: undefined });
      throw error;
    }
  }

  commit(): void {
    this.#pending = [];
  }

  async undoAll(): Promise<void> {
    await Promise.allSettled(this.#begun.splice(0));
    const errors: unknown[] = [];
    for (const { name, undo } of this.#pending.splice(0).reverse())
      await this.#host.run(`${name} (undo)`, undo).catch((error: unknown) => errors.push(error));
    if (errors.length > 0) throw errors[0];
  }

  /** Calls the function of a workflow, and runs its undos if a final error or `Cancelled` leaves it. */
  async runWorkflow(run: () => unknown): Promise<unknown> {
    this.#isWorkflow = true;
    let result: unknown;
    try {
      result = await run();
    } catch (error) {
      if (
        this.#verdicts.get(error) ??
        (isCancellation(error) || isFinalError(error, this.#host.rules().errors))
      )
        await this.undoAll();
      throw error;
    }
    this.#refuseIfPending(undoMistakes.uncommitted);
    return result;
  }

  /** Calls a method of an actor, and runs its undos if it throws. */
  async runMethod(run: () => unknown): Promise<unknown> {
    try {
      return await run();
    } catch (error) {
      if (this.#verdicts.get(error) !== false) await this.undoAll();
      throw error;
    }
  }

  #refuseIfPending(text: (names: readonly string[]) => string): void {
    if (this.#isWorkflow && this.#pending.length > 0)
      throw new ConclaveError('INVALID', text(this.#pending.map(({ name }) => name)));
  }
}
