/** Routes for a summary of a time span and for ledger entries as text. The other read routes serve historical state. */
import type { FastifyInstance } from 'fastify';
import { STEPS, STEPS_MAX } from '../../runtime/reads/index.ts';
import { TypeName } from '../../wire/messages/fields.ts';
import type { Backend } from '../backend.ts';
import { atParameter, timeOf, timeParameter } from '../schemas/moment-query.ts';
import { answers, ref } from '../schemas/openapi.ts';
import { reading } from '../requests/read-route.ts';
import { unseen } from '../requests/reads.ts';
import { asOf, exactly, shapes, someOf } from '../schemas/schemas.ts';
import { addEventHistory } from './event-history.ts';

const ENTRIES = 20;
const ENTRIES_MAX = 100;

const spanQuery = someOf({
  from: timeParameter('start of the range; default: the oldest retained entry'),
  to: timeParameter('end of the range; default: now'),
  steps: {
    type: 'integer',
    minimum: 1,
    maximum: STEPS_MAX,
    description: `maximum number of steps; default ${STEPS}`,
  },
  type: { ...(TypeName as object), description: 'also summarise this task type, as `of_type`' },
});

const entriesQuery = someOf({
  at: {
    ...atParameter,
    description: 'sequence of the middle entry; the latest if omitted or not yet written',
  },
  limit: {
    type: 'integer',
    minimum: 1,
    maximum: ENTRIES_MAX,
    description: `number of entries; default ${ENTRIES}`,
  },
});

const entriesSchema = exactly({
  items: { type: 'array', items: shapes.entry.schema, description: 'oldest first' },
  as_of: asOf,
});

export function addHistoryRoutes(app: FastifyInstance, backend: Backend): void {
  addHistory(app, backend);
  addEventHistory(app, backend);
  addEntries(app, backend);
}

function addHistory(app: FastifyInstance, { reads, past }: Backend): void {
  app.get<{
    Querystring: {
      readonly from?: string;
      readonly to?: string;
      readonly steps?: number;
      readonly type?: string;
    };
  }>(
    '/coordination/history',
    reading(reads, {
      operationId: 'getHistory',
      tags: ['history'],
      summary: 'Summarise a time range: metrics per step, terms and notable events',
      description:
        'Steps are multiples of five seconds, so the range may start slightly earlier than requested. Shortly after a server starts, `oldest` may still move back between responses.',
      querystring: spanQuery,
      gives: answers('the span', ref('History')),
      refusals: [],
    }),
    async (request, reply) => {
      const { from, to, steps, type } = request.query;
      const { asOf: asked } = reads;
      const history = await past.history({
        ...(from === undefined ? {} : { from: timeOf('from', from) }),
        ...(to === undefined ? {} : { to: timeOf('to', to) }),
        ...(steps === undefined ? {} : { steps }),
        ...(type === undefined ? {} : { type }),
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
      summary: 'List the ledger entries around a sequence, as text',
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
