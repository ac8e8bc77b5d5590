/** `sendMany`. One call sends requests to the leader, one batch at a time. The leader keeps the cursor. */
import { ConclaveError } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { codecFor, markedMessageFor } from '../../values/codec.ts';
import type { AnswerTo, RequestBody } from '../../wire/operations.ts';
import { checkNames, checkObject } from '../../wire/validation/unknown-name.ts';
import { definitionOf } from '../definition/definition.ts';
import { sentFilter } from '../definition/typed-filter.ts';
import { isTaskType, versionFieldsOf } from '../definition/typed-tasks.ts';
import { copyOfRequest } from '../requests/large-values.ts';
import {
  sendManyChecks,
  type SendManyOptions,
  type SendManyResult,
  type StepSending,
} from '../tasks/bulk-send.ts';
import type { CountFilter } from '../tasks/task.ts';
import type { FleetSession } from './session.ts';
import { checkedMessage } from './tasks.ts';

type Request = RequestBody<'sendMany'>;

export async function sendMany(
  session: FleetSession,
  filter: object,
  message: unknown,
  options: SendManyOptions,
  { signal, ...ofStep }: Partial<StepSending> = {},
): Promise<SendManyResult> {
  checkObject(filter, 'filter');
  checkNames<SendManyOptions>(options, sendManyChecks);
  const given = isRecord(filter) ? filter['type'] : undefined;
  const type = isTaskType(given) ? given : null;
  const outbound = { ...markedMessageFor(type, message), ...versionFieldsOf(type) };
  // A copy, because the caller may change its arguments between batches.
  const request = copyOfRequest({
    ...sentFilter<CountFilter>(filter),
    ...session.carrier.message(outbound),
    ...options,
    ...ofStep,
    key: session.random.id(),
    sendMany: true,
  }) as Request;
  await checkMessage(session, type, message, outbound);
  return sendInBatches((body) => {
    signal?.throwIfAborted();
    return session.caller.call('sendMany', body);
  }, request);
}

/** `ask` sends one batch. If it throws, so does this function. */
export async function sendInBatches(
  ask: (body: Request) => Promise<AnswerTo<'sendMany'>>,
  request: Request,
): Promise<SendManyResult> {
  for (let [body, sent] = [request, 0]; ; body = { ...request, continues: true }) {
    const before = sent;
    const { isDone, ...result } = await ask(body).catch((error: unknown) => {
      if (before === 0 || !(error instanceof ConclaveError)) throw error;
      throw new ConclaveError(
        error.code,
        `${before} tasks were sent the message, then a batch failed: ${error.message}`,
        { cause: error },
      );
    });
    if (isDone) return result;
    sent = result.count;
  }
}

/** A mistake would otherwise be repeated in every task. Throws `INVALID`. */
async function checkMessage(
  session: FleetSession,
  type: object | null,
  message: unknown,
  outbound: { readonly message: unknown },
): Promise<void> {
  const definition = definitionOf(type);
  if (definition?.checkCall !== undefined) await session.wait(definition.checkCall(message));
  const schema = (definition?.kind === 'machine' ? definition.events : definition?.messages) ?? null;
  if (schema === null) return;
  if (definition?.kind !== 'machine') await checkedMessage(session, outbound, type, schema);
  else {
    const codec = codecFor('machine', 'message');
    await session.wait(
      codec.receive(schema, codec.write(message, 'event'), 'event', { errors: definition.errors ?? [] }),
    );
  }
}
