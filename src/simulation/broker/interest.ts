/** The subscription index, a trie over subject tokens. `*` matches one token, and a final `>` one or more. */

export interface Interested {
  /** Subscription order, which is also delivery order. */
  readonly number: number;
  readonly subject: string;
}

export class Interest<T extends Interested> {
  /** Subscriptions whose subject ends at this node. */
  readonly #here = new Set<T>();
  readonly #below = new Map<string, Interest<T>>();

  add(one: T, [token, ...rest] = one.subject.split('.')): void {
    if (token === undefined) this.#here.add(one);
    else {
      const next = this.#below.get(token) ?? new Interest<T>();
      this.#below.set(token, next);
      next.add(one, rest);
    }
  }

  remove(one: T, [token = '', ...rest] = one.subject.split('.')): void {
    const next = this.#below.get(token);
    if (this.#here.delete(one) || next === undefined) return;
    next.remove(one, rest);
    if (next.#here.size + next.#below.size === 0) this.#below.delete(token);
  }

  /** The matching subscriptions, in subscription order. */
  match(subject: string): readonly T[] {
    const tokens = subject.split('.');
    const found: T[] = [];
    const visit = (node: Interest<T> | undefined, depth: number): void => {
      const token = tokens[depth];
      if (node === undefined) return;
      if (token === undefined) found.push(...node.#here);
      else {
        if (token !== '*' && token !== '>') visit(node.#below.get(token), depth + 1);
        visit(node.#below.get('*'), depth + 1);
        visit(node.#below.get('>'), tokens.length);
      }
    };
    visit(this, 0);
    return found.sort((a, b) => a.number - b.number);
  }
}
