/** One batch of `sendMany`. It goes through the tasks in the order of their ordinals, so its cursor proves which have had the message. */
import { accepted, refused, type DecisionContext, type Verdict } from '../base/decision.ts';
import { given } from '../base/fields.ts';
import { formatFor } from '../base/format-table.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState } from '../base/state.ts';
import { requireFormat } from '../formats/format.ts';
import {
  deliveriesOf,
  mailboxLimitOf,
  refusalOfNewMessages,
  store,
  type OutgoingMessage,
} from '../tasks/decide-send.ts';
import { BULK_SENDS_MAX, type BulkSend, type Unreached } from './bulk-sends-model.ts';

export interface BulkSendRequest extends Pick<BulkSend, 'key' | 'digest'> {
  /** How long the record lasts after each batch. */
  readonly keptMs: number;
  /** An earlier batch was stored, so the record must exist. */
  readonly continues: boolean;
}

export interface BulkRecipient {
  readonly id: TaskId;
  readonly ordinal: number;
}

export interface BulkSendBatch {
  readonly outgoing: OutgoingMessage;
  /** The next matching tasks, in order. */
  readonly recipients: readonly BulkRecipient[];
  /** No task matches after them. */
  readonly isLast: boolean;
}

/** The stored progress, or that of a new operation. */
export function bulkSendOf(
  state: FleetState,
  at: number,
  { key, digest, keptMs, continues }: BulkSendRequest,
): Verdict<BulkSend> {
  const [known, expiresAt] = [state.bulkSends.get(key), Math.ceil(at + keptMs)];
  if (known !== undefined && known.expiresAt > at)
    return known.digest === digest
      ? accepted({ ...known, expiresAt })
      : refused('CONFLICT', `idempotency key ${key} was already used with a different filter or message`);
  if (continues) return refused('CONFLICT', 'the fleet no longer knows which tasks have had the message');
  if (state.bulkSends.size >= BULK_SENDS_MAX && state.bulkSends.values().every((each) => each.expiresAt > at))
    return refused(
      'LIMIT_REACHED',
      `the fleet keeps the keys of ${BULK_SENDS_MAX} calls of sendMany, which is the limit`,
    );
  return accepted({ key, digest, next: 0, end: state.tasksCreated, count: 0, unreached: [], expiresAt });
}

/** A task's own trouble is counted, and the batch goes on. The fleet's trouble ends the batch before that task, which a later one reaches. */
export function decideBulkSend(
  context: DecisionContext,
  before: BulkSend,
  { outgoing, recipients, isLast }: BulkSendBatch,
): Verdict<BulkSend> {
  const obstacle = requireFormat(context, formatFor.bulkSends, 'sendMany');
  if (obstacle !== null) return obstacle;
  let { next, count, unreached } = before;
  let isCut = false;
  for (const { id, ordinal } of recipients) {
    const message = { ...outgoing, to: { id } };
    const found = deliveriesOf(context.state, [message]);
    if (found.kind === 'refused') unreached = withUnreached(unreached, 'failed', id);
    else if (mailboxLimitOf(found.value) === null) {
      const refusal = refusalOfNewMessages(context, null, [message], 0);
      if (refusal !== null && next === before.next) return refusal;
      isCut = refusal !== null;
      if (isCut) break;
      store(context, message, given({ by: context.asked?.by }));
      count += 1;
    } else unreached = withUnreached(unreached, 'mailboxFull', id);
    next = ordinal + 1;
  }
  const after = { ...before, next: isLast && !isCut ? before.end : next, count, unreached };
  context.emit({ type: 'bulkSend.advanced', ...after });
  return accepted(after);
}

function withUnreached(all: readonly Unreached[], reason: Unreached['reason'], example: TaskId): Unreached[] {
  return all.some((each) => each.reason === reason)
    ? all.map((each) => (each.reason === reason ? { ...each, count: each.count + 1 } : each))
    : [...all, { reason, count: 1, example }];
}
