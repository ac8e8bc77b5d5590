/** What `continueAsNew` returns. A handler that returns it ends its task, and starts the successor. */
export class Continuation {
  /** @internal */
  readonly payload: unknown;
  /** Keeps other objects from passing for one. */
  // oxlint-disable-next-line no-unused-private-class-members -- It exists only in the type.
  declare private readonly brand: never;

  /** @internal */
  constructor(payload: unknown) {
    this.payload = payload;
  }
}
