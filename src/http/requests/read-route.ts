/** Shared by all read routes: waiting for the requested freshness, and serving historical state. */
import { camelCase, renameKeys } from '../../lib/snake-case.ts';
import type { FastifyInstance, FastifyRequest, FastifySchema } from 'fastify';
import { ConclaveError, invalidField } from '../../domain/base/errors.ts';
import type { QueryName, NamedQueries } from '../../runtime/reads/index.ts';
import { readHeaders } from '../schemas/header-schemas.ts';
import { problems } from '../schemas/openapi.ts';
import { byId, queries } from '../schemas/pages.ts';
import type { Reads } from './reads.ts';
import { shapes } from '../schemas/schemas.ts';

interface ReadSchema extends FastifySchema {
  /** Schema of the 200 response. */
  readonly gives: object;
  /** The route's own error statuses. Default 404 and 410, for a missing item or a purged entry. */
  readonly refusals?: readonly number[];
}

type ItemQuery = 'explanation' | 'agent';

/** Route options for a read. */
export function reading(reads: Reads, { gives, refusals = [404, 410], ...own }: ReadSchema) {
  const response = { 200: gives, ...problems(...refusals) };
  const schema: FastifySchema = { headers: readHeaders, querystring: queries.one, response, ...own };
  return { schema, preHandler: (request: FastifyRequest) => reads.prepare(request) };
}

/** Adds a route for a fleet-wide view or a list. A list has a `querystring` schema for its filters. */
export function addView<L extends Exclude<QueryName, ItemQuery>>(
  app: FastifyInstance,
  reads: Reads,
  url: string,
  route: ReadSchema & { readonly look: L; readonly bodyOf: (answer: NamedQueries[L]['answer']) => object },
): void {
  const { look, bodyOf, ...schema } = route;
  app.get(url, reading(reads, schema), async (request, reply) => {
    const query = wireQueryOf(request.query as Record<string, unknown>);
    const asked = (schema.querystring === undefined ? null : query) as NamedQueries[L]['asked'];
    const body = await reads.show({ request, reply }, { look, asked, bodyOf });
    // Today's names say nothing about a historical query.
    const isUnmatched = 'total' in body && body.total === 0 && !('at' in query || 'time' in query);
    return isUnmatched ? { ...body, ...(await reads.warningsFor(query)) } : body;
  });
}

/** Gives the parameters their names on the wire. Throws `INVALID` if the two names of the task type disagree. */
function wireQueryOf({ task_type: type, ...others }: Record<string, unknown>): Record<string, unknown> {
  if (type !== undefined && (others['type'] ?? type) !== type)
    throw invalidField('task_type', 'differs from type, which is the same filter: pass only one');
  return renameKeys(type === undefined ? others : { ...others, type }, camelCase);
}

/** Adds a route for one item, identified by the parameter in `url`. `missing` gives the message of the 404. */
export function addItem(
  app: FastifyInstance,
  reads: Reads,
  url: string,
  route: ReadSchema & { readonly look: ItemQuery; readonly missing: (id: string) => string },
): void {
  const { look, missing, ...schema } = route;
  const field = /:(\w+)/.exec(url)?.[1] ?? '';
  const options = reading(reads, { ...schema, params: byId(field) });
  app.get<{ Params: Readonly<Record<string, string>> }>(url, options, (request, reply) => {
    const id = request.params[field] ?? '';
    const bodyOf = (item: object | null): object => {
      if (item === null) throw new ConclaveError('NOT_FOUND', missing(id));
      return shapes[look].outward(item);
    };
    return reads.show({ request, reply }, { look, asked: id, bodyOf });
  });
}
