/** Routes for users' statecharts: their shapes, and the number of instances in each state. */
import type { FastifyInstance } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';
import { noStatechart, StatechartsSchema, type StatechartView } from '../../wire/views/statecharts.ts';
import type { Backend } from '../backend.ts';
import { reading } from '../requests/read-route.ts';
import { answers, ref } from '../schemas/openapi.ts';
import { queries } from '../schemas/pages.ts';
import { asOf, exactly, shapes } from '../schemas/schemas.ts';

const path = '/coordination/statecharts';
const tags = ['tasks'];
const { type, version } = StatechartsSchema.properties as object as Record<'type' | 'version', JsonSchema>;

interface ByType {
  readonly Params: { readonly task_type: string };
  readonly Querystring: { readonly version?: number };
}

export function addStatecharts(app: FastifyInstance, { reads }: Backend): void {
  const items = { type: 'array', items: ref('Statechart'), description: 'sorted by type' };
  const all = {
    operationId: 'listStatecharts',
    tags,
    summary: 'List the statecharts that the fleet has run, with their numbers of instances',
    gives: answers('the statecharts', exactly({ items, as_of: asOf })),
  };
  app.get(path, reading(reads, all), (request, reply) => {
    const bodyOf = (views: readonly StatechartView[]): object => ({
      items: views.map(shapes.statechart.outward),
    });
    return reads.show({ request, reply }, { look: 'statecharts', asked: {}, bodyOf });
  });
  const one = {
    operationId: 'getStatechart',
    tags,
    summary: 'Get the shape of a statechart, and the number of instances in each state',
    params: exactly({ task_type: { ...type, description: 'the task type', examples: ['incident'] } }),
    querystring: {
      ...queries.one,
      properties: {
        ...queries.one.properties,
        version: {
          ...version,
          description: 'the shape of this version, if it is stored; default the highest',
        },
      },
    },
    gives: answers('the statechart', ref('Statechart')),
  };
  app.get<ByType>(`${path}/:task_type`, reading(reads, one), (request, reply) => {
    const { params, query } = request;
    const asked = {
      type: params.task_type,
      ...(query.version === undefined ? {} : { version: query.version }),
    };
    const bodyOf = ([view]: readonly StatechartView[]): object => {
      if (view === undefined) throw new ConclaveError('NOT_FOUND', noStatechart(asked.type));
      return shapes.statechart.outward(view);
    };
    return reads.show({ request, reply }, { look: 'statecharts', asked, bodyOf });
  });
}
