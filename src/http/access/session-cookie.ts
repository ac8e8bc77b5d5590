/**
 * The cookie that holds a session. Scripts cannot read it, and no page of another site can make a browser send it. A page
 * of a sibling domain can, so a cookie counts only where the request comes from this server's own page.
 *
 * It names no path: a browser then sends it with everything below the folder of the login, `…/coordination`, whatever a
 * proxy has put before that.
 */
import { parseCookie, stringifySetCookie } from 'cookie';
import type { FastifyReply, FastifyRequest } from 'fastify';
import { isAllowedOrigin } from './origin.ts';
import { unseal, type Session } from './session.ts';
import type { TokenEntry } from './tokens.ts';

type Headers = FastifyRequest['headers'];

/** Null: there is none, it has ended, or it does not count here. */
export function sessionOf(
  headers: Headers,
  of: {
    readonly tokens: readonly TokenEntry[];
    /** Origin of this server's page behind a proxy. */
    readonly ownOrigin: string | undefined;
  },
): Session | null {
  const sealed = parseCookie(headers.cookie ?? '')[nameFor(headers)];
  if (sealed === undefined || !isOwnPage(headers, of.ownOrigin)) return null;
  return unseal(sealed, { tokens: of.tokens, now: Date.now() });
}

/** Without `maxAgeMs` it goes with the browser's own session. */
export function setSession(
  reply: FastifyReply,
  of: { readonly headers: Headers; readonly sealed: string; readonly maxAgeMs?: number },
): void {
  const { headers, sealed, maxAgeMs } = of;
  const cookie = stringifySetCookie({
    name: nameFor(headers),
    value: sealed,
    httpOnly: true,
    sameSite: 'strict',
    // What the browser speaks, a proxy's TLS too, stands in the origin that it names.
    secure: headers.origin?.startsWith('https:') === true,
    ...(maxAgeMs === undefined ? {} : { maxAge: Math.floor(maxAgeMs / 1_000) }),
  });
  void reply.header('Set-Cookie', cookie);
}

/** Cookies do not heed ports, and several servers may be on one machine. */
function nameFor({ host }: Headers): string {
  const port = /:(\d+)$/.exec(host ?? '')?.[1];
  return port === undefined ? 'conclave_session' : `conclave_session_${port}`;
}

/** Browsers say where a request comes from in one header or the other; programs in none. */
function isOwnPage(headers: Headers, ownOrigin: string | undefined): boolean {
  const { 'sec-fetch-site': site = 'none', origin, host } = headers;
  const isOwnSite = site === 'same-origin' || site === 'none';
  return isOwnSite && isAllowedOrigin(origin, host, ownOrigin === undefined ? [] : [ownOrigin]);
}
