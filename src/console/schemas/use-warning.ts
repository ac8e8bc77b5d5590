/** The warning of a form whose value differs from its schema. It never blocks the form, since the agent's schema may convert the value. */
import { useEffect, useState } from 'preact/hooks';
import type { mismatchOf } from './mismatch.ts';
import type { Form } from './outline.ts';

/** `value` is undefined while the field is empty or is not JSON. The validator is loaded with the first schema. */
export function useWarning(form: Form | undefined, value: unknown): string | undefined {
  const [validator, setValidator] = useState<{ readonly mismatchOf: typeof mismatchOf }>();
  const hasSchema = form !== undefined;
  useEffect(() => {
    // If it cannot be loaded, the form works without warnings.
    if (hasSchema) import('./mismatch.ts').then(setValidator, () => setValidator(undefined));
  }, [hasSchema]);
  const mismatch = form === undefined || value === undefined ? undefined : validator?.mismatchOf(form, value);
  return mismatch && `The agent may refuse this: ${mismatch}.`;
}
