/**
 * Keeps credentials out of stored errors. A view applies the rule again, since an earlier release or another language may have stored
 * the error. It also hides the queries that are stored because a replay may need them. `_error_credentials.py` must agree with this.
 */
import { isRecord } from '../../domain/base/fields.ts';
import type { NoValue, StoredValue } from '../../domain/base/stored-value.ts';
import { fromJsonText } from './json-text.ts';

type Fields = Readonly<Record<string, unknown>>;
type Path = readonly (string | number)[];

const REDACTED = '[redacted]';

const secretName =
  /authorization|cookie|password|secret(?!ar)|credential|api.?key|(?:access|refresh).?token/i;
/** Not `invalidToken`. */
const idToken = /(?:(?<![a-zA-Z])(?:id|ID)|Id).?(?:[tT]oken|TOKEN)/;
/** The names under which HTTP clients attach what they have sent. */
const requestNames: ReadonlySet<string> = new Set(['config', 'request', 'req', 'options']);
const addressNames = ['url', 'uri', 'href', 'baseURL'];
const httpMethod = /^(?:get|head|post|put|patch|delete|options)$/i;
const absoluteAddress = /^[a-z][a-z\d+.-]*:\/\/\S+$/i;
/** Marks of what is stored as text but was none, and of Zod's messages, which are filed under the name of the field that they are about. */
const harmlessKinds: readonly unknown[] = ['Date', 'bigint', 'number', 'method'];

