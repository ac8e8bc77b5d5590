/** One call of a step's function: its signal, and which code belongs to it across its `await`s. */
import { AsyncLocalStorage } from 'node:async_hooks';

interface Step {
  readonly running: StepScope<Step> | null;
}

const storage = new AsyncLocalStorage<StepScope<Step>>();
let open = 0;

export class StepScope<Operation extends Step> {
  /** The journal. */
  readonly owner: object;
  readonly operation: Operation;
  /** The steps that began inside it. */
  readonly inner: Operation[] = [];
  /** `abandoned`: nobody waits for the function any more, so it may begin nothing. Callbacks left behind by one that has `ended` are not part of it. */
  state: 'running' | 'ended' | 'abandoned' = 'running';
  /** Created lazily, since it costs more than the rest of a short step. */
  #abort: AbortController | null = null;

  constructor(owner: object, operation: Operation) {
    this.owner = owner;
    this.operation = operation;
  }

  get signal(): AbortSignal {
    return (this.#abort ??= new AbortController()).signal;
  }

  get isAborted(): boolean {
    return this.#abort?.signal.aborted === true;
  }

  abort(reason: unknown): void {
    (this.#abort ??= new AbortController()).abort(reason);
    for (const { running } of this.inner) running?.abort(reason);
  }

  abandon(reason: unknown): void {
    this.state = 'abandoned';
    this.abort(reason);
  }

  async run<T>(fn: () => T): Promise<Awaited<T>> {
    open += 1;
    try {
      return await storage.run(this, fn);
    } finally {
      if (this.state === 'running') this.state = 'ended';
      open -= 1;
      // Before Node.js 24, an enabled storage slows down every promise in the process.
      if (open === 0) storage.disable();
    }
  }
}

/** The try of the owner's step that the calling code belongs to, or null. */
export function enclosingScope(owner: object): StepScope<Step> | null {
  const found = open === 0 ? undefined : storage.getStore();
  return found?.owner === owner && found.state !== 'ended' ? found : null;
}
