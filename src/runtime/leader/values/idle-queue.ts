/**
 * Idle tasks, longest idle first. It is a linked list, because its first task may stay for weeks while others come and go, which
 * `firstEntry` does not allow for a map.
 */
import type { TaskId } from '../../../domain/base/ids.ts';

export interface IdleTask {
  readonly id: TaskId;
  /** Ledger time. */
  readonly since: number;
  readonly bytes: number;
}

interface Link extends IdleTask {
  previous: Link | null;
  next: Link | null;
}

export class IdleQueue {
  readonly #links = new Map<TaskId, Link>();
  #first: Link | null = null;
  #last: Link | null = null;
  #bytes = 0;

  get bytes(): number {
    return this.#bytes;
  }

  get first(): IdleTask | null {
    return this.#first;
  }

  has(id: TaskId): boolean {
    return this.#links.has(id);
  }

  /** The task must not be in the queue. */
  push({ id, since, bytes }: IdleTask): void {
    const link: Link = { id, since, bytes, previous: this.#last, next: null };
    if (this.#last === null) this.#first = link;
    else this.#last.next = link;
    this.#last = link;
    this.#links.set(id, link);
    this.#bytes += bytes;
  }

  delete(id: TaskId): void {
    const link = this.#links.get(id);
    if (link === undefined) return;
    const { previous, next } = link;
    if (previous === null) this.#first = next;
    else previous.next = next;
    if (next === null) this.#last = previous;
    else next.previous = previous;
    this.#links.delete(id);
    this.#bytes -= link.bytes;
  }
}
