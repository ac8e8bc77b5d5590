/** Access to files and folders named by options. Failures throw `INVALID`. */
import { readFileSync } from 'node:fs';
import { invalidField } from '../../domain/model/errors.ts';
import { makeFolder } from '../../nats/server/make-folder.ts';
import { codeOf } from './values.ts';

export function readNamed(field: string, file: string): string {
  try {
    return readFileSync(file, 'utf8');
  } catch (error) {
    throw invalidField(field, `names the file ${file}, which cannot be read (${codeOf(error)})`, error);
  }
}

/** Creates the --dir folder if it is missing, then calls `write`. */
export function withFolder(dir: string, write: () => void): void {
  try {
    makeFolder(dir);
    write();
  } catch (error) {
    throw invalidField('dir', `must be a folder that can be written to (${codeOf(error)})`, error);
  }
}
