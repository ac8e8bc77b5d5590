/**
 * Parses NATS server addresses: `nats://host:4222`, `tls://host` or `host`, optionally with credentials before the host.
 * Credentials are removed here because the library mistakes digits in a password for the port. No error quotes an invalid address,
 * since any part of it may be a password.
 */
import { unescape } from 'node:querystring';
import { invalidField } from '../../domain/base/errors.ts';

export interface ServerUrls {
  /** URLs with credentials removed. */
  readonly servers: readonly string[];
  /** From the first address that has a login. */
  readonly login: { readonly user?: string; readonly pass?: string; readonly token?: string };
  /** Some address uses `tls://`, so TLS is required. */
  readonly isTls: boolean;
}

export const SERVERS_ALLOWED = 'like nats://127.0.0.1:4222, several separated by commas';
const ENCODING_ADVICE = 'in a login, write , / ? # as %2C %2F %3F %23';
const protocols = ['nats:', 'tls:', 'ws:', 'wss:'];

/** Throws `INVALID`. */
export function serverUrls(given: string | readonly string[]): ServerUrls {
  const addresses = typeof given === 'string' ? splitAddresses('servers', given) : given;
  const urls = addresses.map((address) => urlOf('servers', address));
  const withLogin = urls.find(({ username, password }) => username !== '' || password !== '');
  return {
    // Without a scheme, the user's `connect` chooses one.
    servers: urls.map((url, index) => (hasScheme(addresses[index] ?? '') ? withoutLogin(url) : url.host)),
    login: withLogin === undefined ? {} : loginOf(withLogin),
    isTls: urls.some(({ protocol }) => protocol === 'tls:'),
  };
}

/** Splits at commas. A list is treated as text that has been split already. Throws `INVALID`. */
export function splitAddresses(field: string, given: string | readonly string[]): readonly string[] {
  const pieces = typeof given === 'string' ? given.replace(/,\s*$/, '').split(',') : given;
  if (pieces.length === 0) throw invalidField(field, `must be ${SERVERS_ALLOWED}`);
  return pieces.map((piece, index) => {
    if (index > 0 && piece.includes('@') && !hasScheme(piece))
      throw invalidField(
        field,
        `has a comma that can separate two addresses or belong to a password; start each address with nats://, and ${ENCODING_ADVICE}`,
      );
    urlOf(field, piece);
    return piece.trim();
  });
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

function urlOf(field: string, address: string): URL {
  const text = hasScheme(address) ? address.trim() : `nats://${address.trim()}`;
  const url = URL.canParse(text) ? new URL(text) : null;
  // An `@` after the host shows that the start of a login was taken for the host.
  if (
    url === null ||
    !protocols.includes(url.protocol) ||
    url.hostname === '' ||
    (url.pathname + url.search + url.hash).includes('@')
  )
    throw invalidField(field, `must be ${SERVERS_ALLOWED}; ${ENCODING_ADVICE}`);
  return url;
}

function hasScheme(address: string): boolean {
  return address.includes('://');
}

function withoutLogin({ protocol, host, pathname, search }: URL): string {
  return `${protocol}//${host}${pathname === '/' ? '' : pathname}${search}`;
}

/** A name without a password is a token, as in other NATS clients. A percent sign that starts no escape is taken literally. */
function loginOf({ username, password }: URL): ServerUrls['login'] {
  return password === ''
    ? { token: unescape(username) }
    : { user: unescape(username), pass: unescape(password) };
}
