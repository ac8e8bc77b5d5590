/** The tool that sends one message to many tasks. */
import { mapTaskFilters } from '../domain/tasks/filters.ts';
import { counted } from '../lib/counted.ts';
import { sendInBatches } from '../sdk/client.ts';
import { BulkSendInputSchema, BulkSendResultSchema } from '../wire/messages/bulk-send.ts';
import { shapeOf } from '../wire/validation/naming.ts';
import type { Static } from '../wire/validation/schema.ts';
import { digestOfValue } from '../wire/encoding/digest.ts';
import { Closed } from '../wire/views/views.ts';
import { Key } from './keys.ts';
import { pick, toolOf, type ToolContext } from './tool.ts';
import { valueText } from './writing.ts';

const filters = ['type', 'where', 'state', 'tag', 'enteredBefore'] as const;
const takes = Closed({
  key: Key,
  ...pick(BulkSendInputSchema.properties, ...filters, 'message', 'limit', 'dryRun', 'skipUnindexed'),
});

export const sendManyTool = toolOf({
  name: 'send_many',
  description: 'Sends one message to each matching task of a type, after a person confirms.',
  hints: { readOnlyHint: false, destructiveHint: true, idempotentHint: true, openWorldHint: true },
  takes,
  says: {
    ...pick(
      mapTaskFilters(({ help }) => help),
      ...filters,
    ),
    key: 'a new random idempotency key; reuse it to continue',
    message: 'any JSON; for actors, {type: method, argument}',
    limit: 'most tasks, over all calls with the key',
    dryRun: 'only count',
    skipUnindexed: 'go ahead although where cannot judge some tasks',
  },
  gives: shapeOf(BulkSendResultSchema, new Map()),
  question: async (context, given) => {
    if (given.dryRun === true) return null;
    const { count } = await send(context, { ...given, dryRun: true });
    const { key: _, type, message, ...others } = given;
    return {
      about: digestOfValue(given),
      text: `Send a message to ${counted(count, 'task')} of type ${type}?\nSelection: ${valueText(others)}\nMessage: ${valueText(message)}`,
    };
  },
  run: send,
});

function send(
  { ask, keyOf }: ToolContext,
  { key, ...others }: Static<typeof takes>,
): ReturnType<typeof sendInBatches> {
  return sendInBatches((body) => ask('sendMany', body), {
    ...others,
    idempotencyKey: keyOf(key),
    sendMany: true,
  });
}
