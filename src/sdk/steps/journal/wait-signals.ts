/** Listens to the signals of open waits. Many waits may share one, and Node.js warns of more than ten listeners. */
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { Operation } from './operation.ts';

export class WaitSignals {
  readonly #waits = new Map<EventTarget | null, Set<Operation>>();
  readonly #listener: (event: Event) => void;

  constructor(onAbort: (operation: Operation) => void) {
    this.#listener = ({ target }) => this.#waits.get(target)?.forEach(onAbort);
  }

  /** Returns the function that stops listening for this wait. */
  listen(signal: AbortSignal, operation: Operation): () => void {
    const waits = getOrMake(this.#waits, signal, () => new Set<Operation>()).add(operation);
    sourcesOf(signal);
    // Adding the same listener again has no effect.
    signal.addEventListener('abort', this.#listener);
    return () => {
      if (!waits.delete(operation) || waits.size > 0) return;
      this.#waits.delete(signal);
      signal.removeEventListener('abort', this.#listener);
    };
  }
}

/** The latest suspended attempt for each signal. One entry each, so a signal that lives as long as the process retains one attempt. */
const suspended = new WeakMap<AbortSignal, () => void>();

/** Calls `onTimeout` if a timer aborts the signal after its task has suspended, as that of `AbortSignal.timeout` does. */
export function watchTimeouts(combined: AbortSignal, onTimeout: () => void): void {
  for (const signal of sourcesOf(combined)) {
    const listener = (): void => {
      if ((signal.reason as Partial<Error> | null)?.name === 'TimeoutError') suspended.get(signal)?.();
    };
    if (!suspended.has(signal)) signal.addEventListener('abort', listener, { once: true });
    suspended.set(signal, onTimeout);
  }
}

/** Also keeps the sources alive: Node.js may otherwise collect a timeout signal that only a combined one refers to, and its timer with it. */
const sources = new WeakMap<AbortSignal, readonly AbortSignal[]>();

/**
 * The signals that `AbortSignal.any` has combined into this one, or else the signal itself. One of them is usually the handler's, which the
 * suspension aborts, and the combined signal then never reports its timer. Only a private field of Node.js leads to them.
 */
function sourcesOf(signal: AbortSignal): readonly AbortSignal[] {
  return getOrMake(sources, signal, () => {
    const key = Object.getOwnPropertySymbols(signal).find(
      ({ description }) => description === 'kSourceSignals',
    );
    const references = (key === undefined ? undefined : Reflect.get(signal, key)) as
      | Iterable<WeakRef<AbortSignal>>
      | undefined;
    return references === undefined ? [signal] : [...references].flatMap((each) => each.deref() ?? []);
  });
}
