/** Routes that summarise many tasks: the steps and versions of a type, and what uses the storage. */
import type { FastifyInstance } from 'fastify';
import { given } from '../../domain/base/fields.ts';
import type { Backend } from '../backend.ts';
import { reading } from '../requests/read-route.ts';
import { whenOf } from '../schemas/moment-query.ts';
import { answers, ref } from '../schemas/openapi.ts';
import { queries, typeParameter } from '../schemas/pages.ts';
import { exactly, shapes } from '../schemas/schemas.ts';
import { foundSummary, type TypeSummary } from '../../wire/views/type-summary.ts';

interface TypeRequest {
  readonly Params: { readonly task_type: string };
  readonly Querystring: { readonly on_version?: number };
}

export function addType(app: FastifyInstance, { reads }: Backend): void {
  const options = reading(reads, {
    operationId: 'getType',
    tags: ['tasks'],
    summary: 'Get the steps and versions of a task type: where its tasks wait, what is slow, and what fails',
    params: exactly({ task_type: typeParameter }),
    querystring: queries.type,
    gives: answers('its steps and versions', ref('TypeSummary')),
  });
  app.get<TypeRequest>('/coordination/types/:task_type', options, (request, reply) => {
    const asked = { type: request.params.task_type, ...given({ onVersion: request.query.on_version }) };
    const bodyOf = (summary: TypeSummary | null): object =>
      shapes.typeSummary.outward(foundSummary(summary, asked.type));
    return reads.show({ request, reply }, { look: 'type', asked, bodyOf });
  });
}

export function addStorage(app: FastifyInstance, { reads }: Backend): void {
  const options = reading(reads, {
    operationId: 'getStorage',
    tags: ['tasks'],
    summary: 'Get the use of memory and of the value stream by type and kind of data, and the largest tasks',
    gives: answers('what uses the storage', ref('Storage')),
  });
  app.get('/coordination/storage', options, async (request, reply) => {
    const bodyOf = shapes.storage.outward;
    if (whenOf(request.query) !== null)
      return reads.show({ request, reply }, { look: 'storage', asked: null, bodyOf });
    const { asOf } = reads;
    return reads.answer(reply, bodyOf(await reads.storage()), asOf);
  });
}
