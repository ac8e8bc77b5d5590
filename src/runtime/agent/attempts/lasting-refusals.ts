/** An instance of a statechart that is tried again repeats the plain actions of its event. So a refusal that cannot pass is final. */
import { ConclaveError, type Problem } from '../../../domain/base/errors.ts';
import { DoNotRetry } from '../../../values/errors/do-not-retry.ts';

export function isLasting(code: Problem['code']): boolean {
  return code === 'INVALID' || code === 'TOO_LARGE';
}

/** Returns a lasting refusal as an error that reads the same and is not retried, and anything else unchanged. */
export function finalIfLasting<Thrown>(error: Thrown): Thrown | DoNotRetry {
  if (!(error instanceof ConclaveError) || !isLasting(error.code)) return error;
  const { name, message, code, fields, stack, cause } = error;
  return Object.assign(new DoNotRetry(message, { cause }), { name, code, fields, stack });
}
