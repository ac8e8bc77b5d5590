/** Routes for failures by cause, and for the definition, outcomes and durations of each task type. */
import type { FastifyInstance } from 'fastify';
import type { Backend } from '../backend.ts';
import { addView } from '../requests/read-route.ts';
import { answers, problems, ref } from '../schemas/openapi.ts';
import { queries, typeParameter } from '../schemas/pages.ts';
import { asOf, exactly, shapes } from '../schemas/schemas.ts';

export function addFailures(app: FastifyInstance, { reads }: Backend): void {
  addView(app, reads, '/coordination/failures', {
    operationId: 'listFailures',
    tags: ['tasks'],
    summary: 'Group the failed tasks and the rejected calls of actors by type and root cause',
    description:
      "To retry a group of tasks, send its `cause` and this request's filters to `/coordination/tasks/retry`. For a group in `retrying`, send its `cause` with `now`.",
    querystring: queries.failures,
    gives: answers('the groups', ref('Failures')),
    look: 'failures',
    bodyOf: shapes.failures.outward,
  });
}

export function addTypes(app: FastifyInstance, { reads, writes, freshKey }: Backend): void {
  addView(app, reads, '/coordination/types', {
    operationId: 'listTypes',
    tags: ['tasks'],
    summary: 'List the task types with their definitions, their outcomes, and their waiting and run times',
    description: 'The keys within `schemas` and `defaults.carried` are as the agent announced them.',
    querystring: queries.types,
    gives: answers('the task types', ref('Types')),
    look: 'types',
    bodyOf: shapes.types.outward,
  });
  const schema = {
    operationId: 'removeType',
    tags: ['tasks'],
    summary: 'Forget the defaults and schemas of a type that no agent has any more; its tasks stay',
    params: exactly({ task_type: typeParameter }),
    response: {
      200: answers('is removed', exactly({ task_type: typeParameter, as_of: asOf })),
      ...problems(404, 409, 413, 415),
    },
  };
  app.delete<{ Params: { readonly task_type: string } }>(
    '/coordination/types/:task_type',
    { config: { scope: 'admin' }, schema },
    async (request, reply) => {
      const { task_type: type } = request.params;
      await writes.write({ request, reply }, 'remove', { id: `type:${type}`, key: freshKey() });
      return reads.answer(reply, { task_type: type });
    },
  );
}
