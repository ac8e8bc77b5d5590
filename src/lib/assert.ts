/** Assertions of invariants. They stay enabled in production: an actor that fails one stops, and its node replays the ledger. */

export class InvariantBroken extends Error {
  override readonly name = 'InvariantBroken';
}

export function assert(condition: boolean, message: string): asserts condition {
  if (!condition) throw new InvariantBroken(message);
}

/** Makes a switch over a union exhaustive: a new member without a case does not compile. */
export function assertNever(value: never): never {
  throw new InvariantBroken(`unexpected value ${JSON.stringify(value)}`);
}

/** Asserts that a value exists. `what` and `id` are separate so that the message is built only on failure. */
export function present<T>(value: T | undefined | null, what: string, id = ''): T {
  if (value === undefined || value === null) throw new InvariantBroken(`${what}${id} is missing`);
  return value;
}
