/**
 * Checks the messages of a workflow or method against their recipients. A full mailbox is a passing condition, so it refuses nothing for
 * good: the message is delayed, or its sender waits and reports it again. The exception is a wait that could never end.
 */
import { present } from '../../lib/assert.ts';
import { refused, type DecisionContext, type MailboxWait, type Refusal } from '../base/decision.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { kindOf } from '../base/task-kind.ts';
import { fullBacklogOf } from '../messages/decide-messages.ts';
import { routeOf } from '../messages/routes.ts';
import { backlogAt, backlogKeyOf } from '../tasks/backlogs.ts';
import { deliveriesOf, isReminder, mailboxLimitOf, type AddressedMessage } from '../tasks/decide-send.ts';
import { taskAt } from '../tasks/recipients.ts';
import { refusalOfReminders } from '../tasks/reminders.ts';
import { cycleThrough, isInCall } from '../workflows/call-cycles.ts';
import { refusalOfCycles } from './actor-calls.ts';
import { watchingMisses } from '../base/missed-lookups.ts';

/** Whether the message joins its recipient's backlog if it does not fit into the mailbox: a one-way message from or to an actor does. */
export function mayBeDelayed(state: FleetState, sender: Task, outgoing: AddressedMessage): boolean {
  if (outgoing.request !== undefined || isReminder(outgoing)) return false;
  const recipient = taskAt(state, outgoing);
  return recipient !== undefined && (kindOf(sender) === 'actor' || kindOf(recipient) === 'actor');
}

/** `hasLimits` is false for a result, which no full mailbox refuses. */
export function refusalOfMessages(
  context: DecisionContext,
  sender: Task,
  sends: readonly AddressedMessage[],
  hasLimits: boolean,
): Refusal | null {
  const { state } = context;
  const found = deliveriesOf(state, sends);
  if (found.kind === 'refused') return found;
  const refusal = refusalOfReminders(state, found.value) ?? refusalOfCycles(state, sender, sends);
  const lack = refusal === null && hasLimits ? lackOfCapacity(state, sender, sends) : null;
  return lack === null ? refusal : waitForCapacity(context, sender, sends, lack);
}

function waitForCapacity(
  { state, mailboxWaits }: DecisionContext,
  sender: Task,
  sends: readonly AddressedMessage[],
  lack: string,
): Refusal {
  const { id } = sender.spec;
  const call = sender.durable?.call;
  const wait: MailboxWait = {
    attempt: sender.attempt,
    line: backlogKeyOf(state, present(sends[0], 'message of task ', id).to),
    hasCapacity: () => lackOfCapacity(state, sender, sends) === null,
    // The call that waits may be dropped.
    blockers: () => (sender.durable?.call === call ? recipientsBlocking(state, sender, sends) : []),
  };
  // The recipients of another task's messages may have been archived since. They have ended then, and block nothing.
  const blockersOf = ({ spec }: Task): readonly Task[] =>
    watchingMisses(null, () => mailboxWaits?.get(spec.id)?.blockers() ?? []);
  for (const recipient of wait.blockers()) {
    const cycle = cycleThrough(state, sender, recipient, blockersOf);
    if (cycle === null) continue;
    mailboxWaits?.delete(id);
    return refused('CONFLICT', `the wait for room would close a cycle of actors: ${cycle}; ${lack}`);
  }
  mailboxWaits?.set(id, wait);
  return refused('LIMIT_REACHED', lack);
}

/** Why the sender must wait, or null. */
function lackOfCapacity(state: FleetState, sender: Task, sends: readonly AddressedMessage[]): string | null {
  const messages = sends.filter((each) => !isReminder(each));
  if (messages.every((each) => mayBeDelayed(state, sender, each))) return fullBacklogOf(state, messages);
  // One of them must go into its mailbox now, and must not overtake any other.
  const overtakes = ({ to }: AddressedMessage): boolean =>
    backlogAt(state, to)?.messages.some(({ id }) => id === sender.spec.id) === true;
  if (messages.some(overtakes))
    return 'earlier messages of this task to the same recipient are still delayed';
  const found = deliveriesOf(state, messages);
  return found.kind === 'accepted' ? mailboxLimitOf(found.value) : null;
}

/**
 * The actors that must end their current call before this task can send. The answer is worked out from the present state, so a recipient
 * that has capacity again no longer counts, even before the task has tried again.
 */
function recipientsBlocking(state: FleetState, task: Task, sends: readonly AddressedMessage[]): Task[] {
  return sends.flatMap((outgoing) => {
    const recipient = taskAt(state, outgoing);
    // The retry of a failed actor may drop its call.
    if (recipient === undefined || !isInCall(recipient) || isEnded(recipient)) return [];
    const next = backlogAt(state, outgoing.to)?.messages[0];
    const isMoving = next !== undefined && routeOf(state, next, state.at).kind !== 'room';
    return isMoving || lackOfCapacity(state, task, [outgoing]) === null ? [] : recipient;
  });
}
