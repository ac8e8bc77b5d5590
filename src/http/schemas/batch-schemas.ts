/** The schemas of a page's batch, which `requests/batches.ts` serves. */
import { BATCH_ITEMS_MAX } from '../../lib/batch-limits.ts';
import { Label } from '../../wire/messages/workflows.ts';
import type { JsonSchema } from '../../wire/validation/naming.ts';
import { exactly, someOf } from './schemas.ts';

const key: JsonSchema = { ...Label, description: 'its idempotency key' };
const anyJson: JsonSchema = { description: 'any JSON' };

function routeOf(...segments: string[]): JsonSchema {
  return {
    type: 'string',
    enum: segments,
    description: 'the last segment of the route that would take it alone',
  };
}

const call: JsonSchema = {
  ...someOf({
    route: routeOf('calls'),
    key,
    method: { ...Label, description: 'name of the method' },
    argument: anyJson,
  }),
  required: ['route', 'key', 'method'],
};

export const batchItems: JsonSchema = {
  type: 'array',
  description: 'only with a task token: calls, messages and requests, which are stored in this order',
  minItems: 1,
  maxItems: BATCH_ITEMS_MAX,
  items: { anyOf: [call, exactly({ route: routeOf('messages', 'requests'), key, message: anyJson })] },
};

export const batchResults: JsonSchema = exactly({
  results: {
    type: 'array',
    description:
      'one for each item of a batch; the list ends early if an item must be retried, and the rest are then not stored',
    items: exactly({
      status: { type: 'integer', description: 'the status that it would get alone' },
      body: { description: 'the body that it would get alone' },
    }),
  },
});
