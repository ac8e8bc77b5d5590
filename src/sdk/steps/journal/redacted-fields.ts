/** What happens when a handler uses a field that a stored error has lost to redaction. */
import type { HandlerWarnings } from '../warnings/handler-warnings.ts';
import { misuse } from './names.ts';
import type { OpenWork } from './open-work.ts';
import type { Operation } from './operation.ts';
import type { Scopes } from './scopes.ts';

interface Parts {
  readonly scopes: Scopes;
  readonly work: OpenWork;
  readonly warnings: HandlerWarnings;
}

/** Outside steps it only warns, since the text may lead to nothing but a step that is saved already. */
export function usingRedacted({ scopes, work, warnings }: Parts, source: Operation, field: string): void {
  const subject = `the field ${field} of the stored error of ${source.kind} ${source.name}`;
  const advice = 'catch the error inside the step that throws it, and return what you need';
  const scope = scopes.current;
  if (scope === null) {
    warnings.once(`redacted ${field}`, `${subject} is redacted, so a text made of it is wrong; ${advice}`);
    return;
  }
  const error = misuse(`step ${scope.step} uses ${subject}, which is redacted; ${advice}`);
  // A `catch` would take this for a failure of the step's business.
  void work.fail(error, scope.operation);
  throw error;
}
