/**
 * A task keeps its age for life, so old tasks that keep coming back could shut out all that are new, and calls could shut out all the rest. A bucket is _stalled_ from the moment
 * at which a woken, retried or called task passes its longest-ready task, until a task that has been ready at least as long starts in its ordinary
 * turn. Once the stall has lasted `STALL_MS`, and some task has passed a second time or for its caller alone, the longest-ready task is _promoted_ for one start in
 * `STARTS_PER_PROMOTION`. So a wave of workflows that wake together, or of tasks that an operator retries, keeps its order.
 *
 * A backlog of long tasks would take every slot that way, one after another, from actors whose callers are waiting. So promoted tasks
 * hold at most one slot in `SLOTS_PER_PROMOTION`, or one slot if there are fewer, unless it is a rate limit that they compete for.
 *
 * Only the leader's memory has this, and a new leader counts afresh.
 */
import { getOrMake } from '../../../lib/get-or-make.ts';
import type { AgentId } from '../../base/ids.ts';
import { isSourceTask } from '../../base/source.ts';
import { currentAttempt, type Task } from '../../base/state.ts';
import { groupOf } from '../../limits/scopes.ts';
import { setStall, type Bucket, type QueueEntry, type Queue, type QueueStall } from './queues.ts';
import { hasWaitedLonger } from './bucket-tasks.ts';

const STALL_MS = 10_000;
const STARTS_PER_PROMOTION = 8;
export const SLOTS_PER_PROMOTION = 3;

export interface QueueStart {
  readonly entry: QueueEntry;
  readonly agent: AgentId;
  readonly isPromoted: boolean;
}

export class Stalls {
  /** The promoted tasks that still run, by their group. */
  readonly running = new Map<string | undefined, Map<Task, QueueStart>>();

  /** Call after an event has changed the task's status. */
  observe(task: Task): void {
    const group = groupOf(task.spec);
    const starts = this.running.get(group);
    if (starts === undefined || currentAttempt(task)?.end === null) return;
    starts.delete(task);
    if (starts.size === 0) this.running.delete(group);
  }

  /** The stalled buckets of this one's group and priority that are due for a promotion, the one with the longest-ready task first. */
  due({ group, level }: Bucket, now: number): Bucket[] {
    const isDue = ({ stall, level: { priority } }: Bucket): boolean =>
      stall?.hasRepeat === true &&
      priority === level.priority &&
      stall.passes >= STARTS_PER_PROMOTION - 1 &&
      now - stall.since >= STALL_MS;
    return group.buckets
      .filter(isDue)
      .sort((a, b) => (hasWaitedLonger(a.tasks.longestReady, b.tasks.longestReady) ? -1 : 1));
  }

  /** The starts of the promoted tasks of this bucket's group and priority that still run. */
  runningBeside({ group, level }: Bucket): QueueStart[] {
    const starts = [...(this.running.get(group.name ?? undefined)?.values() ?? [])];
    return starts.filter(({ entry }) => entry.task.spec.priority === level.priority);
  }

  /** Call before the task leaves its queue. `competes` tells whether the tasks of another queue could have had this start. */
  noteStart({ entry, isPromoted }: QueueStart, now: number, competes: (other: Queue) => boolean): void {
    const { group, level } = entry.bucket;
    for (const other of group.buckets) {
      const isPassed = other.tasks.longestReady.readyAt < entry.readyAt;
      // Older tasks that start for the first time cannot come for ever, so they are no stall.
      const isNews = isPassed
        ? entry.task.attempt > 0 || hasPassedByCall(entry, other)
        : other.stall !== null;
      if (!isNews || other.level.priority !== level.priority) continue;
      if (other !== entry.bucket && !competes(other.level.queue)) continue;
      if (isPassed) setStall(other, passedBy(entry, other, now));
      else setStall(other, isPromoted && other.stall !== null ? { ...other.stall, passes: 0 } : null);
    }
  }

  /** Call after a promoted task has been assigned. Tasks that never end, or that take no slot, would hold up the next one for nothing. */
  noteRunning(start: QueueStart): void {
    const { task, bucket } = start.entry;
    const isExempt =
      task.daemon !== undefined ||
      isSourceTask(task.spec) ||
      bucket.level.queue.requirement.role !== undefined;
    if (!isExempt && currentAttempt(task)?.end === null)
      getOrMake(this.running, groupOf(task.spec), () => new Map<Task, QueueStart>()).set(task, start);
  }
}

/** Unlike an older backlog, the calls to younger actors need never end. */
function hasPassedByCall({ task, isCalled }: QueueEntry, { tasks }: Bucket): boolean {
  return isCalled && task.ordinal > tasks.longestReady.task.ordinal;
}

function passedBy(entry: QueueEntry, passed: Bucket, now: number): QueueStall {
  const { stall } = passed;
  if (stall === null) return { since: now, passes: 1, hasRepeat: false };
  const hasStartedSince = (currentAttempt(entry.task)?.assignedAt ?? -Infinity) >= stall.since;
  const hasRepeat = stall.hasRepeat || hasStartedSince || hasPassedByCall(entry, passed);
  return { since: stall.since, passes: stall.passes + 1, hasRepeat };
}
