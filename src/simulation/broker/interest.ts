/** Who subscribes to what: a trie over the tokens of subjects. `*` stands for one token, `>` at the end for one or more. */

export interface Interested {
  /** Order of subscribing; who came first hears first. */
  readonly number: number;
  readonly subject: string;
}

export class Interest<T extends Interested> {
  /** Those whose subject ends here. */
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

  /** In order of subscribing. */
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
