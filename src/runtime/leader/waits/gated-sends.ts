/**
 * The sends that wait at the gate, by their request keys and tickets. A client sends its waits right behind its messages. A wait that
 * overtook its message would be refused, and cost a second round trip, so it is opened only after the decision.
 */

/** Opens a wait. */
type Opener = () => void;

export class GatedSends {
  readonly #openers = new Map<string, Opener[]>();

  /** Returns the function to call when the send has been decided or refused. */
  add(names: readonly string[]): () => void {
    const openers: Opener[] = [];
    for (const name of names) this.#openers.set(name, openers);
    return () => {
      // A repeat of the send may have taken its names.
      for (const name of names) if (this.#openers.get(name) === openers) this.#openers.delete(name);
      for (const open of openers) open();
    };
  }

  /** Returns false, and never calls `open`, unless such a send waits. */
  defer(name: string | undefined, open: Opener): boolean {
    const openers = name === undefined || this.#openers.size === 0 ? undefined : this.#openers.get(name);
    openers?.push(open);
    return openers !== undefined;
  }
}
