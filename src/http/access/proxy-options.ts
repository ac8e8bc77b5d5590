/** The option `proxy` of the HTTP server, and its validation. */
import { invalidFields } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { checkNames, type NamesOf } from '../../wire/validation/unknown-name.ts';
import { PROXY_SECRET_HEADER } from '../requests/headers.ts';
import { areScopes, scopes, type Scope } from './tokens.ts';

export interface ProxySignInOptions {
  /** The header with the person's name, such as `X-Forwarded-Email`. The proxy must replace what a client sends in it. */
  readonly userHeader: string;
  /** The header with the person's groups, separated by commas. The proxy must replace or remove what a client sends in it. */
  readonly groupsHeader: string;
  /** At least 16 random ASCII characters, which the proxy sends as the Basic password or in `Conclave-Proxy-Secret`. */
  readonly secret: string;
  /** The scopes of each group, such as `{ staff: ['vote'] }`. A person has those of all their groups. */
  readonly groups: Readonly<Record<string, readonly Scope[]>>;
}

type Rule = readonly [holds: boolean, field: string, message: string];

const SECRET_LENGTH_MIN = 16;
const names: NamesOf<ProxySignInOptions> = {
  userHeader: true,
  groupsHeader: true,
  secret: true,
  groups: true,
};
/** A name is stored and logged, so it must not come from a header with credentials. */
const credentialHeaders = ['authorization', 'cookie', PROXY_SECRET_HEADER.toLowerCase()];

/** Throws `INVALID` naming every bad field under `at`, without showing the secret. */
export function checkProxy(options: unknown, at: string): asserts options is ProxySignInOptions {
  checkNames<ProxySignInOptions>(options, names, at);
  const { userHeader, groupsHeader, secret, groups } = options as NamesOf<ProxySignInOptions>;
  const rules: readonly Rule[] = [
    [isHeaderName(userHeader), 'userHeader', 'must name a header, like X-Forwarded-Email'],
    [isHeaderName(groupsHeader), 'groupsHeader', 'must name a header, like X-Forwarded-Groups'],
    [
      typeof secret === 'string' &&
        secret.length >= SECRET_LENGTH_MIN &&
        /^[ -~]+$/.test(secret) &&
        secret === secret.trim(),
      'secret',
      `must be at least ${SECRET_LENGTH_MIN} random ASCII characters without white space around them, as \`openssl rand -hex 32\` prints them`,
    ],
    [isRecord(groups), 'groups', 'must give each group its scopes, like staff: [vote]'],
    ...Object.entries(isRecord(groups) ? groups : {}).flatMap(([group, granted]): Rule[] => [
      [
        /^[^,]+$/.test(group) && group === group.trim(),
        `groups.${group}`,
        'must have a name without commas, and without white space around it',
      ],
      [areScopes(granted), `groups.${group}`, `must be a list of ${scopes.join(', ')}`],
    ]),
  ];
  const broken = rules.filter(([holds]) => !holds);
  if (broken.length > 0)
    throw invalidFields(broken.map(([, field, message]) => ({ field: `${at}.${field}`, message })));
}

function isHeaderName(name: unknown): boolean {
  return typeof name === 'string' && /^[\w-]+$/.test(name) && !credentialHeaders.includes(name.toLowerCase());
}
