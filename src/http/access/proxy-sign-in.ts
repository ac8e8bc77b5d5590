/**
 * People whom a reverse proxy has signed in. The proxy names the person and their groups in headers, and proves with a shared secret that
 * the headers are its own. The server keeps no session, and judges each request by itself.
 */
import { timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { isPersonName, nameProblem, normalizePerson } from '../../lib/parse/name.ts';
import { PROXY_SECRET_HEADER } from '../requests/headers.ts';
import type { ProxySignInOptions } from './proxy-options.ts';
import { isOwnPage } from './session-cookie.ts';
import { digestOf, scopes, type Identity } from './tokens.ts';

export interface ProxyUser extends Identity {
  readonly isProxyUser: true;
}

/** `unproven`: the request lacks the secret, so it may have come past the proxy. `reason` is the text of a 401. */
type SignIn =
  | { readonly kind: 'user'; readonly user: ProxyUser }
  | { readonly kind: 'unproven' | 'refused'; readonly reason: string };

export type ProxySignIn = (request: IncomingMessage) => SignIn;

const UNPROVEN = `sign in through the proxy, which must send its secret as the Basic password or in ${PROXY_SECRET_HEADER}, or send a valid token as Authorization: Bearer`;
const FOREIGN_PAGE =
  "a sign-in through the proxy counts only on this server's own pages; other pages need a token";

export function isProxyUser(identity: Identity | null): identity is ProxyUser {
  return identity !== null && 'isProxyUser' in identity;
}

/** The options must have passed `checkProxy`. `ownOrigin` is that of `publicUrl`. */
export function proxySignIn(options: ProxySignInOptions, ownOrigin: string | undefined): ProxySignIn {
  const { userHeader, groupsHeader, secret } = options;
  const scopesByGroup = new Map(
    Object.entries(options.groups).map(([group, granted]) => [group.normalize(), [...granted]]),
  );
  const badName = `the proxy must send one name in ${userHeader}, which ${nameProblem('person')}`;
  return (request) => {
    if (!hasSecret(request.headers, secret)) return { kind: 'unproven', reason: UNPROVEN };
    // The browser sends the proxy's cookie with the requests of other pages too, and the proxy then vouches for them.
    if (!isOwnPage(request.headers, ownOrigin)) return { kind: 'refused', reason: FOREIGN_PAGE };
    const [name = '', ...others] = valuesOf(request, userHeader);
    if (others.length > 0 || !isPersonName(name)) return { kind: 'refused', reason: badName };
    const granted = valuesOf(request, groupsHeader)
      .flatMap((value) => value.split(','))
      .flatMap((group) => scopesByGroup.get(withoutPadding(group).normalize()) ?? []);
    const own = scopes.filter((scope) => granted.includes(scope));
    return { kind: 'user', user: { name: normalizePerson(name), scopes: own, isProxyUser: true } };
  };
}

/** Either place is enough, because a proxy that uses the header may also pass on a person's own Basic password. */
function hasSecret(headers: IncomingHttpHeaders, secret: string): boolean {
  const isSame = (given: string, wanted: string): boolean =>
    timingSafeEqual(digestOf(given), digestOf(wanted));
  const inHeader = headers[PROXY_SECRET_HEADER.toLowerCase()];
  if (typeof inHeader === 'string' && isSame(inHeader, secret)) return true;
  const [, basic = ''] = /^Basic +(\S+)$/i.exec(headers.authorization ?? '') ?? [];
  // The password is taken from the end, since the user part is the provider's id of the person, which may contain colons.
  const ending = `:${secret}`;
  return isSame(Buffer.from(basic, 'base64').toString().slice(-ending.length), ending);
}

/** One text for each line of the header. Node decodes headers as Latin-1. Invalid UTF-8 becomes U+FFFD, which no valid name has. */
function valuesOf({ rawHeaders }: IncomingMessage, header: string): string[] {
  const wanted = header.toLowerCase();
  return rawHeaders
    .filter((_, i) => i % 2 === 1 && rawHeaders[i - 1]?.toLowerCase() === wanted)
    .map((value) => Buffer.from(value, 'latin1').toString());
}

/** Removes spaces and tabs. `trim` would also remove a no-break space, and so turn one group into another. */
function withoutPadding(item: string): string {
  return /[^ \t](?:.*[^ \t])?/s.exec(item)?.[0] ?? '';
}
