/**
 * Converts user-supplied NATS credentials (a credentials file, an nkey, a token …) to library options, and validates them
 * before dialling.
 *
 * Invariants:
 * - Error messages name the option and the file, never the secret.
 * - Files are reread on every connect, so rotated credentials apply from the next connection. If a file is unreadable or half
 *   written at that moment, its previous contents are used.
 */
import { createSecureContext } from 'node:tls';
import {
  jwtAuthenticator,
  nkeyAuthenticator,
  type Authenticator,
  type ConnectionOptions,
  type TlsOptions,
} from 'nats';
import { invalidField } from '../../domain/base/errors.ts';
import { given } from '../../domain/base/fields.ts';
import { fileBytesMax, readBytes, readText, type InputFile } from '../../files/read-file.ts';
import { reasonOf } from '../errors.ts';
import { looksSecret } from './secret-text.ts';

/** All but `readTls` are passed to the client library unchanged. */
export interface LibraryAuth extends Pick<
  ConnectionOptions,
  'authenticator' | 'token' | 'user' | 'pass' | 'tls'
> {
  /** Returns `tls` with the current contents of its files in place of their paths. */
  readonly readTls?: () => TlsOptions;
}

/** At most one authentication method. `tls` can be combined with any of them. */
export interface NatsAuth {
  /** The user name. */
  readonly user?: string | undefined;
  /** The password of `user`. */
  readonly pass?: string | undefined;
  /** An authentication token. */
  readonly token?: string | undefined;
  /** The path or the contents of a credentials file, as created by `nsc`. */
  readonly creds?: string | undefined;
  /** The seed of a user's nkey (`SU…`), or the path of a file that contains it. */
  readonly nkey?: string | undefined;
  /** A user JWT. Requires the matching `nkey`. */
  readonly jwt?: string | undefined;
  /** An authenticator from the `nats` package, which answers the server's challenge. */
  readonly authenticator?: ConnectionOptions['authenticator'] | undefined;
  /**
   * TLS options, with certificates as files or text. `{}` requires TLS and null disables it. `false`, `0` and `''` select the default.
   * Default: TLS is used if the server offers it, and `tls://` requires it.
   */
  readonly tls?: ConnectionOptions['tls'] | undefined;
}

type Way = 'authenticator' | 'token' | 'user' | 'creds' | 'nkey';
const ways: readonly Way[] = ['authenticator', 'token', 'user', 'creds', 'nkey'];

/** Throws `INVALID`, naming the option and, where relevant, the file. */
export function libraryAuth(auth: NatsAuth): LibraryAuth {
  const [first, second] = ways.filter((way) => auth[way] !== undefined);
  if (first !== undefined && second !== undefined)
    throw invalidField(second, `cannot be combined with ${first}: use one authentication method`);
  if (auth.pass !== undefined && auth.user === undefined) throw invalidField('pass', 'needs a user');
  if (auth.jwt !== undefined && auth.nkey === undefined) throw invalidField('jwt', 'needs its matching nkey');
  const { authenticator = authenticatorOf(auth), token, user, pass } = auth;
  // JavaScript programs write `tls: isProduction && {…}`. Such a falsy value must not replace the requirement of a `tls://` address.
  const tls = auth.tls === null ? null : auth.tls || undefined;
  const readTls = tls === undefined || tls === null ? undefined : tlsReader(tls);
  return given({ authenticator, token, user, pass, tls, readTls });
}

function authenticatorOf({ creds, nkey, jwt }: NatsAuth): Authenticator | undefined {
  if (creds !== undefined) {
    const read = rereading(() =>
      readSecret({ field: 'creds', source: creds, isText: isCreds, parse: credsIn }),
    );
    return (nonce) => {
      const { jwt: token, seed } = read();
      return jwtAuthenticator(token, seed)(nonce);
    };
  }
  if (nkey === undefined) return undefined;
  const read = rereading(() => readSecret({ field: 'nkey', source: nkey, isText: isSeed, parse: seedIn }));
  return (nonce) =>
    jwt === undefined ? nkeyAuthenticator(read())(nonce) : jwtAuthenticator(jwt, read())(nonce);
}

interface Secret<T> {
  readonly field: string;
  readonly source: string;
  /** Whether `source` is the secret itself rather than a path. */
  readonly isText: (text: string) => boolean;
  /** Returns null if the text is not a valid secret. */
  readonly parse: (text: string) => T | null;
}

function rereading<T>(read: (previous?: T) => T): () => T {
  let latest = read();
  let isFirst = true;
  return () => {
    if (isFirst) isFirst = false;
    else {
      try {
        latest = read(latest);
      } catch {
        // The file may be in the middle of a rotation: keep the previous secret.
      }
    }
    return latest;
  };
}

function readSecret<T>({ field, source, isText, parse }: Secret<T>): T {
  const what = field === 'creds' ? 'a user JWT and its seed' : "a user's seed (SU…)";
  if (isText(source)) {
    const found = parse(source);
    if (found === null) throw invalidField(field, `must hold ${what}`);
    return found;
  }
  const found = parse(fileContent(field, source, readText));
  if (found === null) throw invalidField(field, `names ${fileNamed(source)}, which does not hold ${what}`);
  return found;
}

