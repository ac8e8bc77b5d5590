/**
 * Keeps the messages that a workflow's schema has refused, and an actor's one-way calls that an invalid request has ended, each in a failed
 * task. A retry delivers them again. They take no place in the mailbox, and are listed and dropped like other failed tasks. No agent runs one.
 */
import { assert, present } from '../../lib/assert.ts';
import { accepted, refused, type DecisionContext, type Verdict } from '../base/decision.ts';
import { given } from '../base/fields.ts';
import { copiedFields } from '../base/message-fields.ts';
import { refusedMessageTypeOf, type KeptMessage } from '../base/refused-message.ts';
import { bytesInEntry } from '../base/sizes.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { isLargeValue, isStub } from '../base/stored-value.ts';
import type { TaskError } from '../base/task-error.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { REFUSED_KEPT_MAX } from '../base/workflow-bounds.ts';
import { refusedMessagesOf } from '../workflows/kept-messages.ts';
import { tagsOf } from '../tags/tags.ts';
import { peekLatestOf } from '../workflows/chains.ts';
import { lacksItsName } from '../workflows/names.ts';
import type { SentMessage, StoredMessage } from '../workflows/workflow-state.ts';
import { createTask } from './create-task.ts';
import { emitMessage, hasCapacityFor } from './decide-send.ts';
import { internalTaskDefaults } from './task-spec.ts';
import { submitterBytes } from '../base/submitter.ts';

export interface ReportedRefusal {
  readonly number: number;
  readonly error: TaskError;
}

/** Call before the messages in `read` are removed, since those may be the only holders of large values. */
export function keepRefused(
  context: DecisionContext,
  task: Task,
  refusals: readonly ReportedRefusal[],
  read: readonly StoredMessage[],
): void {
  const errors = new Map(refusals.map(({ number, error }) => [number, error]));
  for (const message of read) {
    const error = errors.get(message.number);
    if (error === undefined || message.kind !== 'sent') continue;
    assert(!isStub(message.data), 'an unread message is in a segment');
    const id = createTask(context, {
      ...internalTaskDefaults,
      type: refusedMessageTypeOf(task.spec.type),
      payload: message.data,
      priority: task.spec.priority,
      target: task.spec.id,
      refused: recordOf(task, message),
      ...given({ submitter: message.submitter }),
      ...(tagsOf(task).length > 0 && { tagsFrom: task.spec.id }),
    });
    context.emit({ type: 'task.failed', id, end: null, error, lingers: false });
  }
  // A flood at one task must not displace the other failed tasks of the fleet.
  const excess = awaitingRetry(context.state, task).slice(0, -REFUSED_KEPT_MAX);
  if (excess.length > 0) context.emit({ type: 'tasks.dropped', ids: excess.map(({ spec }) => spec.id) });
}

function recordOf({ spec: { id, type } }: Task, message: SentMessage): KeptMessage {
  return {
    id,
    type,
    messageType: message.type,
    ...given({ version: message.version, wasRequest: message.isRequest }),
    ...copiedFields('delayed', message),
  };
}

/** Upper bound of what these refusals add to an entry. */
export function refusalBytesOf(task: Task, refusals: readonly ReportedRefusal[]): number {
  let bytes = 0;
  for (const { number, error } of refusals) {
    const message = task.durable?.mailbox.get(number);
    if (message?.kind !== 'sent') continue;
    const content =
      valueBytes(message.data) +
      valueBytes(recordOf(task, message)) +
      valueBytes(error) +
      submitterBytes(message.submitter);
    bytes += bytesInEntry.task + 2 * bytesInEntry.event + content;
  }
  return bytes;
}

/** The messages that this task has refused and that no retry has delivered, oldest first. */
export function awaitingRetry(state: FleetState, task: Task): Task[] {
  return refusedMessagesOf(state, task)
    .filter(({ status }) => status === 'failed')
    .sort((a, b) => a.ordinal - b.ordinal);
}

/** Why no retry can deliver the message that this task keeps, or null. */
export function whyUndeliverable(state: FleetState, { spec }: Task): string | null {
  const { id } = present(spec.refused, 'message of task ', spec.id);
  const what = `task ${spec.id} keeps a message for task ${id}`;
  if (isLargeValue(spec.payload) && state.values.get(spec.payload.hash)?.records.length === 0)
    return `${what}, but its content is lost`;
  const recipient = peekLatestOf(state, id);
  if (recipient === undefined) return `${what}, which is no longer kept`;
  const isGone = recipient.status === 'failed' ? lacksItsName(state, recipient) : isEnded(recipient);
  return isGone ? `${what}, which is ${recipient.status} and reads no more` : null;
}

export function redeliveryWarningsOf({ spec }: Task): string[] {
  return spec.refused?.wasRequest === true
    ? [`task ${spec.id} keeps a request whose sender has got the error, and may have sent it again`]
    : [];
}

/** Delivers these messages of one recipient in order, as far as its mailbox has capacity. Returns warnings. */
export function decideRedelivery(
  context: DecisionContext,
  kept: readonly Task[],
): Verdict<readonly string[]> {
  const warnings: string[] = [];
  for (const [i, task] of kept.entries()) {
    if (redeliver(context, task)) {
      warnings.push(...redeliveryWarningsOf(task));
      continue;
    }
    const text = `the recipient's mailbox is full, so the message of task ${task.spec.id} is not delivered; retry when it has read some`;
    return i === 0 ? refused('LIMIT_REACHED', text) : accepted([...warnings, text]);
  }
  return accepted(warnings);
}

/** If the schema refuses the message again, a new task keeps it. */
function redeliver(context: DecisionContext, { spec }: Task): boolean {
  const { id, payload: data } = spec;
  const message = present(spec.refused, 'message of task ', id);
  const { messageType, version } = message;
  assert(data !== null && !isStub(data), 'a refused message is in a segment');
  const recipient = present(peekLatestOf(context.state, message.id), 'task ', message.id);
  const bytes = valueBytes(data);
  const isEmpty = (recipient.durable?.sent ?? 0) === 0;
  if (!isEmpty && !hasCapacityFor({ task: recipient, type: messageType, count: 1, bytes })) return false;
  context.mayBreak?.(3 * bytesInEntry.event + bytes + valueBytes(message));
  context.emit({ type: 'task.retried', id, ...context.asked });
  const fields = { messageType, ...copiedFields('released', message), data, ...given({ version }) };
  emitMessage(context, recipient.spec.id, {}, fields);
  context.emit({ type: 'task.completed', id, attempt: 0, result: 'null', isDelivered: true });
  return true;
}
