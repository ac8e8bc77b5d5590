/** Marks the error with which a schema has refused the payload of a task. The mark is kept beside the error, so that wrappers see no difference. */
import { processWide } from '../../lib/process-wide.ts';

const refusals = processWide('refusedPayloads', () => new WeakSet<object>());

export function markRefusedPayload<E extends Error>(error: E): E {
  refusals.add(error);
  return error;
}

export function isRefusedPayload(thrown: unknown): boolean {
  return typeof thrown === 'object' && thrown !== null && refusals.has(thrown);
}
