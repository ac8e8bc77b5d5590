/**
 * Counts the work that was given up half-way lately: a cleanup that did not finish, a failure hook that failed, and an actor's call that
 * ended without reaching its recorded effects. Nothing will try it again. The texts name no error, which may hold users' data.
 */
import type { UnfinishedKind } from '../../../domain/base/decision.ts';
import { currentAttempt, type FleetState, type Task } from '../../../domain/base/state.ts';
import { commandText, type WorkFinding } from '../../../domain/base/work-problems.ts';
import { readable } from '../../../domain/fleet/task-table.ts';
import { counted } from '../../../lib/counted.ts';
import { sumOf } from '../../../lib/sum.ts';
import { WindowedCounter } from '../../../lib/windowed-counter.ts';
import { hasFailedCleanup } from '../../../domain/workflows/failed-children.ts';

const WINDOW_MS = 300_000;
/** A new leader examines this many of the latest cancelled and failed tasks, since it may have to decompress each. */
const EXAMINED_MAX = 1_000;

type Subject = Pick<Task['spec'], 'id' | 'type'>;

export const unfinishedKinds = {
  cleanup: {
    outcome: 'did not finish',
    warning: 'a cleanup did not finish',
    remedy: 'retry a cancelled run with `--finish`, or finish the work by hand',
  },
  call: {
    outcome: 'ended without reaching recorded effects',
    warning: 'a call ended without reaching its recorded effects',
    remedy:
      'undo or finish those effects by hand. In methods, read the time with `now()`, and guard changed code with `startVersion`',
  },
  hook: {
    outcome: 'failed',
    warning: 'a failure hook did not finish',
    remedy: 'retry either the hook or its task, or finish the work by hand',
  },
} as const satisfies Record<UnfinishedKind, object>;

export class UnfinishedWork {
  readonly #fleet: string;
  readonly #counts = new WindowedCounter({
    bucketMs: 10_000,
    windowMs: WINDOW_MS,
    empty: () => ({ count: 0 }),
  });
  readonly #latest = new Map<UnfinishedKind, Subject & { readonly at: number }>();

  /** Starts from the ended tasks, so that a fail-over hides no cleanup or hook. The state has no trace of an unfinished call. */
  constructor(fleet: string, state: FleetState) {
    this.#fleet = fleet;
    if (state.counts.tasks.cancelled + state.counts.tasks.failed === 0) return;
    const recent = state.tasks.heads(
      ({ status, endedAt }) => status !== 'completed' && endedAt !== null && endedAt >= state.at - WINDOW_MS,
    );
    for (const stored of recent.slice(-EXAMINED_MAX)) {
      const task = readable(stored);
      if (hasUnfinishedCleanup(task)) this.add('cleanup', task.spec, task.endedAt ?? state.at);
      if (task.status === 'failed' && task.spec.failure !== undefined)
        this.add('hook', task.spec, task.endedAt ?? state.at);
    }
  }

  /** `at`: ledger time, here and in `check`. */
  add(kind: UnfinishedKind, { id, type }: Subject, at: number): void {
    this.#counts.at(at, kind).count += 1;
    if (at >= (this.#latest.get(kind)?.at ?? at)) this.#latest.set(kind, { id, type, at });
  }

  check(kind: UnfinishedKind, at: number): WorkFinding | null {
    const latest = this.#latest.get(kind);
    if (latest === undefined || latest.at <= at - WINDOW_MS) return null;
    const count = sumOf(this.#counts.buckets(at - WINDOW_MS, kind), (each) => each.count);
    const { outcome, warning, remedy } = unfinishedKinds[kind];
    const where = `${count === 1 ? '' : 'the latest '}in a task of type \`${latest.type}\``;
    return {
      subject: latest.id,
      names: [latest.type],
      count,
      text: `${counted(count, kind)} ${outcome} in the last 5 minutes, ${where}`,
      remedy: `${remedy}. See ${commandText(this.#fleet, `task ${latest.id}`)}; the leader logs each as "${warning}"`,
    };
  }
}

/** A cancelled task has the error of its cleanup on its last attempt, and an expired one as the cause of its own. */
function hasUnfinishedCleanup(task: Task): boolean {
  if (task.durable?.cleanup === undefined || hasFailedCleanup(task)) return false;
  return task.status === 'failed'
    ? task.error?.causes !== undefined
    : (currentAttempt(task)?.error ?? null) !== null;
}
