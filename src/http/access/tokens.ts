/**
 * Bearer tokens: the token file format, and token lookup. The file holds only digests, so reading it reveals no token. A token
 * is 256 random bits, so a single round of SHA-256 is enough.
 */
import { createHash, randomBytes, timingSafeEqual } from 'node:crypto';
import { isRecord } from '../../domain/base/fields.ts';
import { invalidField, invalidFields, type FieldProblem } from '../../domain/base/errors.ts';
import { unknownText } from '../../wire/validation/unknown-name.ts';
import { isPersonName, isTeamName, isTypeName, nameProblem, normalizePerson } from '../../lib/parse/name.ts';
import { isMessageGrant, MESSAGE_GRANT_FORM } from '../../lib/parse/message-grant.ts';

/** `read`: queries. `operate`: tasks, proposals and ballots. `admin`: elections and agents. `vote`: one's own proposals and ballots. No scope implies another. */
export const scopes = ['read', 'operate', 'admin', 'vote'] as const;
export type Scope = (typeof scopes)[number];

/** One entry of the token file. Several entries may share a name, which allows rotation. */
export interface TokenEntry {
  /** The holder's name, used in logs and as voter and proposer, such as `alice@example.com`. */
  readonly name: string;
  /** SHA-256 of the token's text, 64 hexadecimal digits. */
  readonly sha256: string;
  readonly scopes: readonly Scope[];
  /** The teams for which its holder may vote, with the scope `vote` or `operate`. Default none. */
  readonly teams?: readonly string[];
  /**
   * Without the scope `operate`, the token may send these messages and requests to open tasks, such as `order` or `order#pay`. Default
   * none.
   */
  readonly send?: readonly string[];
  /** Without the scope `operate`, the token may call and create these actors, such as `account` or `account#deposit`. Default none. */
  readonly call?: readonly string[];
  /** Without the scope `operate`, the token may submit these task types, and read the status of those tasks. Default none. */
  readonly submit?: readonly string[];
}

/** An authenticated caller. */
export type Identity = Pick<TokenEntry, 'name' | 'scopes' | 'teams' | 'send' | 'call' | 'submit'>;

/** The caller of a server without tokens, which also mints its task tokens. `vote` would add nothing to its scopes. */
export const localCaller: TokenEntry = { name: 'http', sha256: '', scopes: ['read', 'operate', 'admin'] };

const TOKEN_BYTES = 32;
const SIGNING_KEY_LENGTH_MIN = 32;
const tokenFields = ['name', 'sha256', 'scopes', 'teams', 'send', 'call', 'submit'] as const;

/** Creates a token, to be shown once, and its entry for the token file. */
export function makeToken(
  name: string,
  granted: readonly Scope[],
): { readonly token: string; readonly entry: TokenEntry } {
  const token = `conclave_${randomBytes(TOKEN_BYTES).toString('base64url')}`;
  return { token, entry: { name, sha256: digestOf(token).toString('hex'), scopes: granted } };
}

/** Validates the content of a file `{"tokens":[{"name","sha256","scopes"}]}`. Throws `INVALID` naming every bad field. */
export function tokensFrom(content: unknown): TokenEntry[] {
  const list = isRecord(content) ? content['tokens'] : undefined;
  return checkTokens(Array.isArray(list) ? list.map(withLowerCaseScopes) : list);
}

function withLowerCaseScopes(entry: unknown): unknown {
  if (!isRecord(entry) || !Array.isArray(entry['scopes'])) return entry;
  const lower = (scope: unknown): unknown => (typeof scope === 'string' ? scope.trim().toLowerCase() : scope);
  return { ...entry, scopes: entry['scopes'].map(lower) };
}

/** Throws `INVALID` naming every bad field under `tokens`. An empty list is valid and admits nobody. */
export function checkTokens(list: unknown): TokenEntry[] {
  if (!Array.isArray(list)) throw invalidField('tokens', 'must be a list under the key `tokens`');
  const problems = list.flatMap((entry: unknown, i) => problemsOf(entry, `tokens.${i}`));
  if (problems.length > 0) throw invalidFields(problems);
  return (list as TokenEntry[]).map((entry) => ({ ...entry, name: normalizePerson(entry.name) }));
}

/** Throws `INVALID`, without showing a key. An empty list is valid and admits no task token. */
export function checkSigningKeys(keys: unknown): string[] {
  if (!Array.isArray(keys)) throw invalidField('signingKeys', 'must be a list of keys');
  const bad = keys.findIndex((key) => typeof key !== 'string' || key.length < SIGNING_KEY_LENGTH_MIN);
  if (bad < 0) return [...(keys as string[])];
  const advice = 'as `openssl rand -base64 32` prints them';
  throw invalidField(
    `signingKeys.${bad}`,
    `must have at least ${SIGNING_KEY_LENGTH_MIN} random characters, ${advice}`,
  );
}

/** Finds the token's entry, or null. Runs in constant time, whether or not the token is known. */
export function identify(tokens: readonly TokenEntry[], token: string): TokenEntry | null {
  const digest = digestOf(token);
  let found: TokenEntry | null = null;
  for (const entry of tokens) {
    if (timingSafeEqual(digest, Buffer.from(entry.sha256, 'hex'))) found ??= entry;
  }
  return found;
}

export function digestOf(token: string): Buffer {
  return createHash('sha256').update(token).digest();
}

function problemsOf(entry: unknown, at: string): FieldProblem[] {
  if (!isRecord(entry)) return [{ field: at, message: 'must be an object' }];
  const { name, sha256, scopes: granted, teams = [], send, call, submit, ...others } = entry;
  const grants = Object.entries({ send, call, submit }).filter(([, list]) => list !== undefined);
  const mayOperate = Array.isArray(granted) && granted.includes('operate');
  const rules: readonly (readonly [boolean, string, string])[] = [
    [typeof name === 'string' && isPersonName(name), 'name', nameProblem('person')],
    [typeof sha256 === 'string' && /^[0-9a-f]{64}$/i.test(sha256), 'sha256', 'must be 64 hexadecimal digits'],
    [
      areScopes(granted) && granted.length + grants.length > 0,
      'scopes',
      `must be a list of ${scopes.join(', ')}`,
    ],
    [
      Array.isArray(teams) && teams.every((each) => typeof each === 'string' && isTeamName(each)),
      'teams',
      `must be a list, and each item ${nameProblem('team')}`,
    ],
    ...grants.flatMap(([key, list]) => [
      [
        Array.isArray(list) && list.every(key === 'submit' ? isType : isMessageGrant),
        key,
        `must be a list, each item ${key === 'submit' ? 'a task type' : MESSAGE_GRANT_FORM}`,
      ] as const,
      [!mayOperate, key, 'cannot be combined with the scope operate, which allows everything on it'] as const,
    ]),
    ...Object.keys(others).map((key) => [false, key, unknownText(key, tokenFields)] as const),
  ];
  return rules
    .filter(([holds]) => !holds)
    .map(([, field, message]) => ({ field: `${at}.${field}`, message }));
}

function isType(value: unknown): boolean {
  return typeof value === 'string' && isTypeName(value);
}

export function areScopes(value: unknown): value is Scope[] {
  return Array.isArray(value) && value.every((each) => scopes.includes(each as Scope));
}
