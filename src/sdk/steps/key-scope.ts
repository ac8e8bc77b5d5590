/**
 * What the step keys and `uuid`s of a task or call derive from. Open work depends on these derivations, so they must never change, and
 * `src/python/conclave/_keys.py` must agree with them.
 */
import { hash } from 'node:crypto';
import { ALPHABET, ID_LENGTH } from '../../domain/base/ids.ts';
import type { CallSeed } from '../../domain/base/message-fields.ts';
import type { UuidScope } from './uuid.ts';

/** The task's id or, if the leader has given it a seed, a text of the same length and alphabet. */
export function keyIdOf(taskId: string, keySeed: string | undefined): string {
  return keySeed === undefined ? taskId : idFrom(keySeed);
}

/** A call with a seed has no number, since calls may arrive in another order after a restore. */
export function scopeOfCall(
  actorId: string,
  { number, keySeed, keySalt }: CallSeed & { readonly number: number },
): Pick<UuidScope, 'task' | 'call'> {
  if (keySeed !== undefined) return { task: idFrom(keySeed), call: 0 };
  return { task: keySalt === undefined ? actorId : idFrom(`${actorId} ${keySalt}`), call: number };
}

/** It begins with 0 as every task id does, and so is a valid ULID too. */
function idFrom(text: string): string {
  let id = '0';
  for (const byte of hash('sha256', text, 'buffer').subarray(0, ID_LENGTH - 1))
    id += ALPHABET.charAt(byte % ALPHABET.length);
  return id;
}
