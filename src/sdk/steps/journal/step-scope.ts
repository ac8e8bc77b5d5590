/** One call of a step's function: its signal, and which code belongs to it across its `await`s. */
import { AsyncLocalStorage } from 'node:async_hooks';

interface Step {
  readonly name: string;
  readonly running: StepScope<Step> | null;
  /** Whether an abort of its outer step for this reason leaves it alone. */
  ignores(reason: unknown): boolean;
}

const storage = new AsyncLocalStorage<StepScope<Step>>();

export class StepScope<Operation extends Step> {
  /** The scopes of its attempt. */
  readonly owner: object;
  readonly operation: Operation;
  /** The steps that began inside it. */
  readonly inner: Operation[] = [];
  /** `abandoned`: nobody waits for the function any more, so it may begin nothing. Callbacks left behind by one that has `ended` are not part of it. */
  state: 'running' | 'ended' | 'abandoned' = 'running';
  /** Identifies it in its log lines and in the record of its error. A scope that only pauses has none. */
  try: { readonly number: number; readonly startedAt: number } | undefined;
  /** The function has read its signal. */
  isSignalTaken = false;
  /** Created lazily, since it costs more than the rest of a short step. */
  #abort: AbortController | null = null;

  constructor(owner: object, operation: Operation) {
    this.owner = owner;
    this.operation = operation;
  }

  get step(): string {
    return this.operation.name;
  }

  get signal(): AbortSignal {
    return (this.#abort ??= new AbortController()).signal;
  }

  get isAborted(): boolean {
    return this.#abort?.signal.aborted === true;
  }

  abort(reason: unknown): void {
    (this.#abort ??= new AbortController()).abort(reason);
    for (const each of this.inner) if (!each.ignores(reason)) each.running?.abort(reason);
  }

  abandon(reason: unknown): void {
    this.state = 'abandoned';
    this.abort(reason);
  }

  /** After a failure the state stays `running` until the caller changes it, so that the try's other branches do not pass for the handler's. */
  async run<T>(fn: () => T): Promise<Awaited<T>> {
    const result = await storage.run(this, fn);
    if (this.state === 'running') this.state = 'ended';
    return result;
  }
}

/** The try of the owner's step that the calling code belongs to, or null. */
export function enclosingScope(owner: object): StepScope<Step> | null {
  const found = storage.getStore();
  return found?.owner === owner && found.state !== 'ended' ? found : null;
}
