/** The route that sends one message to many tasks. It has no `grant`, so a token for one type or task cannot use it. */
import type { FastifyInstance } from 'fastify';
import { sendInBatches } from '../../sdk/client.ts';
import { BulkSendResultSchema } from '../../wire/messages/bulk-send.ts';
import type { RequestBody } from '../../wire/operations.ts';
import { traceContextIn } from '../../wire/trace-context.ts';
import { fieldPath, type JsonSchema } from '../../wire/validation/naming.ts';
import { checkMaySearch } from '../access/write-only.ts';
import type { Backend } from '../backend.ts';
import { IDEMPOTENCY_HEADER } from '../requests/headers.ts';
import { keysOf } from '../requests/writes.ts';
import { answers, writing } from '../schemas/openapi.ts';
import { asOf, shapes } from '../schemas/schemas.ts';

export function addBulkSend(app: FastifyInstance, { writes, reads, freshKey }: Backend): void {
  const input = shapes.bulkSendInput;
  app.post<{ Body: object }>(
    '/coordination/tasks/send-many',
    writing('operate', {
      operationId: 'sendToTasks',
      tags: ['tasks'],
      summary: 'Send a message to all matching tasks',
      description: `Each task gets it once. With \`${IDEMPOTENCY_HEADER}\`, a repeat within three days continues the operation.`,
      body: {
        ...input.schema,
        examples: [{ task_type: 'triage', message: { type: 'alarm' }, dry_run: true }],
      },
      response: {
        200: answers('the number of tasks', {
          type: 'object',
          required: ['count', 'as_of'],
          properties: { ...(BulkSendResultSchema as object as JsonSchema).properties, as_of: asOf },
        }),
      },
    }),
    async (request, reply) => {
      const asked = input.inward(request.body) as RequestBody<'sendMany'>;
      checkMaySearch(request, asked);
      const trace = traceContextIn(request.headers);
      const result = await sendInBatches(
        (body) => writes.write({ request, reply }, 'sendMany', body, (field) => fieldPath(input, field)),
        {
          ...asked,
          ...(trace && { propagated: { ...trace } }),
          ...keysOf(request, freshKey, writes),
          sendMany: true,
        },
      );
      return reads.answer(reply, result);
    },
  );
}
