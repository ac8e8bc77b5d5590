/** What happened in each try of a task. */
import type { FastifyInstance } from 'fastify';
import { ConclaveError } from '../../domain/base/errors.ts';
import { NAME_LENGTH_MAX } from '../../domain/base/workflow-bounds.ts';
import { tryStatuses, type TrySources } from '../../domain/workflows/tries.ts';
import { renameKeys, snakeCase } from '../../lib/snake-case.ts';
import { look } from '../../runtime/reads/index.ts';
import { TRIES_PREVIEW_LENGTH, triesFrom, type TriesOptions } from '../../sdk/client.ts';
import type { WorkflowQuery } from '../../wire/messages/send.ts';
import type { Backend } from '../backend.ts';
import { reading } from '../requests/read-route.ts';
import { answers } from '../schemas/openapi.ts';
import { byId, queries as querySchemas } from '../schemas/pages.ts';
import { asOf, exactly, orNull, someOf } from '../schemas/schemas.ts';

const oneTry = exactly({
  step: orNull('string', 'null for an attempt of the handler itself'),
  number: {
    type: 'integer',
    description: 'counts the tries of its step from 1; without a step, the attempt',
  },
  status: { type: 'string', enum: [...tryStatuses], description: '`unknown` if only its log is still kept' },
  started_at: orNull('number', 'when it began; null if that is not known'),
  ended_at: orNull('number', 'when it ended; null if it runs, or that is not known'),
  error: orNull('string', 'the message of its error, or its beginning'),
  log: { type: 'array', items: { type: 'string' }, description: 'its latest 100 log lines' },
  omitted_lines: { type: 'integer', description: 'earlier lines that are left out' },
});

const schema = {
  operationId: 'getTaskTries',
  tags: ['tasks'],
  summary:
    "List the tries of a task's steps, or the attempts of a plain task, with their errors and log lines",
  params: byId('task_id'),
  querystring: someOf({
    consistent: querySchemas.one.properties?.['consistent'] ?? {},
    step: {
      type: 'string',
      minLength: 1,
      maxLength: NAME_LENGTH_MAX,
      description: 'only the tries of this step',
    },
  }),
  refusals: [404],
  gives: answers(
    'the tries',
    exactly({
      tries: { type: 'array', items: oneTry, description: 'oldest first' },
      is_log_complete: { type: 'boolean', description: 'false if some output is no longer available' },
      as_of: asOf,
    }),
  ),
};

export function addTries(app: FastifyInstance, { reads, queries, output }: Backend): void {
  app.get<{ Params: { readonly task_id: string }; Querystring: TriesOptions }>(
    '/coordination/tasks/:task_id/tries',
    reading(reads, schema),
    async ({ params: { task_id: id }, query }, reply) => {
      const task = await queries.cold.completed(() => queries.task(id, 0));
      if (task === null) throw new ConclaveError('NOT_FOUND', queries.missingTask(id));
      const sources = { ...task, saved: await savedOf(queries, task.id) };
      const { tries, isLogComplete } = await triesFrom(sources, output(task.id, { follow: false }), query);
      return reads.answer(reply, {
        tries: tries.map((each) => renameKeys({ ...each }, snakeCase)),
        is_log_complete: isLogComplete,
      });
    },
  );
}

async function savedOf(queries: Backend['queries'], id: string): Promise<TrySources['saved']> {
  const pages: TrySources['saved'][] = [];
  for (let cursor: string | null = '0'; cursor !== null;) {
    const asked: WorkflowQuery & { id: string } = { id, cursor, preview: TRIES_PREVIEW_LENGTH };
    const page = await queries.cold.completed(() => look(queries, 'workflow', asked));
    pages.push(page?.saved ?? []);
    cursor = page?.next ?? null;
  }
  return pages.flat();
}
