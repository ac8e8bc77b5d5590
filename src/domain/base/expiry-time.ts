/** When a task's `expiresMs` runs out. `tasks/expiry.ts` decides in which states that ends the task. */
import type { Task } from './state.ts';

/** In ledger time, or infinity for a task without the option. */
export function expiryTimeOf({ spec, retriedAt, submittedAt }: Task): number {
  return (retriedAt ?? submittedAt) + (spec.options?.expiresMs ?? Infinity);
}