/** A parameter and its value, which ends before the punctuation of a sentence, or the line and column of a stack frame. */
const parameter =
  /((?:[?&]|\\u0026)[^\s"<>\\?&#=]+=)[^\s"<>\\&#]+?(?=(?::\d+:\d+)?['),.;:\]]{0,3}(?:[\s"<>\\&#]|$))/g;
const redactedAddress = /^(?:[a-z][a-z\d+.-]*:\/)?\/\S*(?::redacted@|=redacted(?:[&#]|$))/i;

/** Whether the text of a stored error's field stands for a secret, or is an address that has lost one. */
export function isRedacted(text: string): boolean {
  return text === REDACTED || redactedAddress.test(text);
}

function isSecretName(name: string): boolean {
  return secretName.test(name) || idToken.test(name);
}

/** `stored` is a thrown value as plain data. Returns that same value if it has no credentials. */
export function withoutCredentials(stored: unknown, { hidesEveryQuery = false } = {}): unknown {
  if (typeof stored === 'string') return withoutQueryValues(stored);
  const cleanText = hidesEveryQuery ? withoutQueryValues : withoutSecretParts;
  const marks: unknown = isRecord(stored) ? stored['$marks'] : null;
  const harmless = new Set(
    (Array.isArray(marks) ? marks : []).flatMap((mark: unknown) =>
      Array.isArray(mark) && harmlessKinds.includes(mark[0]) ? JSON.stringify(mark.slice(1)) : [],
    ),
  );
  const clean = (value: unknown, path: Path, isSecret: boolean): unknown => {
    if (harmless.size > 0 && harmless.has(JSON.stringify(path))) return value;
    if (typeof value === 'string') return isSecret ? REDACTED : cleanText(value);
    if (isEntries(value) && !isSecret)
      return mapped(value, (entry, i) =>
        mapped(entry, (part, j) =>
          clean(part, [...path, i, j], j === 1 && isSecretName(value[Number(i)]?.[0] ?? '')),
        ),
      );
    return mapped(value, (field, key) => {
      if (typeof key === 'number') return clean(field, [...path, key], isSecret);
      if (key === '$classes' || key === '$keys' || key === '$marks') return field;
      if (typeof field === 'string' && !isSecret && quotesRequest(value as Fields, path, key))
        return withoutQueryValues(field);
      if (key === 'auth' && isRecord(field)) return only(field, {});
      if (requestNames.has(key) && isHttpRequest(field)) return only(field, methodAndAddress(field));
      if (requestNames.has(key) && typeof field === 'string' && absoluteAddress.test(field) && !isSecret)
        return bareAddress(field);
      return clean(field, [...path, key], isSecret || key === 'auth' || isSecretName(key));
    });
  };
  return clean(stored, [], false);
}

/** Whether this field is an error's own text, or the address of its request or response. */
function quotesRequest(holder: Fields, path: Path, key: string): boolean {
  if (key === 'message' || key === 'stack')
    return path.length === 0 || path.at(-1) === 'cause' || '$classes' in holder;
  if (key === 'input') return holder['code'] === 'ERR_INVALID_URL';
  if (key !== 'url' || typeof (holder['status'] ?? holder['statusCode']) !== 'number') return false;
  // A body may have a `status` and a `url` too, but no headers.
  return path.at(-1) === 'response' || Object.keys(holder).some((name) => /headers$/i.test(name));
}

/** A map, or headers, as a list of pairs. */
function isEntries(value: unknown): value is readonly (readonly [string, unknown])[] {
  const isEntry = (each: unknown): boolean =>
    Array.isArray(each) && each.length === 2 && typeof each[0] === 'string';
  return Array.isArray(value) && value.every(isEntry);
}

/** An application's own `request`, such as an order, has none of these. */
function isHttpRequest(value: unknown): value is Fields {
  if (!isRecord(value)) return false;
  const { method } = value;
  return (
    [...addressNames, 'headers'].some((name) => name in value) ||
    (typeof method === 'string' && httpMethod.test(method))
  );
}

function methodAndAddress(request: Fields): Fields {
  return Object.fromEntries(
    Object.entries(request).flatMap(([name, value]) => {
      if (typeof value !== 'string') return [];
      if (name === 'method') return [[name, value]];
      return addressNames.includes(name) || name === 'path' ? [[name, bareAddress(value)]] : [];
    }),
  );
}

function bareAddress(address: string): string {
  return address.replace(/[?#].*/s, '').replace(/^([^/]*\/\/)[^/]*@/, '$1');
}

/** Any parameter may be a key or a signature. Clients also quote addresses that are relative, or have spaces. */
export function withoutQueryValues(text: string): string {
  return withoutSecretParts(text.replaceAll(parameter, '$1redacted'));
}

/** Redacts the password and the secret parameters of each address in a text. */
function withoutSecretParts(text: string): string {
  return text.replaceAll(/:\/\/[^\s"<>\\]+/g, (address) =>
    address
      .replace(/^(:\/\/[^/?#:]*:)[^/?#]*@/, '$1redacted@')
      .replaceAll(/([?&#][^?&#=]*=)(?!redacted\b)[^&#]*/g, (whole, name: string) =>
        isSecretName(name) ? `${name}redacted` : whole,
      ),
  );
}

/** `kept`, unless that is all there is. */
function only(all: Fields, kept: Fields): Fields {
  return Object.keys(all).every((key) => all[key] === kept[key]) ? all : kept;
}

/** Changes the items or fields of a value, and returns the value itself if none has changed. */
function mapped(value: unknown, change: (part: unknown, key: string | number) => unknown): unknown {
  if (Array.isArray(value)) {
    const items = value.map(change);
    return items.every((item, i) => item === value[i]) ? value : items;
  }
  if (!isRecord(value)) return value;
  const fields = Object.entries(value).map(([key, field]) => [key, change(field, key)] as const);
  return fields.every(([key, field]) => field === value[key]) ? value : Object.fromEntries(fields);
}

/**
 * A stored value as a view shows it: the errors in it have no credentials, and all else is unchanged. `isFailure`: it is the record of a
 * failure, whose `error` may be any value.
 */
export function masked<Stored extends StoredValue | NoValue>(
  stored: Stored,
  isFailure = false,
): Stored | string {
  if (typeof stored !== 'string' || !(isFailure || mayHoldError(stored))) return stored;
  const value = fromJsonText(stored);
  const shown = isFailure
    ? mapped(value, (field, key) => (key === 'error' ? maskedError(field) : field))
    : withErrorsMasked(value);
  // Marks follow the JSON as white space.
  return shown === value ? stored : JSON.stringify(shown) + stored.slice(stored.trimEnd().length);
}

function mayHoldError(text: string): boolean {
  return text.includes('$classes') || text.includes('"AxiosError"');
}

function withErrorsMasked(value: unknown): unknown {
  // The error of a child reaches its parent as JSON text.
  if (typeof value === 'string') return value.startsWith('{') ? masked(value) : value;
  // The second form is what `toJSON` makes of an error of axios.
  const isError = isRecord(value) && (Array.isArray(value['$classes']) || value['name'] === 'AxiosError');
  return isError ? maskedError(value) : mapped(value, withErrorsMasked);
}

/** For a view. Python repeats attributes in a text of its own form, which no reader of a view needs. */
export function maskedError(stored: unknown, { hidesEveryQuery = true } = {}): unknown {
  const withoutRepeats = (value: unknown): unknown =>
    mapped(value, (field, key) =>
      key === '$python' && isRecord(field) && 'marks' in field
        ? { ...field, marks: '{}' }
        : withoutRepeats(field),
    );
  return withoutRepeats(withoutCredentials(stored, { hidesEveryQuery }));
}
