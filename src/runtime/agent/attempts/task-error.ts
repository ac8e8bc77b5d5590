/**
 * Converts a value thrown by a handler into the attempt's error: name, message, code, causes and stack. The value need not be an
 * Error or convertible to a string. Every field is limited in length.
 */
import { firstCharacters } from '../../../lib/cut-text.ts';
import type { ErrorCause, TaskError } from '../../../domain/base/events.ts';
import { fieldOf } from '../../../values/errors/error-chain.ts';
import { withoutQueryValues } from '../../../wire/encoding/error-credentials.ts';
import { CAUSES_MAX, STACK_MAX } from '../../../wire/messages/work.ts';

const MESSAGE_MAX = 8_192;
/** Longest message of a cause, characters. */
const CAUSE_MESSAGE_MAX = 1_024;
/** Longest name or code of an error, characters. */
const WORD_MAX = 255;

/** Never throws. */
export function taskErrorOf(thrown: unknown): TaskError {
  const causes = causesOf(thrown);
  const stack = stackOf(thrown);
  return {
    ...describeError(thrown, MESSAGE_MAX),
    ...(causes.length === 0 ? {} : { causes }),
    ...(stack === '' ? {} : { stack }),
  };
}

function describeError(thrown: unknown, messageMax: number): ErrorCause {
  const name = nameOf(thrown);
  const code = wordIn(thrown, 'code');
  return {
    message: firstCharacters(withoutQueryValues(messageOf(thrown, code ?? name)), messageMax),
    ...(name === undefined ? {} : { name }),
    ...(code === undefined ? {} : { code }),
  };
}

/** An error class that sets no `name` inherits its parent's, so prefer the more specific constructor name. */
function nameOf(thrown: unknown): string | undefined {
  const name = wordIn(thrown, 'name');
  try {
    if (name === undefined || !(thrown instanceof Error)) return name;
    const isSet = [thrown, Object.getPrototypeOf(thrown) as object].some((each) =>
      Object.hasOwn(each, 'name'),
    );
    return isSet ? name : firstCharacters(thrown.constructor.name, WORD_MAX) || name;
  } catch {
    return name;
  }
}

/** The causes, nearest first, including the members of an `AggregateError`. */
function causesOf(thrown: unknown): ErrorCause[] {
  const found = new Set<unknown>([thrown]);
  for (const each of found)
    for (const cause of [fieldOf(each, 'cause'), ...errorsOf(each)])
      if (cause !== undefined && cause !== null && found.size <= CAUSES_MAX) found.add(cause);
  return [...found].slice(1).map((cause) => describeError(cause, CAUSE_MESSAGE_MAX));
}

function errorsOf(thrown: unknown): readonly unknown[] {
  const errors = fieldOf(thrown, 'errors');
  return Array.isArray(errors) ? (errors as readonly unknown[]).slice(0, CAUSES_MAX) : [];
}

/** Only the stack frames. The message that precedes them may be long. */
function stackOf(thrown: unknown): string {
  const stack = fieldOf(thrown, 'stack');
  if (typeof stack !== 'string') return '';
  const places = stack.split('\n').filter((line) => /^\s+at /.test(line));
  return firstCharacters(withoutQueryValues(places.map((line) => line.trim()).join('\n')), STACK_MAX);
}

function messageOf(thrown: unknown, otherwise: string | undefined): string {
  const message = fieldOf(thrown, 'message');
  if (typeof message === 'string' && message !== '') return message;
  if (message !== undefined && message !== null && message !== '') return textOf(message);
  return otherwise ?? (thrown === '' ? 'the handler threw an empty string' : textOf(thrown));
}

/** Falls back to JSON for an object without a useful `toString`. */
function textOf(value: unknown): string {
  try {
    const text = String(value);
    if (typeof value !== 'object' || !text.startsWith('[object ')) return text;
    const json = JSON.stringify(value);
    return json === '{}' ? text : json;
  } catch {
    return 'the handler threw a value that cannot be converted to text';
  }
}

function wordIn(thrown: unknown, name: string): string | undefined {
  const word = fieldOf(thrown, name);
  const isWord = (typeof word === 'string' && word !== '') || typeof word === 'number';
  return isWord ? firstCharacters(String(word), WORD_MAX) : undefined;
}
