/** Stack traces for errors that arrive in replies. */
import { ConclaveError } from '../../domain/base/errors.ts';

/** Recaptures the error's stack so that it leads to the user's call, not to the code that decoded the reply. */
export function atCall(error: unknown): unknown {
  if (error instanceof ConclaveError) Error.captureStackTrace(error, atCall);
  return error;
}
