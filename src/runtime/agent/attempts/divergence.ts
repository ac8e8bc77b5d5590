/**
 * Marks the error with which a replay is refused for changed code. An attempt that fails with such an error leaves its task diverged, if
 * the fleet's format allows that. The mark is kept beside the error, so that handlers see the error as they always have.
 */
import { given } from '../../../domain/base/fields.ts';
import { NAME_LENGTH_MAX } from '../../../domain/base/workflow-bounds.ts';
import { firstCharacters } from '../../../lib/cut-text.ts';
import type { NamedOperation } from '../../../domain/workflows/workflows-model.ts';
import { processWide } from '../../../lib/process-wide.ts';

export type { NamedOperation };

export interface Divergence {
  /** The first record that the replay did not reach, or null if the refusal names none. */
  readonly expected: NamedOperation | null;
  /** What the handler began in its place, or null if it ended or stalled. */
  readonly instead: NamedOperation | null;
}

const marks = processWide('divergences', () => new WeakMap<object, Divergence>());

export function markDivergence<E extends Error>(error: E, divergence: Divergence): E {
  marks.set(error, divergence);
  return error;
}

export function divergenceOf(thrown: unknown): Divergence | null {
  return (typeof thrown === 'object' && thrown !== null && marks.get(thrown)) || null;
}

/** The fields of the report. A name that is too long for a record must not get the report refused. */
export function reportedDivergence({
  expected,
  instead,
}: Divergence): Partial<Record<keyof Divergence, NamedOperation>> {
  const reported = (operation: NamedOperation | null): NamedOperation | undefined =>
    operation === null || operation.name === ''
      ? undefined
      : { ...given({ kind: operation.kind }), name: firstCharacters(operation.name, NAME_LENGTH_MAX) };
  return given({ expected: reported(expected), instead: reported(instead) });
}
