/** Makes history and output give way before the fleet's memory or its value stream refuses other work. */
import { sumOf } from '../../../lib/sum.ts';
import { logBytes } from '../../../domain/base/bytes.ts';
import { formatFor } from '../../../domain/base/format-table.ts';
import type { DecisionContext } from '../../../domain/base/decision.ts';
import type { EventOf, LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { bytesInEntry } from '../../../domain/base/sizes.ts';
import { isEnded, type FleetState, type Task } from '../../../domain/base/state.ts';
import { usedBytesOf } from '../../../domain/capacity/capacity.ts';
import { idOf } from '../../../domain/fleet/task-table.ts';
import { logKinds } from '../../../domain/values/logs.ts';
import { segmentBytes, segmentsOf } from '../../../domain/values/segments.ts';

/** The share of `keptBytesMax` up to which tails may fill the fleet while they cannot move. It is below that of a degraded fleet. */
const STUCK_SHARE = 0.85;
/** Tasks in one event. */
const IDS_MAX = 100;
/** Tasks that one search for segments looks at. Each may have to be decompressed. */
const SEARCHED_MAX = 2_000;

export class LogTrimmer {
  /** The tasks that may have a tail, in the order in which they give way. Null until memory has been short. */
  #withTails: Set<TaskId> | null = null;
  /** Where the next search for segments begins. */
  #searched = 0;

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (this.#withTails === null) return;
    if (event.type === 'tasks.dropped') for (const id of event.ids) this.#withTails.delete(id);
    else if (
      (event.type === 'task.saved' && 'moves' in event) ||
      (event.type === 'attempt.wrote' && 'chunk' in event)
    )
      this.#withTails.add(event.id);
  }

  /** Tails that can move are about to, so they give way only at the limit itself. */
  trimTails(context: DecisionContext, canMove: boolean): void {
    const { state, settings } = context;
    const bytesMax = (canMove ? 1 : STUCK_SHARE) * settings.keptBytesMax;
    while (usedBytesOf(state) >= bytesMax && state.format >= formatFor.taskLogs) {
      const ids = this.#takeTails(state, usedBytesOf(state) - bytesMax);
      if (ids.length === 0) return;
      shorten(context, { ids, part: 'tail' });
      for (const id of ids) this.#withTails?.add(id);
    }
  }

  /** Shortens the largest logs among the next tasks, until at most `bytesMax` of the stream are live. A task keeps logs of `keptBytes`. */
  trimSegments(context: DecisionContext, bytesMax: number, keptBytes: number): void {
    const { state } = context;
    if (state.liveValueBytes <= bytesMax || state.packs.size === 0) return;
    const all = state.tasks.heads();
    const from = this.#searched < all.length ? this.#searched : 0;
    this.#searched = from + SEARCHED_MAX;
    const sized = all
      .slice(from, this.#searched)
      .map(idOf)
      .map((id) => ({ id, bytes: logSegmentBytes(state.tasks.get(id)) }))
      .filter(({ bytes }) => bytes > keptBytes)
      .sort((a, b) => b.bytes - a.bytes);
    while (state.liveValueBytes > bytesMax && sized.length > 0) {
      let excess = state.liveValueBytes - bytesMax;
      const enough = sized.findIndex(({ bytes }, i) => (excess -= bytes / 2) <= 0 || i + 1 === IDS_MAX);
      const taken = sized.splice(0, enough === -1 ? sized.length : enough + 1);
      shorten(context, { ids: taken.map(({ id }) => id), part: 'segments' });
    }
  }

  #takeTails(state: FleetState, excess: number): TaskId[] {
    this.#withTails ??= new Set(
      state.tasks.uncompressed().flatMap((task) => (logBytes(task) > 0 ? task.spec.id : [])),
    );
    const ids: TaskId[] = [];
    let freed = 0;
    for (const id of this.#withTails) {
      if (freed > excess || ids.length === IDS_MAX) break;
      this.#withTails.delete(id);
      const task = state.tasks.get(id);
      // Other ended tasks give way whole.
      const bytes = task !== undefined && (!isEnded(task) || state.failed.has(id)) ? logBytes(task) : 0;
      if (bytes > 0) ids.push(id);
      freed += bytes / 2;
    }
    return ids;
  }
}

function shorten(context: DecisionContext, fields: Omit<EventOf<'logs.shortened'>, 'type'>): void {
  context.mayBreak?.(fields.ids.length * bytesInEntry.id);
  context.emit({ type: 'logs.shortened', ...fields });
}

/** An ended task gives way whole, or not at all. */
function logSegmentBytes(task: Task | undefined): number {
  if (task !== undefined && isEnded(task)) return 0;
  return sumOf(
    logKinds.flatMap((kind) => segmentsOf(task ?? {}, kind)),
    segmentBytes,
  );
}
