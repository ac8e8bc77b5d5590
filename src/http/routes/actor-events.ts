/** An actor's latest events, and the number of its listeners on this server. */
import type { FastifyInstance } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { logRangeOf } from '../../domain/values/logs.ts';
import { nameRecordOf } from '../../domain/workflows/names.ts';
import { truncated } from '../../lib/cut-text.ts';
import type { OpenCounts } from '../access/task-limits.ts';
import type { Backend } from '../backend.ts';
import { reading } from '../requests/read-route.ts';
import { answers } from '../schemas/openapi.ts';
import { byId, queries as querySchemas } from '../schemas/pages.ts';
import { asOf, exactly, someOf } from '../schemas/schemas.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';

const EVENTS_MAX = 10;
const TEXT_LENGTH_MAX = 200;

const event = exactly({
  number: { type: 'integer', description: 'counts the events of the name' },
  text: { type: 'string', description: `its JSON, cut to ${TEXT_LENGTH_MAX} characters` },
});

const schema = {
  operationId: 'getActorEvents',
  tags: ['tasks'],
  summary: 'List the latest events that an actor has emitted, and count its listeners',
  params: byId('task_id'),
  querystring: someOf({ consistent: querySchemas.one.properties?.['consistent'] as JsonSchema }),
  refusals: [404],
  gives: answers(
    'its events and listeners',
    exactly({
      events: { type: 'array', items: event, description: `at most ${EVENTS_MAX}, newest first` },
      listeners: {
        type: 'integer',
        description: 'the streams of this server that follow its state or its events',
      },
      as_of: asOf,
    }),
  ),
};

/** `streams` counts by task id and by `nameKeyOf`. */
export function addActorEvents(
  app: FastifyInstance,
  { reads, queries, replica }: Backend,
  streams: OpenCounts,
): void {
  const bodyOf = (id: string): object => {
    const task = queries.cold.kept.exact(id);
    if (task === undefined) throw new ConclaveError('NOT_FOUND', queries.missingTask(id));
    const { first, end } = logRangeOf(task, 'events');
    const events = queries.cold
      .log(task, 'events', Math.max(first, end - EVENTS_MAX), EVENTS_MAX)
      // The marks of exact values follow the JSON as white space.
      .map(({ number, text }) => ({ number: number + 1, text: truncated(text.trimEnd(), TEXT_LENGTH_MAX) }));
    const name = nameRecordOf(replica.state, task.spec);
    return {
      events: events.reverse(),
      listeners: streams.of(id) + (name?.latest === id ? streams.of(name.key) : 0),
    };
  };
  app.get<{ Params: { readonly task_id: string } }>(
    '/coordination/tasks/:task_id/events',
    reading(reads, schema),
    async ({ params }, reply) =>
      reads.answer(reply, await queries.cold.completed(() => bodyOf(params.task_id))),
  );
}
