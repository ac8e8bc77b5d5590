/** The route with which a backend mints a token for one task. */
import type { FastifyInstance } from 'fastify';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import { normalizeId } from '../../lib/parse/id.ts';
import { callerText } from '../../wire/messages/callers.ts';
import { TASK_TOKEN_MS, type TaskTokenRequest } from '../../wire/messages/task-tokens.ts';
import type { TaskGrants, TaskTokens } from '../access/task-tokens.ts';
import { isProxyUser } from '../access/proxy-sign-in.ts';
import { localCaller } from '../access/tokens.ts';
import { answers, problems, writing } from '../schemas/openapi.ts';
import { exactly, shapes } from '../schemas/schemas.ts';
import { carries } from '../../domain/base/carried.ts';

const minted = exactly({
  token: { type: 'string', description: 'to be sent as Authorization: Bearer' },
  expires_at: { type: 'number', description: 'when it expires, in milliseconds since 1970' },
});

const schema = {
  operationId: 'mintTaskToken',
  tags: ['session'],
  summary: "Mint a short-lived token for one task or name, for an end user's page",
  description:
    "It may read that task's state and output, and do what is granted here. Granting `send` needs the scope `operate` too. Revoking the caller's token revokes it.",
  body: {
    ...shapes.taskToken.schema,
    examples: [{ task_type: 'order', name: 'order-17', send: ['pay', 'cancel'], context: ['total'] }],
  },
  response: { 201: answers('the token', minted), ...problems(409) },
};

export function addTaskTokenRoute(app: FastifyInstance, tokens: TaskTokens): void {
  app.post('/coordination/task-tokens', writing('read', schema), async ({ body, identity }, reply) => {
    // A task token is revoked with its minter's entry in the token file, and would outlast a person's access.
    if (isProxyUser(identity))
      throw new ConclaveError(
        'FORBIDDEN',
        'a person who is signed in through the proxy cannot mint task tokens; use a token',
      );
    const { ttlMs = TASK_TOKEN_MS, ...asked } = shapes.taskToken.inward(body) as TaskTokenRequest;
    const grants = checked(asked);
    const minter = identity ?? localCaller;
    if (maySend(grants) && !minter.scopes.includes('operate'))
      throw new ConclaveError(
        'FORBIDDEN',
        `the token of ${minter.name} lacks the scope operate, so it cannot grant send`,
      );
    const { token, expiresAt } = await tokens.mint(minter, grants, ttlMs);
    return reply.code(201).header('Cache-Control', 'no-store').send({ token, expires_at: expiresAt });
  });
}

function maySend({ send = [] }: TaskGrants): boolean {
  return send.length > 0;
}

/** Throws `INVALID`. */
function checked(grants: TaskGrants): TaskGrants {
  const { id, type, name, start, once, as, events } = grants;
  if (as !== undefined) callerText(as);
  if (id !== undefined && (type ?? name) !== undefined)
    throw invalidField('task_id', 'cannot be combined with a type or name');
  if (id === undefined && (type === undefined || name === undefined))
    throw invalidField(
      type === undefined ? 'task_type' : 'name',
      'is required, unless the task is given by its id',
    );
  if (start !== undefined && (id !== undefined || !maySend(grants)))
    throw invalidField('start', 'needs a name and send, since a message to the name starts the task');
  if (events === true && id !== undefined)
    throw invalidField('events', 'needs a type and a name, to which events belong');
  if (start !== undefined && carries(start))
    throw invalidField(
      'start',
      'must not have carried or propagated, since a page can read its token; use as or the payload',
    );
  if (once !== undefined && start === undefined) throw invalidField('once', 'needs start');
  return id === undefined ? grants : { ...grants, id: normalizeId(id) };
}
