import { ConclaveError } from '../domain/base/errors.ts';

/** The error for a value, or a use of it, that durable code cannot have. */
export function unsupported(message: string): ConclaveError {
  return new ConclaveError('INVALID', message);
}