function fileContent<T>(field: string, path: string, read: (file: InputFile) => T): T {
  let code: string | undefined;
  try {
    return read({ field, path, bytesMax: fileBytesMax.credentials });
  } catch (error) {
    if (!looksSecret(path)) throw error;
    code = ((error as Error).cause as NodeJS.ErrnoException | undefined)?.code;
  }
  // The original error contains the path, which may be the secret.
  throw invalidField(field, `names ${fileNamed(path)}, which cannot be read (${code ?? 'unusable content'})`);
}

function isCreds(text: string): boolean {
  return text.includes('-----');
}

function isSeed(text: string): boolean {
  return /^\s*S[A-Z2-7]{57}\s*$/.test(text);
}

/** Parses the two blocks of a credentials file: the JWT and its seed. */
function credsIn(text: string): { readonly jwt: string; readonly seed: Uint8Array } | null {
  const blocks = [...text.matchAll(/-{3,}BEGIN [^\n]*-{3,}\s+(\S+)\s+-{3,}END [^\n]*-{3,}/g)];
  const [jwt, seed] = blocks.map(([, content = '']) => content);
  if (jwt === undefined || seed === undefined || jwt.split('.').length !== 3) return null;
  const key = seedIn(seed);
  return key === null ? null : { jwt, seed: key };
}

/** Extracts the seed from the text that `nk -gen user` and `nsc` write around it. */
function seedIn(text: string): Uint8Array | null {
  const seed = /^\s*(SU[A-Z2-7]{56})\s*$/m.exec(text)?.[1];
  if (seed === undefined) return null;
  const bytes = new TextEncoder().encode(seed);
  try {
    // Deriving the public key validates the seed.
    nkeyAuthenticator(bytes)();
    return bytes;
  } catch {
    // Checksum mismatch: the seed is mistyped or truncated.
    return null;
  }
}

/** The files are accepted together, so a new certificate is never paired with the old key. */
function tlsReader(tls: TlsOptions): () => TlsOptions {
  return rereading<TlsOptions>((previous) => {
    const { certFile, keyFile, caFile, ...others } = tls;
    const cert = pem('tls.certFile', certFile) ?? tls.cert;
    const key = pem('tls.keyFile', keyFile) ?? tls.key;
    const ca = pem('tls.caFile', caFile) ?? tls.ca;
    // Node accepts an empty certificate or key, which is what a file holds just before it is rewritten.
    if (
      previous !== undefined &&
      ((cert === '' && previous.cert !== '') || (key === '' && previous.key !== ''))
    )
      return previous;
    const contents = { ...others, ...given({ cert, key, ca }) };
    if (cert !== previous?.cert || key !== previous?.key || ca !== previous?.ca) checkTls(tls, contents);
    return contents;
  });
}

/** Validates TLS files up front, because Node's error at dial time does not name the file. */
function checkTls(tls: TlsOptions, { cert, key, ca }: TlsOptions): void {
  if ((cert === undefined) !== (key === undefined)) {
    const [missing, there] = cert === undefined ? ['certFile', 'keyFile'] : ['keyFile', 'certFile'];
    throw invalidField(
      `tls.${missing}`,
      `must be set together with tls.${there}: a certificate and its key are both required`,
    );
  }
  if (ca !== undefined) checkPem('tls.caFile', tls.caFile, { ca });
  if (cert !== undefined) checkPem('tls.certFile', tls.certFile, { cert });
  if (cert !== undefined && key !== undefined) checkPem('tls.keyFile', tls.keyFile, { cert, key });
}

/** Not decoded, because a user's `connect` passes the file's bytes to Node as they are. */
function pem(field: string, path: string | undefined): string | undefined {
  return path === undefined ? undefined : fileContent(field, path, readBytes).toString();
}

function checkPem(
  field: string,
  path: string | undefined,
  parts: { readonly ca?: string; readonly cert?: string; readonly key?: string },
): void {
  try {
    if (Object.values(parts).some((text) => text.includes('\0')))
      throw new Error('it is UTF-16 or binary; save it as PEM in UTF-8');
    // Node silently ignores a CA that contains no certificate.
    if (parts.ca !== undefined && !/-----BEGIN CERTIFICATE-----\s*?\n/.test(parts.ca))
      throw new Error(
        parts.ca.includes('-----\r') ? 'its lines must end with LF or CRLF' : 'it contains no certificate',
      );
    createSecureContext(parts);
  } catch (error) {
    const where = path === undefined ? 'cannot be used' : `names ${fileNamed(path)}, which cannot be used`;
    throw invalidField(field, `${where} (${reasonOf(error)})`, error);
  }
}

function fileNamed(path: string): string {
  return looksSecret(path) ? 'a file, but the value looks like the secret itself' : `the file ${path}`;
}
