/** What all routes that read share: they wait until this server is as recent as it was asked to be, and can show the past. */
import type { FastifyInstance, FastifyRequest, FastifySchema } from 'fastify';
import { ConclaveError } from '../../domain/model/errors.ts';
import type { LookName, Looks } from '../../runtime/reads/past/looks.ts';
import { readHeaders } from '../schemas/header-schemas.ts';
import { problems } from '../schemas/openapi.ts';
import { byId, queries } from '../schemas/pages.ts';
import type { Reads } from './reads.ts';
import { shapes } from '../schemas/schemas.ts';

interface ReadSchema extends FastifySchema {
  /** The answer with status 200. */
  readonly gives: object;
  /** Statuses of its own problems. Default: those for a thing, or a moment, that is not there. */
  readonly refusals?: readonly number[];
}

type ItemLook = 'task' | 'explanation' | 'proposal' | 'agent';

/** Options of a route that reads. */
export function reading(reads: Reads, { gives, refusals = [404, 410], ...own }: ReadSchema) {
  const response = { 200: gives, ...problems(...refusals) };
  const schema: FastifySchema = { headers: readHeaders, querystring: queries.one, response, ...own };
  return { schema, preHandler: (request: FastifyRequest) => reads.prepare(request) };
}

/** Shows a view of the whole fleet, or a list: that has a `querystring`, which says what is listed. */
export function addView<L extends Exclude<LookName, ItemLook>>(
  app: FastifyInstance,
  reads: Reads,
  url: string,
  route: ReadSchema & { readonly look: L; readonly bodyOf: (answer: Looks[L]['answer']) => object },
): void {
  const { look, bodyOf, ...schema } = route;
  app.get(url, reading(reads, schema), (request, reply) => {
    const asked = (schema.querystring === undefined ? null : request.query) as Looks[L]['asked'];
    return reads.show({ request, reply }, { look, asked, bodyOf });
  });
}

/** Shows the thing whose id is the parameter of `url`. `missing` says that there is none. */
export function addItem(
  app: FastifyInstance,
  reads: Reads,
  url: string,
  route: ReadSchema & { readonly look: ItemLook; readonly missing: (id: string) => string },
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
