/** The history of a statechart's instance. */
import type { FastifyInstance } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import type { InstanceHistoryQuery, InstanceHistory } from '../../wire/messages/instance-history.ts';
import type { Backend } from '../backend.ts';
import { reading } from '../requests/read-route.ts';
import { answers, ref } from '../schemas/openapi.ts';
import { byId, queries } from '../schemas/pages.ts';
import { shapes } from '../schemas/schemas.ts';

const schema = {
  operationId: 'getInstanceHistory',
  tags: ['tasks'],
  summary: 'List the events that an instance of a statechart has taken',
  params: byId('task_id'),
  querystring: queries.history,
  gives: answers('a page of them; empty for a task that is no instance', ref('InstanceHistory')),
};

export function addInstanceHistory(app: FastifyInstance, { reads, queries: fleet }: Backend): void {
  app.get<{ Params: { readonly task_id: string }; Querystring: InstanceHistoryQuery }>(
    '/coordination/tasks/:task_id/history',
    reading(reads, schema),
    (request, reply) => {
      const { task_id: id } = request.params;
      const bodyOf = (page: InstanceHistory | null): object => {
        if (page === null) throw new ConclaveError('NOT_FOUND', fleet.missingTask(id));
        return shapes.instanceHistory.outward(page);
      };
      return reads.show({ request, reply }, { look: 'history', asked: { ...request.query, id }, bodyOf });
    },
  );
}
