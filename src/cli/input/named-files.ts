/** Writes to a folder named by an option. A failure throws `INVALID`. */
import { invalidField } from '../../domain/base/errors.ts';
import { makeFolder } from '../../nats/server/make-folder.ts';
import { codeOf } from './values.ts';

/** Creates the --dir folder if it is missing, then calls `write`. */
export function withFolder(dir: string, write: () => void): void {
  try {
    makeFolder(dir);
    write();
  } catch (error) {
    throw invalidField('dir', `must be a folder that can be written to (${codeOf(error)})`, error);
  }
}
