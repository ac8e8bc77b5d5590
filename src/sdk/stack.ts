/** Stacks of errors that arrive with an answer. */
import { ConclaveError } from '../domain/model/errors.ts';

/**
 * The error with the stack of whoever awaits the call, up to the line of the user's program. It was made where the answer was
 * read, which nobody looks for.
 */
export function atCall(error: unknown): unknown {
  if (error instanceof ConclaveError) Error.captureStackTrace(error, atCall);
  return error;
}
