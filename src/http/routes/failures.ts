/** Routes for failures by cause, and for the outcomes and durations of each task type. */
import type { FastifyInstance } from 'fastify';
import type { Backend } from '../backend.ts';
import { addView } from '../requests/read-route.ts';
import { answers, ref } from '../schemas/openapi.ts';
import { queries } from '../schemas/pages.ts';
import { shapes } from '../schemas/schemas.ts';

export function addFailures(app: FastifyInstance, { reads }: Backend): void {
  addView(app, reads, '/coordination/failures', {
    operationId: 'listFailures',
    tags: ['tasks'],
    summary: 'Group the failed tasks and the rejected calls of actors by type and root cause',
    description:
      "To retry a group of tasks, send its `cause` and this request's filters to `/coordination/tasks/retry`.",
    querystring: queries.failures,
    gives: answers('the groups', ref('Failures')),
    look: 'failures',
    bodyOf: shapes.failures.outward,
  });
}

export function addTypes(app: FastifyInstance, { reads }: Backend): void {
  addView(app, reads, '/coordination/types', {
    operationId: 'listTypes',
    tags: ['tasks'],
    summary: 'List the task types with their rates of success and failure, and their waiting and run times',
    querystring: queries.types,
    gives: answers('the task types', ref('Types')),
    look: 'types',
    bodyOf: shapes.types.outward,
  });
}
