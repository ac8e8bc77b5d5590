/**
 * Signs and verifies the tokens that a backend mints for one task. A token is a JWT, signed with a key that is derived from a signing
 * key, the fleet's name and the entry of the minting token. So servers store no tokens, and removing either the signing key or that
 * entry revokes everything that was signed with the pair.
 */
import { createHmac, randomBytes } from 'node:crypto';
import type { Socket } from 'node:net';
import { errors, jwtVerify, SignJWT } from 'jose';
import { ConclaveError } from '../../domain/base/errors.ts';
import { TASK_TOKEN_PREFIX } from '../../lib/task-token-prefix.ts';
import { digestOfValue } from '../../wire/encoding/digest.ts';
import type { TaskTokenRequest } from '../../wire/messages/task-tokens.ts';
import { TASK_TOKEN_LENGTH_MAX } from '../requests/limits.ts';
import { HttpError } from '../requests/problem.ts';
import { checkSigningKeys, type TokenEntry } from './tokens.ts';

/** The claims of a token. It has either `id`, or `type` and `name`. `conclave/browser` reads these three. */
export type TaskGrants = Omit<TaskTokenRequest, 'ttlMs'>;

/** A verified token. */
export interface TaskToken {
  readonly grants: TaskGrants;
  /** The same for all tokens that one minter gives out for one task or name. */
  readonly subject: string;
  /** The subject and `as`. It outlasts the token, as an idempotency key must. */
  readonly keyOwner: string;
  /** The subject and `as` or, without that, the token's own id. */
  readonly visitor: string;
  readonly minter: TokenEntry;
  readonly keyId: string;
  readonly expiresAt: number;
}

interface Signer {
  readonly keyId: string;
  readonly secret: Buffer;
  readonly minter: TokenEntry;
}

const ALGORITHM = 'HS256';
const KEY_ID_LENGTH = 16;
const TOKEN_ID_BYTES = 12;

export class TaskTokens {
  readonly #fleet: string;
  #keys: readonly string[];
  #minters: readonly TokenEntry[];
  /** By key id, for every pair of a key and a minter. */
  #signers = new Map<string, Signer>();
  /** Open streams, each with the key id of its token. */
  readonly #sockets = new Map<Socket, string>();

  constructor(fleet: string, keys: readonly string[], minters: readonly TokenEntry[]) {
    this.#fleet = fleet;
    this.#keys = keys;
    this.#minters = minters;
    this.#derive();
  }

  /** The first key signs. Throws `INVALID` without changing anything. */
  setKeys(keys: readonly string[]): void {
    this.#keys = checkSigningKeys(keys);
    this.#derive();
  }

  setMinters(minters: readonly TokenEntry[]): void {
    this.#minters = minters;
    this.#derive();
  }

  /** Throws `CONFLICT` if the server has no signing key, or `TOO_LARGE`. */
  async mint(
    minter: TokenEntry,
    grants: TaskGrants,
    ttlMs: number,
  ): Promise<{ readonly token: string; readonly expiresAt: number }> {
    const [key] = this.#keys;
    if (key === undefined)
      throw new ConclaveError('CONFLICT', 'this server has no signing key: set signingKeys (--signing-keys)');
    const { keyId, secret } = this.#signerOf(key, minter);
    const exp = Math.ceil((Date.now() + ttlMs) / 1_000);
    const jwt = await new SignJWT({ ...grants, exp })
      .setProtectedHeader({ alg: ALGORITHM, kid: keyId })
      .setJti(randomBytes(TOKEN_ID_BYTES).toString('base64url'))
      .setIssuedAt()
      .sign(secret);
    const token = TASK_TOKEN_PREFIX + jwt;
    if (token.length <= TASK_TOKEN_LENGTH_MAX) return { token, expiresAt: exp * 1_000 };
    const size = `${token.length} characters, and the limit is ${TASK_TOKEN_LENGTH_MAX}`;
    throw new ConclaveError('TOO_LARGE', `the token would have ${size}: shorten start, send, context or as`);
  }

  /** Throws `UNAUTHENTICATED`. */
  async verify(token: string): Promise<TaskToken> {
    const jwt = token.slice(TASK_TOKEN_PREFIX.length);
    const signature = jwt.slice(jwt.lastIndexOf('.') + 1);
    // Decoding ignores the last two bits, which would give each token four spellings.
    if (Buffer.from(signature, 'base64url').toString('base64url') !== signature) throw notValid();
    const { payload, protectedHeader } = await jwtVerify<
      TaskGrants & { iat: number; exp: number; jti: string }
    >(jwt, ({ kid }) => this.#signerWith(kid).secret, {
      algorithms: [ALGORITHM],
      requiredClaims: ['exp', 'jti'],
    }).catch((error: unknown) => {
      if (!(error instanceof errors.JWTExpired)) throw notValid();
      throw new HttpError('UNAUTHENTICATED', 'the task token has expired');
    });
    // Looked up again, since it may have been revoked meanwhile.
    const { keyId, minter } = this.#signerWith(protectedHeader.kid);
    const { iat: _, exp, jti, ...grants } = payload;
    const about = [minter.name, grants.id ?? [grants.type, grants.name]];
    const subject = JSON.stringify(about);
    const identified =
      grants.as === undefined ? null : JSON.stringify([...about, digestOfValue([grants.as])]);
    const [keyOwner, visitor] = [identified ?? subject, identified ?? subject + jti];
    return { grants, subject, keyOwner, visitor, minter, keyId, expiresAt: exp * 1_000 };
  }

  /** Closes a stream when its token expires or is revoked. */
  endWith({ keyId, expiresAt }: TaskToken, socket: Socket): void {
    if (socket.destroyed) return;
    const timer = setTimeout(() => socket.destroy(), expiresAt - Date.now());
    this.#sockets.set(socket, keyId);
    socket.once('close', () => {
      clearTimeout(timer);
      this.#sockets.delete(socket);
    });
  }

  #derive(): void {
    const signers = this.#keys.flatMap((key) => this.#minters.map((each) => this.#signerOf(key, each)));
    this.#signers = new Map(signers.map((signer) => [signer.keyId, signer]));
    for (const [socket, keyId] of this.#sockets) if (!this.#signers.has(keyId)) socket.destroy();
  }

  /** The entry's scopes are part of the secret, so that a minter that loses a scope loses its tokens too. */
  #signerOf(key: string, minter: TokenEntry): Signer {
    const { name, sha256, scopes } = minter;
    const about = JSON.stringify([this.#fleet, name, sha256.toLowerCase(), scopes.toSorted()]);
    const derived = (purpose: string): Buffer =>
      createHmac('sha256', key).update(`${purpose} ${about}`).digest();
    return {
      keyId: derived('id').toString('base64url').slice(0, KEY_ID_LENGTH),
      secret: derived('sign'),
      minter,
    };
  }

  #signerWith(keyId = ''): Signer {
    const signer = this.#signers.get(keyId);
    if (signer === undefined) throw notValid();
    return signer;
  }
}

function notValid(): HttpError {
  return new HttpError(
    'UNAUTHENTICATED',
    'the task token was altered or revoked, or this server lacks its signing key',
  );
}
