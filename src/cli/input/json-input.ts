/** JSON given on the command line, in a file or on standard input. */
import { invalidField, type ConclaveError } from '../../domain/base/errors.ts';
import { fileBytesMax, fileLabel, readText, STANDARD_INPUT, type InputFile } from '../../files/read-file.ts';
import { parseJson } from '../../lib/parse/json.ts';
import { fieldOf, quoted, type ParseFailure } from '../../lib/parse/parsed.ts';
import { expanded } from '../config/folders.ts';

/** Commander turns an option that is parsed as null into an empty string, so JSON is wrapped. */
export interface JsonOption {
  readonly value: unknown;
}

/** The options whose value may go to the value stream. */
const largeFields: ReadonlySet<string> = new Set(['payload', 'message', 'argument', 'or-start']);

/** Like `json`, as the parser of an option. */
export function jsonOption(field: string): (text: string) => JsonOption {
  return (given) => ({ value: json(field)(given) });
}

/** JSON itself, `@file`, or `-` for standard input. Throws `INVALID` or `TOO_LARGE`. */
export function json(field: string): (text: string) => unknown {
  return (given) => {
    if (given !== '-' && !given.startsWith('@')) return fromArgument(field, given);
    const path = given === '-' || given === '@-' ? STANDARD_INPUT : expanded(given.slice(1));
    const text = readText({
      field,
      path,
      bytesMax: fileBytesMax[largeFields.has(field) ? 'payload' : 'value'],
    });
    const parsed = parseJson(text);
    if (parsed.ok) return parsed.value;
    const isJsonLines =
      field === 'payload' && parsed.path === undefined && parseJson(text.split('\n', 1).join('')).ok;
    const hint = isJsonLines ? '; to submit one task per line, use --jsonl' : '';
    throw jsonError({ field, path }, { ...parsed, message: parsed.message + hint });
  };
}

/** Throws `INVALID` or `TOO_LARGE`. */
export function readJson(file: InputFile): unknown {
  const parsed = parseJson(readText(file));
  if (parsed.ok) return parsed.value;
  throw jsonError(file, parsed);
}

function jsonError({ field, path }: Pick<InputFile, 'field' | 'path'>, failure: ParseFailure): ConclaveError {
  if (failure.path === undefined)
    return invalidField(field, `names ${fileLabel(path)}, which ${failure.message}`);
  return invalidField(fieldOf(field, failure), `${failure.message} (in ${fileLabel(path)})`);
}

function fromArgument(field: string, given: string): unknown {
  const parsed = parseJson(given);
  if (parsed.ok) return parsed.value;
  const isBareText = parsed.path === undefined && !/^\s*[{["]/.test(given);
  const hint = isBareText ? `; write a string as '${quoted(given)}', and a file as @file` : '';
  throw invalidField(fieldOf(field, parsed), parsed.message + hint);
}
