/**
 * Parses JSON that a person or another program wrote. `lossless-json` finds the position of a syntax error, and shows the digits of
 * each number. `JSON.parse` builds the value.
 */
import { parse } from 'lossless-json';
import { truncated } from '../cut-text.ts';
import { accept, refuse, type Parsed, type ParseFailure } from './parsed.ts';

export interface JsonOptions {
  /** Maximum nesting of arrays and objects. Default: 32, the limit for payloads and results. */
  readonly depthMax?: number;
  /** Levels of an enclosing message, which do not count towards `depthMax`. Default: 0. */
  readonly outerLevels?: number;
  /** Number of the text's first line in its file. Default: 1. */
  readonly firstLine?: number;
}

/** A few megabytes of `[{},{},…]` would take hundreds of megabytes of memory. */
const CONTAINERS_MAX = 500_000;
/** The longest strings that an outline keeps, with their quotes. Keys are kept for the path of a refusal. */
const keptLength = { key: 257, value: 14 } as const;
const opener = /["[{]/g;
/** Bounded, because each repetition takes space on the stack. */
const stringPiece = /(?:[ !#-[\]-\uffff]+|\\["\\/bfnrt]|\\u[\da-fA-F]{4}){1,1000}/y;
const colon = /\s*:/y;

/**
 * Refuses, with the path: an integer that would be rounded, a number out of range, and excess nesting. Of duplicate keys, the last
 * counts. A syntax error has no path, and gives line, column and cause without quoting the text, which may contain a secret. Keys
 * such as `__proto__` become ordinary properties. A leading byte order mark is ignored.
 */
export function parseJson(given: string, options: JsonOptions = {}): Parsed<unknown> {
  const { depthMax = 32, outerLevels = 0, firstLine = 1 } = options;
  const text = given.replace(/^\ufeff/, '');
  const tooDeep = `is nested too deeply: the limit is ${depthMax} levels`;
  const outline = outlineOf(text);
  if (outline === null) return { ...refuse(`has more than ${CONTAINERS_MAX} arrays and objects`), path: [] };
  let checked: unknown;
  try {
    checked = parse(outline, null, { parseNumber: checkNumber, onDuplicateKey: ({ newValue }) => newValue });
  } catch (error) {
    // Any other error is a stack overflow, whose class depends on the engine.
    return error instanceof SyntaxError
      ? syntaxFailure(text, error, firstLine)
      : { ...refuse(tooDeep), path: [] };
  }
  return failureIn(checked, depthMax + outerLevels, tooDeep) ?? accept(JSON.parse(text) as unknown);
}

/**
 * The text with its long strings emptied, and everything else in its place. `lossless-json` builds a string character by character,
 * which takes 600 MB for one of 16 MB. Null if there are too many arrays and objects.
 */
function outlineOf(text: string): string | null {
  const parts: string[] = [];
  let [from, end, containers] = [0, 0, 0];
  for (let start = endOf(opener, text, end) - 1; start >= 0; start = endOf(opener, text, end) - 1) {
    end = start + 1;
    if (text[start] !== '"') {
      if ((containers += 1) > CONTAINERS_MAX) return null;
      continue;
    }
    for (let next = end; next > 0; next = endOf(stringPiece, text, end)) end = next;
    const isClosed = text[end] === '"';
    if (isClosed) end += 1;
    const length = end - start;
    if (length <= keptLength[endOf(colon, text, end) > 0 ? 'key' : 'value']) continue;
    // The position keeps keys distinct. A string with an error still ends at that error.
    parts.push(text.slice(from, start), isClosed ? `"…${start}"`.padEnd(length) : '"'.padStart(length));
    from = end;
  }
  return parts.join('') + text.slice(from);
}

/** Where the match ends, or 0 if there is none. */
function endOf(pattern: RegExp, text: string, from: number): number {
  pattern.lastIndex = from;
  return pattern.test(text) ? pattern.lastIndex : 0;
}

/** Stands for a number in the checked value: 0 if it arrives as written, and otherwise a symbol that describes the problem. */
function checkNumber(text: string): 0 | symbol {
  // Up to 15 digits are always exact.
  if (text.length < 16 && !/e/i.test(text)) return 0;
  const value = Number(text);
  const shown = truncated(text, 40);
  if (!Number.isFinite(value)) return Symbol(`must be a finite number, but ${shown} is too large`);
  if (value === 0) return /^[^e]*[1-9]/i.test(text) ? Symbol(`is ${shown}, which would arrive as 0`) : 0;
  const digits = /^(-?\d+)(?:\.0+)?$/.exec(text)?.[1];
  if (digits === undefined || String(value) === digits) return 0;
  return Symbol(`is the integer ${truncated(digits, 40)}, which would arrive as ${value}`);
}

function failureIn(checked: unknown, levelsLeft: number, tooDeep: string): Required<ParseFailure> | null {
  if (typeof checked === 'symbol') return { ...refuse(`${checked.description}: send it as text`), path: [] };
  if (typeof checked !== 'object' || checked === null) return null;
  if (levelsLeft === 0) return { ...refuse(tooDeep), path: [] };
  for (const [key, member] of Array.isArray(checked) ? checked.entries() : Object.entries(checked)) {
    const failure = failureIn(member, levelsLeft - 1, tooDeep);
    if (failure !== null) return { ...failure, path: [key, ...failure.path] };
  }
  return null;
}

/** The library's message has a cause, perhaps a quotation, and a position. */
function syntaxFailure(text: string, { message }: SyntaxError, firstLine: number): ParseFailure {
  const cause = message.replace(/(?<=^Invalid [a-z ]+) '.*| but got .*| at position \d+$/s, '');
  const before = text.slice(0, Number(/\d+$/.exec(message)?.[0]));
  let [line, lineStart] = [firstLine, 0];
  for (const { index, 0: end } of before.matchAll(/\r\n?|\n/g))
    [line, lineStart] = [line + 1, index + end.length];
  return refuse(`is not valid JSON: line ${line}, column ${before.length - lineStart + 1}: ${cause}`);
}
