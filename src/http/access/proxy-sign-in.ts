/**
 * People whom a reverse proxy has signed in. The proxy names the person and their groups in headers, and proves with a shared secret that
 * the headers are its own. The server keeps no session, and judges each request by itself.
 */
import { timingSafeEqual } from 'node:crypto';
import type { IncomingHttpHeaders, IncomingMessage } from 'node:http';
import { truncated } from '../../lib/cut-text.ts';
import { namesAndRest } from '../../lib/name-list.ts';
import { foldAscii, isPersonName, nameProblem, normalizePerson } from '../../lib/parse/name.ts';
import { PROXY_SECRET_HEADER } from '../requests/headers.ts';
import { GROUPS_SEPARATOR, type ProxyAccessOptions } from './proxy-options.ts';
import { isOwnPage } from './session-cookie.ts';
import { digestOf, scopes, type Identity, type Scope } from './tokens.ts';

export interface ProxyUser extends Identity {
  readonly isProxyUser: true;
  readonly foldsCase: boolean;
  /** As the proxy has sent them. Null without a `groupsHeader`. */
  readonly groups: readonly string[] | null;
}

/** `unproven`: the request lacks the secret, so it may have come past the proxy. `reason` is the text of a 401. */
type SignIn =
  | { readonly kind: 'user'; readonly user: ProxyUser }
  | { readonly kind: 'unproven' | 'refused'; readonly reason: string };

export type ProxySignIn = (request: IncomingMessage) => SignIn;

const UNPROVEN = `sign in through the proxy, which must send its secret as the Basic password or in ${PROXY_SECRET_HEADER}, or send a valid token as Authorization: Bearer`;
const FOREIGN_PAGE =
  "a sign-in through the proxy counts only on this server's own pages; other pages need a token";

const GROUPS_SHOWN = 20;
const GROUP_LENGTH_SHOWN = 200;

export function isProxyUser(identity: Identity | null): identity is ProxyUser {
  return identity !== null && 'isProxyUser' in identity;
}

/** For a refusal. The quotes show where the server has split the header, and so reveal a wrong separator. */
export function groupsReadText({ groups }: ProxyUser): string {
  if (groups === null) return 'the server reads no groups';
  if (groups.length === 0) return 'the proxy sent no groups';
  const shown = groups
    .slice(0, GROUPS_SHOWN)
    .map((each) => JSON.stringify(truncated(each, GROUP_LENGTH_SHOWN)));
  return `the proxy sent the ${groups.length === 1 ? 'group' : 'groups'} ${namesAndRest(shown, groups.length, GROUPS_SHOWN)}`;
}

/** The options must have passed `checkProxy`. `ownOrigin` is that of `publicUrl`. */
export function proxySignIn(options: ProxyAccessOptions, ownOrigin: string | undefined): ProxySignIn {
  const { userHeader, userPrefix = '', foldCase: foldsCase = false, secret, everyone = [] } = options;
  const personName = (text: string): string =>
    foldsCase ? foldAscii(normalizePerson(text)) : normalizePerson(text);
  const byGroup = scopesByName(options.groups, (group) => group.normalize());
  const byPerson = scopesByName(options.people, personName);
  const forAll = [...everyone];
  const afterPrefix = userPrefix === '' ? '' : ` after the prefix ${userPrefix}`;
  const badName = `the proxy must send one name in ${userHeader}${afterPrefix}, which ${nameProblem('person')}`;
  return (request) => {
    if (!hasSecret(request.headers, secret)) return { kind: 'unproven', reason: UNPROVEN };
    // The browser sends the proxy's cookie with the requests of other pages too, and the proxy then vouches for them.
    if (!isOwnPage(request.headers, ownOrigin)) return { kind: 'refused', reason: FOREIGN_PAGE };
    const [sent = '', ...others] = valuesOf(request, userHeader);
    const bare = sent.slice(userPrefix.length);
    if (others.length > 0 || !sent.startsWith(userPrefix) || !isPersonName(bare))
      return { kind: 'refused', reason: badName };
    // Normalizing turns the Kelvin sign into a K, which folding would then make the name of somebody else.
    if (foldsCase && bare.includes('\u212A'))
      return { kind: 'refused', reason: 'a name must not contain the Kelvin sign' };
    const [name, groups] = [personName(bare), readGroups(request, options)];
    const granted = [
      ...forAll,
      ...(byPerson.get(name) ?? []),
      ...(groups ?? []).flatMap((group) => byGroup.get(group) ?? []),
    ];
    const own = scopes.filter((scope) => granted.includes(scope));
    return {
      kind: 'user',
      user: { name, scopes: own, teams: groups ?? [], isProxyUser: true, foldsCase, groups },
    };
  };
}

/** Names that `normalize` makes equal share their scopes. */
function scopesByName(
  table: ProxyAccessOptions['groups'],
  normalize: (name: string) => string,
): Map<string, Scope[]> {
  const byName = new Map<string, Scope[]>();
  for (const [name, granted] of Object.entries(table ?? {}))
    byName.getOrInsert(normalize(name), []).push(...granted);
  return byName;
}

function readGroups(
  request: IncomingMessage,
  { groupsHeader, groupsSeparator = GROUPS_SEPARATOR }: ProxyAccessOptions,
): string[] | null {
  if (groupsHeader === undefined) return null;
  return valuesOf(request, groupsHeader)
    .flatMap((value) => value.split(groupsSeparator))
    .map((group) => withoutPadding(group).normalize())
    .filter((group) => group !== '');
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
