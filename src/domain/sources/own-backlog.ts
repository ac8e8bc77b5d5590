/**
 * Keeps a source's backlog in its stream, where it takes no capacity from clients. A source waits while the fleet is 80 % full, and its own
 * pending tasks and unread messages take a quarter and have shrunk within 30 s. If they do not shrink, they may be waiting for a later
 * message of the stream, so the source goes on. Tasks that a rate limit holds need no such message, so they count as shrinking.
 */
import { present } from '../../lib/assert.ts';
import { byteSize } from '../../lib/byte-size.ts';
import { grouped } from '../../lib/grouped.ts';
import { taskBytes } from '../base/bytes.ts';
import type { DecisionContext, Refusal } from '../base/decision.ts';
import type { TaskId } from '../base/ids.ts';
import type { FleetState, Task } from '../base/state.ts';
import { valueBytes } from '../base/value-bytes.ts';
import { usedBytesOf, usedTasksOf } from '../capacity/capacity.ts';
import { capacityAtIn, limitsOf } from '../limits/limits.ts';
import { costOf, countedScopeOf } from '../limits/scopes.ts';
import { pauseOfTask } from '../pauses/pauses.ts';
import { delayedBytes } from '../messages/messages-model.ts';
import { waitRefusal } from './commits.ts';
import { committedPosition } from './sources-model.ts';

const FULL_SHARE = 0.8;
const OWN_SHARE = 0.25;
const SHRUNK_WITHIN_MS = 30_000;
/** A survey visits every task in memory. It is repeated after this long, or once the fleet has grown by this share. */
const stale = { ms: 2_000, growth: 0.02 };

interface Survey {
  bytes: number;
  tasks: number;
  /** Tasks and messages. */
  items: number;
  /** The items from before this millisecond, in which more may yet be added. */
  earlier: number;
  /** What is left of the previous survey's `earlier`. */
  remaining: number;
  /** A rate limit holds a task that is an item, or has one in its mailbox. */
  isThrottled: boolean;
  /** The oldest task that is an item, or has one in its mailbox. */
  oldest?: TaskId;
}

interface Measured extends Survey {
  readonly at: number;
  /** Of the source. */
  readonly position: number;
  readonly fullness: number;
  /** Null if the backlog is below its share. One that has just reached its share is given the time to shrink. */
  readonly shrunkAt: number | null;
}

/** Soft state of one term. */
export class OwnBacklogs {
  readonly #bySource = new Map<string, Measured>();

  refusalOf(context: DecisionContext, source: string): Refusal | null {
    const { state, settings, at } = context;
    const use = {
      keptBytesMax: usedBytesOf(state) / settings.keptBytesMax,
      tasksMax: usedTasksOf(state) / settings.tasksMax,
    };
    const limit = use.tasksMax > use.keptBytesMax ? 'tasksMax' : 'keptBytesMax';
    // Nothing runs during a hold, and the source must catch up before the fleet resumes.
    if (use[limit] < FULL_SHARE || state.hold !== null) return null;
    const { shrunkAt, items, bytes, oldest } = this.#measure(context, source, use[limit]);
    if (shrunkAt === null || at - shrunkAt >= SHRUNK_WITHIN_MS) return null;
    return waitRefusal(
      `the fleet uses ${Math.floor(100 * use[limit])} % of ${limit}, and the source has ${grouped(items)} pending tasks and unread messages of ${byteSize(bytes)}`,
      oldest,
    );
  }

  forget(source: string): void {
    this.#bySource.delete(source);
  }

  #measure({ state, settings, at }: DecisionContext, source: string, fullness: number): Measured {
    const last = this.#bySource.get(source);
    if (last !== undefined && at - last.at < stale.ms && fullness - last.fullness < stale.growth) return last;
    const survey = surveyOf(state, source, at, last ?? { at, position: 0 });
    const position = committedPosition(present(state.sources.get(source), 'source ', source)) ?? 0;
    const isLarge =
      Math.max(survey.bytes / settings.keptBytesMax, survey.tasks / settings.tasksMax) >= OWN_SHARE;
    const isShrinking = last === undefined || survey.isThrottled || survey.remaining < last.earlier;
    const shrunkAt = isShrinking ? at : (last.shrunkAt ?? at);
    const measured = { ...survey, at, position, fullness, shrunkAt: isLarge ? shrunkAt : null };
    this.#bySource.set(source, measured);
    return measured;
  }
}

function surveyOf(
  state: FleetState,
  source: string,
  now: number,
  previous: Pick<Measured, 'at' | 'position'>,
): Survey {
  const { tasks, backlogs } = state;
  const survey: Survey = { bytes: 0, tasks: 0, items: 0, earlier: 0, remaining: 0, isThrottled: false };
  // A message counts with its time in the stream, so only its sequence tells when it was routed.
  const add = (
    bytes: number,
    { at, sequence }: { at: number; sequence?: never } | { at?: never; sequence: number },
  ): void => {
    survey.bytes += bytes;
    survey.items += 1;
    if (at === undefined || at < now) survey.earlier += 1;
    if (at === undefined ? sequence <= previous.position : at < previous.at) survey.remaining += 1;
  };
  for (const task of tasks.uncompressed()) {
    if (task.endedAt !== null) continue;
    const before = survey.items;
    // The size of a task includes its mailbox.
    const isNew = task.status === 'pending' && task.attempt === 0;
    const isOwn = task.status === 'pending' && task.routedBy === source;
    if (isOwn) add(0, { at: task.submittedAt });
    for (const message of task.durable?.mailbox.values() ?? [])
      if (message.kind === 'sent' && message.routed?.source === source)
        add(isNew || isOwn ? 0 : valueBytes(message), { sequence: message.routed.sequence });
    if (survey.items === before) continue;
    survey.oldest ??= task.spec.id;
    if (task.status === 'pending') survey.tasks += 1;
    survey.isThrottled ||= isThrottled(state, task, now);
    if (isNew || isOwn) survey.bytes += taskBytes(task);
  }
  for (const { messages } of backlogs.values())
    for (const message of messages)
      if (message.routed?.source === source)
        add(delayedBytes(message), { sequence: message.routed.sequence });
  return survey;
}

function isThrottled(state: FleetState, { status, spec }: Task, now: number): boolean {
  if (status !== 'pending') return false;
  const isHeld = limitsOf(state, spec).some(
    (limit) => capacityAtIn(limit, countedScopeOf(limit.name, spec), now, costOf(spec)) > now,
  );
  return isHeld && pauseOfTask(state, spec) === undefined;
}
