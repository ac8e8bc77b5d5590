/** What a type with `approval` asks of its agent before the handler runs. Clients load types, and none of the agent's code. */

export interface ApprovalGate {
  /**
   * False if the task has its type's approval, continues another task, or has recorded a step or wait. Work that has already `begun` in
   * this attempt belongs to a wrapper around the handler, and so does not show that the handler has ever run.
   */
  isNeeded(begun: (name: string) => boolean): boolean;
  /** Ends the attempt with this error. */
  fail(error: unknown): void;
  /** Ends the attempt with a request for the vote. `payload` is the handler's, as plain JSON, if that is not the stored one. Throws `INVALID`. */
  request(approval: unknown, payload?: unknown): void;
  /** Whether the type's `defaults` are yet to be applied to the task. They come before the approval. */
  needsDefaults(): boolean;
  /** Ends the attempt with them and returns true, unless they add nothing to the submitter's options. Throws `INVALID`. */
  giveDefaults(defaults: unknown): boolean;
}

/** For a handler that runs outside a fleet: in a unit test, or in the check of a run that has steps. */
export const openGate = (): ApprovalGate => ({
  isNeeded: () => false,
  fail: () => undefined,
  request: () => undefined,
  needsDefaults: () => false,
  giveDefaults: () => false,
});
