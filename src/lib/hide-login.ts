/** Keeps the credentials in URLs, and encryption keys, out of messages. */

/** A URL up to white space, or to the next address in a list. */
const urls = /([a-z][a-z\d+.-]{0,31})?:\/\/((?:(?![,;][a-z]+:\/\/)\S)*)/gi;
/** NATS addresses have no path, so a slash before their `@` is part of a password. */
const schemesWithoutPath = /^(?:nats|tls|wss?)?$/i;
const authorityThenPath = /^([^/?#]*@)?((?:[\w.-]*|\[[\da-f:]+\])(?::\d{1,5})?[/?#].*)$/is;
/** The end of a server's address, whose scheme may be mistyped. */
const endsWithPort = /@[\w.-]+:\d[^@]*$/;

/** `nats://ada:secret@host` → `nats://***@host`, anywhere in a message. The scheme may be missing if a port follows the host. */
export function hideLogins(message: string): string {
  return message
    .replaceAll(/conclave_key_[\w-]+/g, 'conclave_key_***')
    .replaceAll(urls, (_, scheme: string | undefined, rest: string) => withoutLogin(scheme ?? '', rest))
    .replaceAll(/(?<=^|[\s"'=])[\w.-]+:(?!\/\/)\S*@(?=[\w.-]+:\d)/g, '***@');
}

/** Like `hideLogins`, for a single value, in which the password may also contain spaces. */
export function hideLogin(value: string): string {
  const start = value.indexOf('://');
  if (start < 0) return hideLogins(value);
  return withoutLogin(value.slice(0, start), value.slice(start + '://'.length));
}

/** An `@` in a path, as in `https://host/v2@latest`, ends no login. Where in doubt, it hides all up to the last `@`. */
function withoutLogin(scheme: string, rest: string): string {
  const mayHavePath =
    !schemesWithoutPath.test(/[a-z]{0,32}$/i.exec(scheme)?.[0] ?? '') && !endsWithPort.test(rest);
  const [, login, hostAndPath] = (mayHavePath ? authorityThenPath.exec(rest) : null) ?? [];
  if (hostAndPath === undefined) return `${scheme}://${rest.replace(/^.*@/s, '***@')}`;
  // The path or query may contain another URL.
  return `${scheme}://${login === undefined ? '' : '***@'}${hostAndPath.replace(/:\/\/.*@/s, '://***@')}`;
}
