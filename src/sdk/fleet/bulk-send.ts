/** `sendMany`. One call sends requests to the leader, one batch at a time. The leader keeps the cursor. */
import { ConclaveError } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { codecFor, markedMessageFor } from '../../values/codec.ts';
import type { RequestBody } from '../../wire/operations.ts';
import { checkNames, checkObject } from '../../wire/validation/unknown-name.ts';
import { definitionOf } from '../definition/definition.ts';
import { sentFilter } from '../definition/typed-filter.ts';
import { isTaskType, versionFieldsOf } from '../definition/typed-tasks.ts';
import { flag } from '../options/option-values.ts';
import { copyOfRequest } from '../requests/large-values.ts';
import type { CountFilter } from '../tasks/task.ts';
import type { FleetSession } from './session.ts';
import { checkedMessage } from './tasks.ts';

export interface SendManyOptions {
  /** Names the whole operation for three days. A call with the same key, filter and message continues it. Default: each call is a new one. */
  readonly idempotencyKey?: string | undefined;
  /** The most tasks that get the message, over all calls with the key. Default: no limit. */
  readonly limit?: number | undefined;
  /** Only counts the tasks to which this call would send. Default false. */
  readonly dryRun?: boolean | undefined;
  /** With `where`: leaves out the unindexed tasks. Default: it throws `CONFLICT` while one of them is open. */
  readonly skipUnindexed?: boolean | undefined;
}

export interface SendManyResult {
  /** Number of tasks that have been sent the message, over all calls with the key. */
  readonly count: number;
  /** The matching tasks that could not take it, by reason, each with the id of the first. A repeat does not try them again. */
  readonly unreached: readonly {
    readonly reason: 'failed' | 'mailboxFull';
    readonly count: number;
    readonly example: string;
  }[];
  /** Only with `where`: number of tasks that match the rest of the filter, and are unindexed. */
  readonly unindexed?: number;
}

export async function sendMany(
  session: FleetSession,
  filter: object,
  message: unknown,
  options: SendManyOptions,
): Promise<SendManyResult> {
  checkObject(filter, 'filter');
  checkNames<SendManyOptions>(options, {
    idempotencyKey: true,
    limit: true,
    dryRun: flag,
    skipUnindexed: flag,
  });
  const given = isRecord(filter) ? filter['type'] : undefined;
  const type = isTaskType(given) ? given : null;
  const outbound = { ...markedMessageFor(type, message), ...versionFieldsOf(type) };
  // A copy, because the caller may change its arguments between batches.
  let body = copyOfRequest({
    ...sentFilter<CountFilter>(filter),
    ...session.carrier.message(outbound),
    ...options,
    key: session.random.id(),
    sendMany: true,
  }) as RequestBody<'sendMany'>;
  await checkMessage(session, type, message, outbound);
  for (let count = 0; ; body = { ...body, continues: true }) {
    const sent = count;
    const { isDone, ...result } = await session.caller.call('sendMany', body).catch((error: unknown) => {
      if (sent === 0 || !(error instanceof ConclaveError)) throw error;
      throw new ConclaveError(
        error.code,
        `${sent} tasks were sent the message, then a batch failed: ${error.message}`,
        { cause: error },
      );
    });
    if (isDone) return result;
    ({ count } = result);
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
