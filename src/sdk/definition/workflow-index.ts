/** The index of a workflow: what its functions make of the payload, and what its handler has changed since. Each replay computes it again. */
import { invalidField } from '../../domain/base/errors.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import { accessOf } from './context.ts';
import { indexerOf, type IndexFunctions } from './indexing.ts';

/** Makes the attempt store the index with its writes, and adds the function `index` to the context. */
export function indexWorkflow(functions: IndexFunctions<never>, payload: unknown, context: object): void {
  const attempt = accessOf(context).workflow?.();
  const indexer = attempt && indexerOf(functions, attempt, () => payload);
  // The handler may change its payload, so the functions run before it.
  const initial = indexer?.(undefined);
  const changed: Record<string, () => unknown> = {};
  const holder = initial && { current: initial };
  if (attempt !== undefined && holder !== undefined) attempt.keepIndex?.(holder);
  const index = (fields: object): void => {
    checkNames(fields, Object.fromEntries(Object.keys(functions).map((name) => [name, true])), 'index');
    if ((attempt?.writer?.() ?? null) !== null)
      throw invalidField(
        'index',
        'must be called outside a step, because a replay does not run the step again',
      );
    if (attempt === undefined || holder === undefined || initial?.error !== undefined) return;
    for (const [name, value] of Object.entries(fields)) {
      const copy: unknown = value instanceof Date ? value.getTime() : value;
      changed[name] = () => copy;
    }
    const later =
      indexerOf(changed as IndexFunctions<never>, attempt, () => null)?.(undefined) ?? holder.current;
    holder.current =
      later.error === undefined ? { ...later, values: { ...initial?.values, ...later.values } } : later;
  };
  Object.assign(context, { index });
}
