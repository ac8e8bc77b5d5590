/** Groups failures: two tasks failed for the same cause if they have the same type and their innermost errors are alike. */
import { firstCharacters } from '../../lib/cut-text.ts';
import type { ErrorCause, TaskError } from '../base/events.ts';

/** Only this many characters of a message's first line are compared. */
const COMPARED_MAX = 200;
const word = /(?:\b(?:status|code|http|exit|exited with)\W{1,2}\d{1,3}\b(?![.:-]\d))|[^\s'"`()[\]{},;=]+/gi;
const statusCode = /^(?:status|code|http|exit|exited with)\W{1,2}\d{1,3}$/i;
/** Marks a word as a number, id, address, path or e-mail address. */
const variable = /[\d/\\@]/;

/** The innermost cause, or the error itself if it has none. */
export function rootCauseOf(error: TaskError): ErrorCause {
  return error.causes?.at(-1) ?? error;
}

/** The distinct codes of the error and its causes. */
export function codesOf(error: TaskError): string[] {
  return [...new Set([error, ...(error.causes ?? [])].flatMap(({ code }) => code ?? []))];
}

/** The message without the words that differ from task to task. Status and exit codes are kept. */
function templateOf(message: string): string {
  const [line = ''] = message.trimStart().split('\n', 1);
  // Cut after replacing, so that ids of different lengths do not move the cut.
  const template = line
    .slice(0, 5 * COMPARED_MAX)
    .replaceAll(word, (each) => (variable.test(each) && !statusCode.test(each) ? '*' : each));
  return firstCharacters(template, COMPARED_MAX);
}

/** The id of a failure group: 16 hexadecimal digits. It is the same in every process, and is never stored. */
export function causeIdOf(type: string, error: TaskError): string {
  const { name = '', code = '', message } = rootCauseOf(error);
  const text = [type, name, code, templateOf(message)].join('\n');
  // Two multiplicative hashes, because the core cannot use `node:crypto`.
  let [high, low] = [0x811c9dc5, 0x9e3779b9];
  for (let i = 0; i < text.length; i += 1) {
    const unit = text.charCodeAt(i);
    high = Math.imul(high ^ unit, 0x01000193);
    low = Math.imul(low ^ unit, 0x5bd1e995);
    low ^= low >>> 15;
  }
  return [high, low].map((half) => (half >>> 0).toString(16).padStart(8, '0')).join('');
}
