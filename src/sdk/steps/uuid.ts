/** `uuid`: an id that every attempt derives alike, and that therefore needs no record. */
import { hash } from 'node:crypto';
import { invalidField } from '../../domain/base/errors.ts';

/** What a name's value depends on. */
export interface UuidScope {
  /** The task's id, or what `key-scope.ts` derives in its place. */
  readonly task: string;
  /** See `Task.freshGeneration`. */
  readonly freshGeneration: number;
  /** The number of an actor's call, or 0. */
  readonly call: number;
}

/** Open tasks depend on these values, so the derivation must never change. Throws `INVALID`. */
export function derivedUuid({ task, freshGeneration, call }: UuidScope, name: string): string {
  if (typeof name !== 'string' || name === '')
    throw invalidField('name', "of uuid must be a string that is not empty, as in uuid('payment')");
  const bytes = hash('sha256', JSON.stringify([task, freshGeneration, call, name]), 'buffer');
  // Version 4 and its variant, since some validators take no other version.
  bytes.writeUInt8((bytes.readUInt8(6) & 0x0f) | 0x40, 6);
  bytes.writeUInt8((bytes.readUInt8(8) & 0x3f) | 0x80, 8);
  return bytes.toString('hex', 0, 16).replace(/^(.{8})(.{4})(.{4})(.{4})/, '$1-$2-$3-$4-');
}
