/**
 * Parses NATS server addresses: `nats://host:4222`, `tls://host` or `host`, optionally with credentials before the host.
 * Credentials are removed here because the library mistakes digits in a password for the port.
 */
import { invalidField } from '../../domain/base/errors.ts';
import { quoted } from '../../lib/parse/parsed.ts';

export interface ServerUrls {
  /** URLs with credentials removed. */
  readonly servers: readonly string[];
  /** From the first address that has a login. */
  readonly login: { readonly user?: string; readonly pass?: string; readonly token?: string };
  /** Some address uses `tls://`, so TLS is required. */
  readonly isTls: boolean;
}

export const SERVERS_ALLOWED = 'like nats://127.0.0.1:4222, several separated by commas';

/** Throws `INVALID` if a comma is ambiguous. */
export function serverUrls(given: string | readonly string[]): ServerUrls {
  const urls = typeof given === 'string' ? splitAddresses('servers', given) : given.map(normalized);
  const logins = urls.flatMap((url) => loginIn(url) ?? []);
  return {
    servers: urls.map(withoutLogin),
    login: logins[0] === undefined ? {} : loginOf(logins[0]),
    isTls: urls.some((url) => url.startsWith('tls:')),
  };
}

/**
 * Splits at commas, except those inside a password. Throws `INVALID`, without quoting anything, where a comma could be either. A
 * list is treated as text that has been split at every comma.
 */
export function splitAddresses(field: string, given: string | readonly string[]): string[] {
  const pieces = typeof given === 'string' ? given.replace(/,\s*$/, '').split(',') : given;
  // Each group starts at a scheme, so a password cannot span two of them.
  const groups: string[][] = [];
  for (const piece of pieces) {
    if (groups.length === 0 || scheme.test(piece.trim())) groups.push([]);
    groups.at(-1)?.push(piece);
  }
  return groups.flatMap((group) => addressesIn(field, group)).map(normalized);
}

function addressesIn(field: string, pieces: readonly string[]): readonly string[] {
  const last = pieces.findLastIndex((piece) => piece.includes('@'));
  if (last < 1) return pieces;
  const [first = '', ...others] = pieces.slice(0, last + 1).map((piece) => piece.trim());
  const login = loginIn(others.at(-1) ?? '') ?? '';
  const endsAddress = (piece: string): boolean =>
    loginIn(piece) === login ||
    (login.includes(':') && /^[\w.-]+$|^(?:.*@)?[\w.-]+:\d{4,5}$/.test(piece.replace(scheme, '')));
  if ([first, ...others.slice(0, -1)].every(endsAddress)) return pieces;
  if (!isAddress(first) && !first.includes('@'))
    return [pieces.slice(0, last + 1).join(','), ...pieces.slice(last + 1)];
  throw invalidField(
    field,
    'has a comma that can separate two addresses or belong to a password; ' +
      'write a comma in a password as %2C, and start each address with nats://',
  );
}

/** Returns the addresses, or throws `INVALID`. */
export function checkedAddresses(field: string, addresses: readonly string[]): readonly string[] {
  const wrong = addresses.length === 0 ? '' : addresses.find((address) => !isAddress(address));
  if (wrong === undefined) return addresses;
  // If the @ is missing, what follows a colon is the password.
  const shown = withoutLogin(wrong).replace(/:(?!\/\/|\d{1,5}$).*/s, ':…');
  throw invalidField(field, `must be ${SERVERS_ALLOWED}, not ${quoted(shown)}`);
}

const scheme = /^[a-z]+:\/\//i;

function isAddress(address: string): boolean {
  const url = scheme.test(address) ? address : `nats://${address}`;
  return address !== '' && /^(?:nats|tls|wss?):/i.test(url) && URL.canParse(withoutLogin(url));
}

function normalized(address: string): string {
  return address.trim().replace(scheme, (found) => found.toLowerCase());
}

function loginIn(address: string): string | undefined {
  return /^(?:[a-z]+:\/\/)?(.*)@/is.exec(address)?.[1];
}

/** Throws `INVALID` for a WebSocket address: Conclave itself dials only TCP. */
export function refuseWebSocket(servers: readonly string[]): void {
  const address = servers.find((url) => /^wss?:/i.test(url));
  if (address === undefined) return;
  throw invalidField(
    'servers',
    `has the WebSocket address ${address}, which Conclave does not dial itself; use the server's client port ` +
      '(nats:// or tls://) or a local leaf node, or in a program pass `connect: wsconnect` of @nats-io/nats-core',
  );
}

/** `nats://ada:secret@host` → `nats://host`. */
function withoutLogin(url: string): string {
  return url.replace(/^([a-z]+:\/\/)?.*@/is, '$1');
}

/** A name without a password is a token, as in other NATS clients. */
function loginOf(text: string): ServerUrls['login'] {
  const at = text.indexOf(':');
  if (at < 0) return { token: decoded(text) };
  return { user: decoded(text.slice(0, at)), pass: decoded(text.slice(at + 1)) };
}

function decoded(text: string): string {
  try {
    return decodeURIComponent(text);
  } catch {
    // Not percent-encoded: treat the percent sign literally.
    return text;
  }
}
