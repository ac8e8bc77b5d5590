/** Checks that a model reaches only the tasks that its grant to send allows. */
import { ConclaveError } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { ADDRESS_KEY } from '../wire/messages/send.ts';
import type { Grants } from './grants.ts';
import type { Ask } from './tool.ts';
import { isGranted } from '../lib/parse/message-grant.ts';

interface Recipient {
  readonly id?: unknown;
  readonly type?: unknown;
}

/** Throws `FORBIDDEN`. A recipient with neither an id nor a type is left for the leader to refuse. */
export async function checkRecipient(
  ask: Ask,
  types: Grants['send'],
  to: Recipient,
  message?: unknown,
): Promise<void> {
  if (types === '*') return;
  const named = typeof to.id === 'string' ? [(await ask('task', { id: to.id })).type] : [];
  const messageType = isRecord(message) ? message['type'] : undefined;
  if ([...named, to.type].every((type) => type === undefined || isGranted(types, type, messageType))) return;
  const allowed = types.length === 0 ? 'no task' : `only tasks of type ${types.join(', ')}`;
  throw new ConclaveError('FORBIDDEN', `messages, and reply addresses in data, may reach ${allowed}`);
}

/** A machine sends its reply to an address that it finds in its input or in an event, so each of them is a recipient too. */
export async function checkReplyAddresses(ask: Ask, types: Grants['send'], data: unknown): Promise<void> {
  if (types === '*') return;
  const values = [data];
  // The loop also reaches what it adds.
  for (const value of values) {
    if (typeof value !== 'object' || value === null) continue;
    const to = isRecord(value) ? value[ADDRESS_KEY] : undefined;
    if (isRecord(to)) await checkRecipient(ask, types, to);
    for (const field of Object.values(value)) values.push(field);
  }
}
