/** Finds daemons that have not run for a minute, or have only failed for that long. */
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState, Task } from '../../../domain/base/state.ts';
import { commandText, type WorkFinding } from '../../../domain/base/work-problems.ts';
import { explain, type LiveFacts } from '../../../domain/placement/explain/explain.ts';
import { isInBackoff } from '../../../domain/tasks/decide-daemons.ts';
import { counted } from '../../../lib/counted.ts';
import { duration } from '../../../lib/duration.ts';

const STALLED_MS = 60_000;

/** `down` has the daemons that are not running. The finding describes the one that has been down longest. */
export function stalledDaemons(
  fleet: string,
  state: FleetState,
  down: Iterable<TaskId>,
  facts: Omit<LiveFacts, 'progress' | 'pending' | 'pendingTotal'>,
): WorkFinding | null {
  let worst: Task | undefined;
  let [count, longestMs] = [0, 0];
  for (const id of down) {
    const task = state.tasks.peek(id);
    const downMs = facts.now - (task?.daemon?.downSince ?? Infinity);
    if (downMs < STALLED_MS) continue;
    count += 1;
    if (downMs > longestMs) [worst, longestMs] = [task, downMs];
  }
  if (worst === undefined) return null;
  const { id, type, options } = worst.spec;
  const { text } = explain(state, worst, { ...facts, progress: null, pending: [], pendingTotal: 0 });
  const others = count === 1 ? '' : ` (${counted(count, 'daemon')} are down)`;
  const hasten = isInBackoff(worst)
    ? `, and end its backoff with ${commandText(fleet, `retry ${id} --now`)}`
    : '';
  return {
    subject: id,
    names: [type],
    count,
    text: `daemon \`${options?.name ?? id}\` of \`${type}\` has been down for ${duration(longestMs)}${others}: it ${text}`,
    remedy: `remove that cause${hasten}; cancel the daemon if it is not needed; ${commandText(fleet, `explain ${id}`)} has the details`,
  };
}
