/**
 * Marks the error with which a replay is refused for changed code. An attempt that fails with such an error leaves its task diverged, if
 * the fleet's format allows that. The mark is kept beside the error, so that handlers see the error as they always have.
 */

/** A step, wait, child or message of a workflow. */
export interface NamedOperation {
  /** A key of `stepKinds`, if it is known. */
  readonly kind?: string;
  readonly name: string;
}

export interface Divergence {
  /** The first record that the replay did not reach, or null if the refusal names none. */
  readonly expected: NamedOperation | null;
  /** What the handler began in its place, or null if it ended or stalled. */
  readonly instead: NamedOperation | null;
}

const marks = new WeakMap<object, Divergence>();

export function markDivergence<E extends Error>(error: E, divergence: Divergence): E {
  marks.set(error, divergence);
  return error;
}

export function divergenceOf(thrown: unknown): Divergence | null {
  return (typeof thrown === 'object' && thrown !== null && marks.get(thrown)) || null;
}
