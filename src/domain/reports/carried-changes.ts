/** Gives the children, starts and messages of a report what their cause carries. The leader does this, so it holds for every agent. */
import { sumOf } from '../../lib/sum.ts';
import {
  carriedBytes,
  carriedFieldsOf,
  carriedProblem,
  partsOfCall,
  withoutTrace,
  type CarriedFields,
} from '../base/carried.ts';
import { refused, type Refusal } from '../base/decision.ts';
import type { Task } from '../base/state.ts';
import { isActorWith } from '../base/task-kind.ts';
import type { OutgoingMessage } from '../tasks/decide-send.ts';
import { carriedByTask, inheriting } from '../tasks/inherit-carried.ts';
import type { TaskRequest } from '../tasks/task-spec.ts';
import type { SentMessage } from '../workflows/workflow-state.ts';

export interface Effect {
  /** Only from a statechart: the number of the unread event that has caused it, if that carries anything. */
  readonly carriedOf?: number;
}

/** What is needed of a report's changes, before or after their validation. */
interface Effects<Child, Message> {
  readonly children?: readonly (Child & Effect)[];
  readonly starts?: readonly (Child & Effect)[];
  readonly sends?: readonly (Message & Effect)[];
  readonly read?: readonly number[];
  readonly call?: number;
  readonly isActor?: true;
}

type Validated = Effects<{ readonly task: TaskRequest }, OutgoingMessage>;

/** Call before any of the changes is emitted, since they may remove the messages that have caused them. */
export function withCarried<Changes extends Validated>(task: Task, changes: Changes): Changes {
  if (!hasEffects(changes)) return changes;
  const { children = [], starts, sends = [] } = changes;
  const inheritingTask = (each: (typeof children)[number]): typeof each => {
    const source = sourceOf(task, changes, each);
    return source === null ? each : { ...each, task: inheriting(source, each.task) };
  };
  const inheritingMessage = (each: (typeof sends)[number]): typeof each => {
    const source = sourceOf(task, changes, each);
    if (source === null) return each;
    const isRenewal = each.reminder !== undefined && each.reminder === callOf(task, changes)?.reminder;
    // The task gets the rest from its message. Earlier formats store these two with a task, but not with a message.
    const { traceparent, tracestate } = source.propagated ?? {};
    const start = each.start && inheriting(carriedFieldsOf({ traceparent, tracestate }), each.start);
    return { ...each, start, ...(isRenewal ? withoutTrace(source) : source) };
  };
  return {
    ...changes,
    children: children.map(inheritingTask),
    ...(starts && { starts: starts.map(inheritingTask) }),
    sends: sends.map(inheritingMessage),
  };
}

/** A task's own entries must fit together with those that it inherits. */
export function refusalOfCarried(task: Task, changes: Validated): Refusal | null {
  if (!hasEffects(changes)) return null;
  const { children = [], starts = [], sends = [] } = changes;
  for (const each of [...children, ...starts, ...sends]) {
    const own = ('task' in each ? each.task : each.start)?.options?.carried;
    const problem =
      own === undefined ? null : carriedProblem({ ...sourceOf(task, changes, each)?.carried, ...own });
    if (problem !== null) return refused('TOO_LARGE', `with the inherited entries, carried ${problem}`);
  }
  return null;
}

/** Upper bound of what `withCarried` adds to an entry. */
export function inheritedCarriedBytes(
  task: Task,
  changes: Effects<{ readonly key: string }, { readonly orStart?: unknown }>,
): number {
  if (!hasEffects(changes)) return 0;
  const { children = [], starts = [], sends = [] } = changes;
  const starting = sends.filter(({ orStart }) => orStart !== undefined);
  return sumOf([...children, ...starts, ...sends, ...starting], (each) =>
    carriedBytes(sourceOf(task, changes, each)),
  );
}

function hasEffects({ children, starts, sends }: Effects<object, object>): boolean {
  return (children?.length ?? 0) + (starts?.length ?? 0) + (sends?.length ?? 0) > 0;
}

/** A method never falls back to its actor's entries, which are those of another caller. */
function sourceOf(task: Task, changes: Effects<object, object>, { carriedOf }: Effect): CarriedFields | null {
  const { spec } = task;
  const call = callOf(task, changes);
  if (call !== undefined)
    return carriedFieldsOf(
      partsOfCall(call, { traceparent: spec.traceparent, tracestate: spec.options?.tracestate }),
    );
  const event = sentMessageOf(task, carriedOf);
  return event === undefined ? carriedByTask(spec) : { ...carriedByTask(spec), ...carriedFieldsOf(event) };
}

/** Undefined unless the task is an actor. A call without steps can only set reminders, and is then the last of its report. */
export function callOf(task: Task, changes: Effects<object, object>): SentMessage | undefined {
  const last = isActorWith(task, changes) ? changes.read?.at(-1) : undefined;
  return sentMessageOf(task, changes.call ?? task.durable?.call ?? last);
}

function sentMessageOf({ durable }: Task, number: number | undefined): SentMessage | undefined {
  const message = number === undefined ? undefined : durable?.mailbox.get(number);
  return message?.kind === 'sent' ? message : undefined;
}
