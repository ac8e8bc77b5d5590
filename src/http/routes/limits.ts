/** Routes to list, set and remove limits. */
import type { FastifyInstance } from 'fastify';
import { given } from '../../domain/base/fields.ts';
import { LimitSchema, type LimitMessage } from '../../wire/messages/limits.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';
import { warningsJsonSchema } from '../../wire/views/warnings.ts';
import type { Backend } from '../backend.ts';
import { addView } from '../requests/read-route.ts';
import { answers, problems, ref, writing } from '../schemas/openapi.ts';
import { asOf, exactly, shapes } from '../schemas/schemas.ts';

const path = '/coordination/limits';
const name = { ...(LimitSchema.properties.name as object as JsonSchema), examples: ['tenant:*'] };
const named = exactly({ name, as_of: asOf });
const warningsSchema = {
  ...warningsJsonSchema,
  description:
    'present if the new limit omits a part of the old one, or an open task costs more than it allows',
};
const namedWithWarnings = { ...named, properties: { ...named.properties, warnings: warningsSchema } };
const shared = { tags: ['limits'], params: exactly({ name }) };

interface Named {
  Params: { readonly name: string };
}

export function addLimits(app: FastifyInstance, { reads }: Backend): void {
  addView(app, reads, path, {
    operationId: 'listLimits',
    tags: ['limits'],
    summary: 'List the limits with their use, and the backlog behind each limit and pause',
    gives: answers('limits and pauses', ref('Limits')),
    look: 'limits',
    bodyOf: shapes.limits.outward,
  });
}

export function addSetLimit(app: FastifyInstance, { reads, writes, freshKey }: Backend): void {
  const fieldOf = (field: string): string => shapes.limitInput.field([field]).join('.');
  app.put<Named>(
    `${path}/:name`,
    writing('admin', {
      ...shared,
      operationId: 'setLimit',
      summary: 'Set or replace a limit: running, or starts with per_ms, or all three',
      body: { ...shapes.limitInput.schema, examples: [{ running: 2 }, { starts: 100, per_ms: 60_000 }] },
      response: { 200: answers('the limit is in force', namedWithWarnings), ...problems(409) },
    }),
    async (request, reply) => {
      const limit = shapes.limitInput.inward(request.body) as Omit<LimitMessage, 'name'>;
      const { warnings } = await writes.write(
        { request, reply },
        'limit',
        { ...limit, ...request.params, key: freshKey() },
        fieldOf,
      );
      return reads.answer(reply, { name: request.params.name, ...given({ warnings }) });
    },
  );
}

export function addRemoveLimit(app: FastifyInstance, { reads, writes, freshKey }: Backend): void {
  app.delete<Named>(
    `${path}/:name`,
    writing('admin', {
      ...shared,
      operationId: 'removeLimit',
      summary: 'Remove a limit, if it exists',
      response: { 200: answers('the limit does not exist', named), ...problems(409) },
    }),
    async (request, reply) => {
      await writes.write({ request, reply }, 'removeLimit', {
        ...request.params,
        remove: true,
        key: freshKey(),
      });
      return reads.answer(reply, { name: request.params.name });
    },
  );
}
