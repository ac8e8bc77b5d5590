/** What a token may send if it has a list `send` or `call` in place of the scope `operate`. */
import type { FastifyRequest } from 'fastify';
import { ConclaveError, problemOf } from '../../domain/base/errors.ts';
import { given, isRecord } from '../../domain/base/fields.ts';
import { isGranted } from '../../lib/parse/message-grant.ts';
import type { Writes } from '../requests/writes.ts';
import type { MessageRequest } from './task-access.ts';
import { hasReference } from './task-views.ts';

/** Throws `FORBIDDEN`, with the same text for a task of another type as for one that does not exist. */
export async function checkMessageGrant(
  request: FastifyRequest,
  writes: Writes,
  outgoing: MessageRequest,
): Promise<void> {
  const { identity, taskToken, routeOptions } = request;
  if (identity === null || taskToken !== null || identity.scopes.includes('operate')) return;
  const { grant = 'send' } = routeOptions.config;
  const grants = identity[grant] ?? [];
  const forbidden = (text: string): ConclaveError =>
    new ConclaveError('FORBIDDEN', `the token of ${identity.name} ${text}`);
  const { id, type, name: _name, message, ...others } = outgoing;
  if (Object.keys(given(others)).length > 0)
    throw forbidden('needs the scope operate for anything but an address and a message');
  // A machine would send its reply to whatever the reference names.
  if (hasReference(message)) throw forbidden('may not send a reference to a task or actor');
  const taskType = id === undefined ? type : await typeOf(request, writes, id);
  if (!isGranted(grants, taskType, isRecord(message) ? message['type'] : undefined))
    throw forbidden(`may ${grant} only: ${grants.join(', ')}`);
}

async function typeOf(request: FastifyRequest, writes: Writes, id: string): Promise<string | null> {
  try {
    return (await writes.ask(request, 'task', { id, latest: true, preview: 0 })).value.type;
  } catch (error) {
    if (problemOf(error).code === 'NOT_FOUND') return null;
    throw error;
  }
}
