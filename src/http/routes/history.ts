/** Routes for a summary of a time span and for ledger entries as text. The other read routes serve historical state. */
import type { FastifyInstance } from 'fastify';
import { STEPS, STEPS_MAX } from '../../runtime/reads/past/chronicle.ts';
import type { Backend } from '../backend.ts';
import { atParameter, timeOf, timeParameter } from '../schemas/moment-query.ts';
import { answers, ref } from '../schemas/openapi.ts';
import { reading } from '../requests/read-route.ts';
import { unseen } from '../requests/reads.ts';
import { asOf, exactly, shapes, someOf } from '../schemas/schemas.ts';

const ENTRIES = 20;
const ENTRIES_MAX = 100;

const spanQuery = someOf({
  from: timeParameter('where it begins; as far back as the ledger goes if not said'),
  to: timeParameter('where it ends; now if not said'),
  steps: {
    type: 'integer',
    minimum: 1,
    maximum: STEPS_MAX,
    description: `into so many steps at the most; ${STEPS} if not said`,
  },
});

const entriesQuery = someOf({
  at: {
    ...atParameter,
    description: 'the entry in their middle; the latest if not said, or if there is none yet',
  },
  limit: {
    type: 'integer',
    minimum: 1,
    maximum: ENTRIES_MAX,
    description: `how many; ${ENTRIES} if not said`,
  },
});

const entriesSchema = exactly({
  items: { type: 'array', items: shapes.entry.schema, description: 'oldest first' },
  as_of: asOf,
});

export function addHistoryRoutes(app: FastifyInstance, backend: Backend): void {
  addHistory(app, backend);
  addEntries(app, backend);
}

function addHistory(app: FastifyInstance, { reads, past }: Backend): void {
  app.get<{ Querystring: { readonly from?: string; readonly to?: string; readonly steps?: number } }>(
    '/coordination/history',
    reading(reads, {
      operationId: 'getHistory',
      tags: ['history'],
      summary: 'A span of the past, summed up: figures for each step, who led, what mattered',
      description:
        'Steps are multiples of five seconds, so it may begin a little earlier than asked for. Soon after a server has started, `oldest` may still go back further from one answer to the next.',
      querystring: spanQuery,
      gives: answers('the span', ref('History')),
      refusals: [],
    }),
    async (request, reply) => {
      const { from, to, steps } = request.query;
      const { asOf: asked } = reads;
      const history = await past.history({
        ...(from === undefined ? {} : { from: timeOf('from', from) }),
        ...(to === undefined ? {} : { to: timeOf('to', to) }),
        ...(steps === undefined ? {} : { steps }),
      });
      return reads.answer(reply, shapes.history.outward(history), asked);
    },
  );
}

function addEntries(app: FastifyInstance, { reads, past }: Backend): void {
  app.get<{ Querystring: { readonly at?: number; readonly limit?: number } }>(
    '/coordination/entries',
    reading(reads, {
      operationId: 'listEntries',
      tags: ['history'],
      summary: 'Entries of the ledger in words: one, and those before and after it',
      querystring: entriesQuery,
      gives: answers('the entries', entriesSchema),
      refusals: [410],
    }),
    async (request, reply) => {
      const { at, limit = ENTRIES } = request.query;
      const { asOf: asked } = reads;
      const entries = await past.entries({ limit, ...(at === undefined ? {} : { at }) });
      if ('kind' in entries) throw unseen({ at: at ?? 0 }, entries);
      return reads.answer(reply, { items: entries.map((each) => shapes.entry.outward(each)) }, asked);
    },
  );
}
