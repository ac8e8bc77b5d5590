/**
 * Calls a program's hooks, so that nothing they do can change, delay or prevent the work. The result of the work bypasses them, and so
 * arrives in the same microtask as without hooks. A replay therefore does not depend on which hooks its agent has.
 */
import { present } from '../../lib/assert.ts';
import type { Log } from '../../runtime/messaging/log.ts';
import type { AroundHook, LogHook, TaskLogLine, Work, WorkOutcome } from './types.ts';

export interface HookOptions {
  readonly around?: readonly AroundHook[] | undefined;
  readonly onLog?: LogHook | undefined;
}

export class UserHooks {
  readonly #around: readonly AroundHook[];
  readonly #onLog: LogHook | undefined;
  readonly #log: Log;
  /** The names of the hooks that have had their warning. */
  readonly #warned = new Set<string>();

  constructor({ around = [], onLog }: HookOptions, log: Log) {
    this.#around = [...around];
    this.#onLog = onLog;
    this.#log = log;
  }

  get isEmpty(): boolean {
    return this.#around.length === 0 && this.#onLog === undefined;
  }

  /** Calls `fn` once, inside the hooks from `index` on. Returns or throws what `fn` does. */
  around<T>(work: Work, outcome: Promise<WorkOutcome>, fn: () => T, index = 0): T {
    const hook = this.#around[index];
    if (hook === undefined) return fn();
    const inner: { hasBegun: boolean; result?: { value: T } | { error: unknown } } = { hasBegun: false };
    const run = (): Promise<WorkOutcome> => {
      if (inner.hasBegun) return outcome;
      inner.hasBegun = true;
      try {
        inner.result = { value: this.around(work, outcome, fn, index + 1) };
      } catch (error) {
        inner.result = { error };
      }
      return outcome;
    };
    const name = `around.${index}`;
    void this.#call(name, () => hook(work, run));
    if (!inner.hasBegun) {
      // An async hook that has thrown is already rejected. Its error comes first, and makes the better warning.
      void Promise.resolve().then(() => this.#warn(name, 'has not called run synchronously'));
      void run();
    }
    const result = present(inner.result, 'result inside the hook ', name);
    if ('error' in result) throw result.error;
    return result.value;
  }

  logged(line: () => TaskLogLine): void {
    const onLog = this.#onLog;
    if (onLog !== undefined) void this.#call('onLog', () => onLog(line()));
  }

  async #call(name: string, hook: () => unknown): Promise<void> {
    try {
      await hook();
    } catch (error) {
      this.#warn(name, 'has thrown', { err: error });
    }
  }

  #warn(hook: string, problem: string, fields?: object): void {
    if (this.#warned.has(hook)) return;
    this.#warned.add(hook);
    this.#log.warn(
      { hook, ...fields },
      `the hook ${hook} ${problem}; the work runs anyway, and this is logged once`,
    );
  }
}
