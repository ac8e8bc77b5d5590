/**
 * Parses NATS server addresses: `nats://host:4222`, `tls://host` or `host`, optionally with credentials before the host.
 * Credentials are removed here because the library mistakes digits in a password for the port.
 */
import { invalidField } from '../../domain/model/errors.ts';

export interface ServerUrls {
  /** URLs with credentials removed. */
  readonly servers: readonly string[];
  /** From the first address that has a login. */
  readonly login: { readonly user?: string; readonly pass?: string; readonly token?: string };
  /** Some address uses `tls://`, so TLS is required. */
  readonly isTls: boolean;
}

export function serverUrls(given: string | readonly string[]): ServerUrls {
  const urls = (typeof given === 'string' ? given.split(',') : given).map((url) => url.trim());
  const logins = urls.flatMap((url) => /^(?:[a-z]+:\/\/)?(.*)@/.exec(url)?.[1] ?? []);
  return {
    servers: urls.map(withoutLogin),
    login: logins[0] === undefined ? {} : loginOf(logins[0]),
    isTls: urls.some((url) => url.startsWith('tls:')),
  };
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
export function withoutLogin(url: string): string {
  return url.replace(/^([a-z]+:\/\/)?.*@/, '$1');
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
