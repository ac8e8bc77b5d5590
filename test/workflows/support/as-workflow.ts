/** What the mode `workflow` adds to a generated program: more retries, exact values, `now()` and `uuid()`. */
import { isDeepStrictEqual } from 'node:util';
import type { StepOptions, TaskContext } from '../../../src/index.ts';
import { variesByAttempt } from './features.ts';
import type { Step } from './programs.ts';
import type { Run } from './run.ts';

/** The default tries have a test of their own: `differential-outages.test.ts`. */
const MORE_RETRIES = 5;

/** The steps with two retries get five. Those that would use up their tries still do. */
export function withMoreRetries<Part>(part: Part): Part {
  if (typeof part !== 'object' || part === null) return part;
  if (Array.isArray(part)) return part.map(withMoreRetries) as Part;
  const step = part as Partial<Step>;
  if (step.kind !== 'step')
    return Object.fromEntries(
      Object.entries(part).map(([key, each]) => [key, withMoreRetries(each)]),
    ) as Part;
  // The type's expected error would get none of them.
  if (step.retries !== 2 || step.errorClass === 'listed') return part;
  return {
    ...part,
    retries: MORE_RETRIES,
    failingTries: step.failingTries! > 2 ? MORE_RETRIES + 1 : step.failingTries,
  };
}

/** Leaves out what the type must supply, and a `retries: 0` where its default must not apply. */
export function leftToType(step: Step, options: StepOptions, { isInner }): StepOptions {
  const { errors: _, retries, backoff, ...rest } = options;
  const isExempt = isInner || (step.errorClass === 'listed' && step.hasOutage !== true);
  if (retries === 0 && isExempt) return rest;
  return { ...rest, retries, backoff };
}

export function exactValueOf(state: string) {
  return {
    state,
    at: new Date(state.length * 1e11),
    seen: new Map([[2n ** 70n, new Set([state, undefined])]]),
    bytes: Buffer.from(state),
    gap: undefined,
  };
}

/** The state in a value of `exactValueOf`, which must have come back as it was. */
export function stateIn(run: Run, value: unknown): string {
  const { state } = value as { state: string };
  if (!isDeepStrictEqual(value, exactValueOf(state))) run.differ('value changed', state);
  return state;
}

/** Watches `now()` and `uuid()` at the operations that one attempt begins. */
export class StableValueWatch {
  readonly #run: Run;
  readonly #context: TaskContext;
  readonly #seen = new Map<string, number>();
  #latest = 0;

  constructor(run: Run, context: TaskContext) {
    this.#run = run;
    this.#context = context;
  }

  begins(id: string): void {
    const run = this.#run;
    const [now, uuid] = [this.#context.now(), this.#context.uuid(id)];
    if (now < this.#latest) run.differ('time goes back', `at ${id}`);
    this.#seen.set(id, (this.#latest = now));
    const stored = run.times.get(id) ?? now;
    if (stored !== now && !variesByAttempt(run.program.features))
      run.differ('time changed', `${id} began at ${stored}, and now at ${now}`);
    if ((run.uuids.get(id) ?? uuid) !== uuid) run.differ('uuid changed', id);
    run.uuids.set(id, uuid);
  }

  /** Call when the handler gets a step's result. The ends before that step are then stored, so its time is fixed. */
  stored(id: string): void {
    if (this.#seen.has(id)) this.#run.times.set(id, this.#seen.get(id)!);
  }
}
