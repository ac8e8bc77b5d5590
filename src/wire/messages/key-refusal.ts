/**
 * The reply to a request that its receiver cannot open, or that is unsealed where that is not admitted. It is not sealed, so it quotes
 * nothing of the request, and anybody could have sent it: it is a reason to wait, and never an answer.
 */
import { errorKinds } from '../../domain/base/errors.ts';
import { KEY_ID_PATTERN, KEYS_MAX, NO_KEYS } from '../../domain/base/key-ids.ts';
import type { Headers } from '../../ports.ts';
import { contentTypes, encode } from '../encoding/codec.ts';
import { parseObject } from '../encoding/json.ts';

const code = 'NO_KEY';
const headers = {
  'Content-Type': contentTypes.json,
  'Nats-Service-Error': code,
  'Nats-Service-Error-Code': String(errorKinds[code].status),
};

export function keyRefusal(keyIds: readonly string[]): {
  readonly data: Uint8Array;
  readonly headers: Headers;
} {
  return { data: encode({ code, keyIds }, 'json'), headers };
}

export function isKeyRefusal(reply: { readonly headers: Headers }): boolean {
  return reply.headers['Nats-Service-Error'] === code;
}

/** The keys of the process that has sent an unsealed reply. Any reply but the refusal comes from a process without keys. */
export function refusingKeys(data: Uint8Array): readonly string[] {
  const ids = parseObject(data)?.['keyIds'];
  if (!Array.isArray(ids)) return NO_KEYS;
  const form = new RegExp(KEY_ID_PATTERN);
  return ids.slice(0, KEYS_MAX).filter((id): id is string => typeof id === 'string' && form.test(id));
}
