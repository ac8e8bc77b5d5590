/** The route that searches earlier events and reports downtime. It reads this server's index, never the leader. */
import type { FastifyInstance } from 'fastify';
import { parsedOrThrow } from '../../domain/base/parsed.ts';
import { LOCAL_TIME_SYNTAX, parseZone } from '../../lib/parse/local-time.ts';
import { historyPatternOf } from '../../wire/views/event-kinds.ts';
import { EVENTS, EVENTS_MAX, rangeOf, SEARCH_MAX, type TypedRange } from '../../wire/views/history-query.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';
import type { Backend } from '../backend.ts';
import { reading } from '../requests/read-route.ts';
import { atParameter } from '../schemas/moment-query.ts';
import { answers } from '../schemas/openapi.ts';
import { asOf, exactly, shapes, someOf } from '../schemas/schemas.ts';

interface Query extends TypedRange {
  readonly kinds?: string;
  readonly attention?: boolean;
  readonly search?: string;
  readonly timezone?: string;
  readonly at?: number;
  readonly cursor?: string;
  readonly limit?: number;
}

const time = (description: string): JsonSchema => ({
  type: 'string',
  maxLength: 40,
  description: `${description}: ${LOCAL_TIME_SYNTAX}`,
});

const querystring = someOf({
  kinds: {
    type: 'string',
    maxLength: 1_000,
    description: 'comma-separated patterns, like leader.*,agent.died',
  },
  attention: { type: 'boolean', description: 'only warnings and failures' },
  search: {
    type: 'string',
    maxLength: SEARCH_MAX,
    description: 'only events with this text, in any letter case',
  },
  around: time('the five minutes around this time'),
  since: time('start of the range'),
  until: time('end of the range'),
  timezone: {
    type: 'string',
    maxLength: 64,
    description: 'of times without an offset, like Europe/Berlin; default UTC',
  },
  at: { ...atParameter, description: 'ignore the entries after this one' },
  cursor: {
    type: 'string',
    pattern: '^[0-9]{1,15}\\.[0-9]{1,9}$',
    description: 'next_cursor of the previous page',
  },
  limit: {
    type: 'integer',
    minimum: 1,
    maximum: EVENTS_MAX,
    description: `number of rows; default ${EVENTS}`,
  },
});

const answerSchema = exactly({
  ...shapes.eventHistory.schema.properties,
  timezone: { type: 'string', description: 'the zone in which times without an offset were read' },
  as_of: asOf,
});

export function addEventHistory(app: FastifyInstance, { reads, past }: Backend): void {
  app.get<{ Querystring: Query }>(
    '/coordination/history/events',
    reading(reads, {
      operationId: 'searchHistory',
      tags: ['history'],
      summary: 'Search earlier events, and get the downtime of a time range',
      description:
        'Routine task events are left out. The failures of one task type within a minute share a row, and so do the tasks of a large cancellation or deletion.',
      querystring,
      gives: answers('the latest matching events', answerSchema),
      refusals: [],
    }),
    async (request, reply) => {
      const { attention, search, at, cursor, limit, timezone = 'UTC' } = request.query;
      const zone = parsedOrThrow('timezone', parseZone(timezone));
      const kinds = request.query.kinds?.split(',').map((each) => historyPatternOf(each.trim(), 'kinds'));
      const range = rangeOf(request.query, { now: reads.ledgerNow(), zone });
      const { asOf: asked } = reads;
      const view = await past.events({ ...range, kinds, attention, search, at, cursor, limit });
      return reads.answer(reply, { ...shapes.eventHistory.outward(view), timezone: zone }, asked);
    },
  );
}
