/** One batch of `sendMany`. It goes through the tasks in the order of their ordinals, so its cursor proves which have had the message. */
import { accepted, refused, type DecisionContext, type Verdict } from '../base/decision.ts';
import { given } from '../base/fields.ts';
import { formatFor } from '../base/format-table.ts';
import type { TaskId } from '../base/ids.ts';
import { currentAttempt, type FleetState, type Task } from '../base/state.ts';
import { requireFormat } from '../formats/format.ts';
import { canSeed, seedOf, type MessageCause } from '../step-keys/seeds.ts';
import {
  deliveriesOf,
  mailboxLimitOf,
  refusalOfNewMessages,
  store,
  type OutgoingMessage,
} from '../tasks/decide-send.ts';
import { BULK_SENDS_MAX, progressKeptMs, type BulkSend, type Unreached } from './bulk-sends-model.ts';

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

/** The step of a workflow that sends. */
export interface SendingStep {
  readonly id: TaskId;
  readonly attempt: number;
  /** Its key, which survives a restore. */
  readonly step: string;
}

export interface BulkSendBatch {
  readonly outgoing: OutgoingMessage;
  readonly from?: SendingStep | undefined;
  /** The key of the progress is a client's idempotency key. */
  readonly isKeyed: boolean;
  /** The next matching tasks, in order. */
  readonly recipients: readonly BulkRecipient[];
  /** No task matches after them. */
  readonly isLast: boolean;
}

export function keyOfStep(id: TaskId, step: string): string {
  return `${id} ${step}`;
}

/** An attempt that has lost its task must not send: its successor may have ended the step, and the progress may be gone. */
export function senderOf(state: FleetState, { id, attempt }: SendingStep): Verdict<Task> {
  const task = state.tasks.get(id);
  return task?.attempt === attempt && currentAttempt(task)?.end === null
    ? accepted(task)
    : refused('CONFLICT', `attempt ${attempt} of task ${id} is not open`);
}

/** Frees the place of a step's progress, so that workflows can send far more often than the fleet keeps keys. */
export function endBulkSend(context: DecisionContext, key: string): void {
  const known = context.state.bulkSends.get(key);
  const expiresAt = Math.ceil(context.at + progressKeptMs.afterStep);
  if (known !== undefined) context.emit({ type: 'bulkSend.advanced', ...known, expiresAt });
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
  batch: BulkSendBatch,
): Verdict<BulkSend> {
  const { outgoing, from, recipients, isLast } = batch;
  const obstacle = requireFormat(context, formatFor.bulkSends, 'sendMany');
  if (obstacle !== null) return obstacle;
  let { next, count, unreached } = before;
  let isCut = false;
  const sender = from === undefined ? given({ by: context.asked?.by }) : { from: from.id };
  for (const { id, ordinal } of recipients) {
    const message = { ...outgoing, to: { id } };
    const found = deliveriesOf(context.state, [message]);
    if (found.kind === 'refused') unreached = withUnreached(unreached, 'failed', id);
    else if (mailboxLimitOf(found.value) === null) {
      const refusal = refusalOfNewMessages(context, null, [message], 0);
      if (refusal !== null && next === before.next) return refusal;
      isCut = refusal !== null;
      if (isCut) break;
      store(context, Object.assign(message, causeOf(context, before, batch, id)), sender);
      count += 1;
    } else unreached = withUnreached(unreached, 'mailboxFull', id);
    next = ordinal + 1;
  }
  const after = { ...before, next: isLast && !isCut ? before.end : next, count, unreached };
  context.emit({ type: 'bulkSend.advanced', ...after });
  return accepted(after);
}

/** So that an actor's steps have the same keys if the message is sent again after a restore, as with a single `send`. */
function causeOf(
  context: DecisionContext,
  { key, digest }: BulkSend,
  { from, isKeyed }: BulkSendBatch,
  id: TaskId,
): MessageCause | null {
  if (from === undefined) return isKeyed ? { key: { key, digest } } : null;
  return canSeed(context) ? { keySeed: seedOf(context, ['sendMany', from.step, digest, id]) } : null;
}

function withUnreached(all: readonly Unreached[], reason: Unreached['reason'], example: TaskId): Unreached[] {
  return all.some((each) => each.reason === reason)
    ? all.map((each) => (each.reason === reason ? { ...each, count: each.count + 1 } : each))
    : [...all, { reason, count: 1, example }];
}
