/** Routes to cancel, retry or delete many tasks in one request. The server sends the leader one batch after another. */
import type { FastifyInstance } from 'fastify';
import type { BulkChange } from '../../domain/tasks/decide-bulk.ts';
import { given } from '../../domain/base/fields.ts';
import {
  inSteps,
  type BulkCancelOptions,
  type BulkRetryOptions,
  type TaskSelection,
} from '../../sdk/client.ts';
import { checkMaySearch } from '../access/write-only.ts';
import type { Backend } from '../backend.ts';
import { fieldPath } from '../../wire/validation/naming.ts';
import { answers } from '../schemas/openapi.ts';
import { writing } from '../schemas/openapi.ts';
import { asOf, examples, shapes } from '../schemas/schemas.ts';
import { warningsJsonSchema } from '../../wire/views/warnings.ts';

export const lastTriesJsonSchema = {
  type: 'integer',
  minimum: 1,
  description: 'only of a cancellation: how many steps in backoff get one last try, which `force` prevents',
} as const;

const changed = {
  type: 'object',
  required: ['count', 'before', 'as_of'],
  properties: {
    count: { type: 'integer', minimum: 0, description: 'tasks that were changed, or would be' },
    before: {
      type: 'integer',
      minimum: 0,
      description: 'pass it with the real request after a dry run, to skip tasks that changed in between',
    },
    skipped: {
      type: 'integer',
      minimum: 1,
      description: 'matching tasks that are left out; absent if there are none',
    },
    skipped_actors: {
      type: 'integer',
      minimum: 1,
      description: 'skipped actors, which keep their state and calls; force includes them',
    },
    skipped_instances: {
      type: 'integer',
      minimum: 1,
      description:
        'skipped instances, which have started a promise and have no cancelEvent; force includes them',
    },
    unindexed: {
      type: 'integer',
      minimum: 0,
      description:
        'only with where: tasks that match the rest of the filter, but were skipped because their index is missing or outdated',
    },
    skipped_hooks: {
      type: 'integer',
      minimum: 1,
      description: 'skipped failure hooks, whose own task has been retried',
    },
    skipped_after_hook: { type: 'integer', minimum: 1, description: 'skipped tasks that need despite_hook' },
    expired_votes: {
      type: 'integer',
      minimum: 1,
      description: 'matching tasks that need ask_again, because their vote or that of a descendant expired',
    },
    actors: {
      type: 'integer',
      minimum: 1,
      description: 'only after a dry run: how many of the tasks are actors whose state would be discarded',
    },
    with_unread: {
      type: 'integer',
      minimum: 1,
      description: 'only after a dry run: how many of the tasks would lose unread calls or messages',
    },
    last_tries: lastTriesJsonSchema,
    types: {
      type: 'array',
      description: 'only after a dry run: the counts of up to 100 types, those with actors first',
      items: {
        type: 'object',
        required: ['task_type', 'count', 'actors'],
        properties: {
          task_type: { type: 'string' },
          count: { type: 'integer', minimum: 1 },
          actors: { type: 'integer', minimum: 0 },
          with_unread: { type: 'integer', minimum: 1 },
        },
      },
    },
    warnings: {
      ...warningsJsonSchema,
      description: 'present if a retry involves failure hooks, or if the selection has an unknown name',
    },
    as_of: asOf,
  },
};

export const addBulkCancel = bulkRoute('cancel', 'cancelTasks', 'Cancel all matching tasks');
export const addBulkDelete = bulkRoute('delete', 'deleteTasks', 'Delete all matching ended tasks');
export const addBulkRetry = bulkRoute(
  'retry',
  'retryTasks',
  'Retry all matching failed tasks, or end their backoff',
);

function bulkRoute(change: BulkChange, operationId: string, summary: string) {
  const input = { cancel: shapes.bulkInput, delete: shapes.bulkDeleteInput, retry: shapes.bulkRetryInput }[
    change
  ];
  return (app: FastifyInstance, { writes, reads, freshKey }: Backend): void => {
    app.post<{ Body: object }>(
      `/coordination/tasks/${change}`,
      writing('operate', {
        operationId,
        tags: ['tasks'],
        summary,
        description: 'Runs in atomic steps of 1,000 tasks. If it is interrupted, send it again to continue.',
        body: { ...input.schema, examples: [examples.bulk] },
        response: { 200: answers('the number of tasks', changed) },
      }),
      async (request, reply) => {
        const { dryRun, before, askAgain, now, force, cleanup, despiteHook, ...selection } = input.inward(
          request.body,
        ) as BulkCancelOptions & BulkRetryOptions & TaskSelection;
        checkMaySearch(request, selection);
        const fieldOf = (field: string): string => fieldPath(input, field);
        const {
          skippedActors,
          skippedInstances,
          skippedHooks,
          skippedAfterHook,
          expiredVotes,
          withUnread,
          lastTries,
          types,
          ...result
        } = await inSteps(
          ({ operation, body }) =>
            writes.write({ request, reply }, operation, { ...body, key: freshKey() }, fieldOf),
          change,
          selection,
          given({ dryRun, before, askAgain, now, force, cleanup, despiteHook }),
        );
        return reads.answer(reply, {
          ...result,
          ...given({
            skipped_actors: skippedActors,
            skipped_instances: skippedInstances,
            skipped_hooks: skippedHooks,
            skipped_after_hook: skippedAfterHook,
            expired_votes: expiredVotes,
            with_unread: withUnread,
            last_tries: lastTries,
            types: types?.map(({ type, count, actors, withUnread: unread }) => ({
              task_type: type,
              count,
              actors,
              ...given({ with_unread: unread }),
            })),
          }),
          ...(result.count === 0 ? await reads.warningsFor(selection) : {}),
        });
      },
    );
  };
}
