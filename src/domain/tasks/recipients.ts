/** Finds the task that a message's address means. */
import { accepted, refused, type Refusal, type Verdict } from '../base/decision.ts';
import { isFailedActor } from '../base/ended-tasks.ts';
import type { Address } from '../base/request-fields.ts';
import { isEnded, type FleetState, type Task } from '../base/state.ts';
import { latestOf } from '../workflows/chains.ts';
import {
  addressedThrough,
  failedHolderText,
  hasReleasedName,
  holderOf,
  lacksItsName,
  latestNamed,
  leavesNameUnused,
  nextNamed,
  noNamedTask,
} from '../workflows/names.ts';
import { isStopping, messagesToPassOn } from '../workflows/workflow-state.ts';
import { noTask } from './missing-task.ts';
import { requestedTask } from './requested-task.ts';
import { cleanupAwaits } from '../workflows/cleanup-waits.ts';

/** The fields of a message that choose its recipient. */
interface Addressing {
  readonly to: Address;
  readonly type?: string | null;
  readonly start?: object | null;
  readonly once?: true;
  readonly delayMs?: number;
  readonly request?: object;
}

/** The task that takes the message, or null if the message starts it. A failed actor takes what nobody waits for. */
export function recipientOf(state: FleetState, outgoing: Addressing): Verdict<Task | null> {
  const { to, start, once } = outgoing;
  const task = requestedTaskAt(state, outgoing);
  if (task === undefined) return (start ?? null) === null ? noRecipient(state, to) : accepted(null);
  // Only a task that waits for its name is suspended before its first attempt.
  if (task.status === 'suspended' && task.attempt === 0 && !('id' in to)) {
    const holder = holderOf(state, task.spec);
    if (holder !== undefined && isForCleanup(holder, outgoing) === 'unknown')
      return unknownRecipient(holder, task);
  }
  if (!isEnded(task)) return accepted(startsBehind(state, task, outgoing) ? null : task);
  if (isFailedActor(task) && outgoing.request === undefined) return accepted(task);
  const keepsName =
    task.status === 'failed' &&
    task.spec.options?.name !== undefined &&
    !hasReleasedName(task) &&
    !lacksItsName(state, task);
  if (keepsName && once !== true)
    return refused('CONFLICT', failedHolderText(task, 'id' in to ? undefined : to.name));
  return refused('ALREADY_ENDED', `task ${task.spec.id} is ${task.status}`);
}

/** A task passes no reminder on. So one with `orStart` starts a task that waits behind a cancelled holder. */
function startsBehind(state: FleetState, holder: Task, outgoing: Addressing): boolean {
  const mayStart =
    outgoing.delayMs !== undefined && (outgoing.start ?? null) !== null && outgoing.once !== true;
  return mayStart && isStopping(holder) && nextNamed(state, holder.spec) === undefined;
}

/** `taskAt` for an address that a caller has chosen. Like `requestedTask`, it reports a miss. */
export function requestedTaskAt(state: FleetState, outgoing: Addressing): Task | undefined {
  return 'id' in outgoing.to ? requestedTask(state, outgoing.to.id, latestOf) : taskAt(state, outgoing);
}

export function taskAt(state: FleetState, outgoing: Addressing): Task | undefined {
  const { to, once, start, delayMs } = outgoing;
  if ('id' in to) return latestOf(state, to.id);
  const holder = latestNamed(state, to.type, to.name);
  if (holder === undefined || (once === true ? leavesNameUnused(state, holder) : hasReleasedName(holder)))
    return undefined;
  const task = addressedThrough(state, holder);
  if (once === true) return task;
  if (isForCleanup(holder, outgoing) === true) return holder;
  // The holder passes its messages with `orStart` on when it ends, and a further one must not overtake those.
  const mayFollow = task !== holder && (start ?? null) !== null && delayMs === undefined;
  return mayFollow && messagesToPassOn(holder.durable).length > 0 ? holder : task;
}

function isForCleanup(holder: Task, { type, start, delayMs }: Addressing): boolean | 'unknown' {
  const isPlain = (start ?? null) === null && delayMs === undefined;
  return isPlain && typeof type === 'string' && cleanupAwaits(holder, type);
}

function unknownRecipient({ spec: holder }: Task, { spec: next }: Task): Refusal {
  const doubt = `the cleanup of task ${holder.id} has more waits than its agent has listed, and task ${next.id} waits for its name`;
  return refused('CONFLICT', `${doubt}; send the message to one of them by its id`);
}

function noRecipient(state: FleetState, to: Address): Refusal {
  if ('id' in to) return refused('NOT_FOUND', noTask(to.id, state));
  return refused('NOT_FOUND', `${noNamedTask(to.type, to.name)} and open; send with orStart to start one`);
}
