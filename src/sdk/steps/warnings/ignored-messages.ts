/**
 * Notices a message that the loser of a race has taken before `continueAsNew`. The successor gets only unread messages, so that one is lost.
 * A listener that only sets a variable looks the same, and so the message cannot simply be passed on.
 */
import type { Operation } from '../journal/operation.ts';

export class IgnoredMessages {
  /** The waits that another outcome had overtaken when their message came, each with how often it had been awaited by then. */
  readonly #waits = new Map<Operation, number>();

  add(wait: Operation): void {
    this.#waits.set(wait, wait.awaits);
  }

  /** Call when the handler begins work, or returns, in reaction to this outcome. */
  actedOn(cause: Operation | null): void {
    if (cause !== null) this.#waits.delete(cause);
  }

  warning(): string | null {
    const [wait] = [...this.#waits].find(([each, awaits]) => each.awaits === awaits) ?? [];
    return wait === undefined
      ? null
      : `receive ${wait.name} took a message that led to no step or wait, and the successor does not get it; if it had lost a race, use one receive with a list of types and timeoutMs, or withdraw the loser with a signal`;
  }
}
