/** What the decisions about tasks and messages look up. The leader recalls these records from the archive before it decides. */
import type { Lookup } from '../archive/addresses.ts';
import type { NamedRequest } from '../keys/request-keys.ts';
import type { AddressedMessage } from './decide-send.ts';
import type { TaskRequest } from './task-spec.ts';

/** A plain request key is never archived. */
export function lookupsOfRequest(request: NamedRequest | null): Lookup[] {
  return request?.isIdempotency === true ? [{ key: request.key }] : [];
}

/** A name counts without `once` too: the new task takes over the name's record, which must not stay in the archive as well. */
export function lookupsOfTasks(tasks: readonly TaskRequest[]): Lookup[] {
  const lookups: Lookup[] = [];
  for (const { type, options, idempotencyKey } of tasks) {
    if (idempotencyKey !== null) lookups.push({ key: idempotencyKey });
    if (options?.name !== undefined) lookups.push({ type, name: options.name });
  }
  return lookups;
}

/** The task that a message may start has the name of its address, and no key. */
export function lookupsOfMessages(messages: readonly AddressedMessage[]): Lookup[] {
  const lookups: Lookup[] = [];
  for (const { to, key } of messages) {
    lookups.push(to);
    if (key !== undefined) lookups.push({ key: key.key });
  }
  return lookups;
}
