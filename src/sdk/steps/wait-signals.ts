/** Listens to the signals of open waits. Many waits may share one, and Node.js warns of more than ten listeners. */
import { getOrMake } from '../../lib/get-or-make.ts';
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
    // Adding the same listener again has no effect.
    signal.addEventListener('abort', this.#listener);
    return () => {
      if (!waits.delete(operation) || waits.size > 0) return;
      this.#waits.delete(signal);
      signal.removeEventListener('abort', this.#listener);
    };
  }
}
