/** Chooses how many routed messages share a commit. What they cause must not depend on that choice. */
import { REFUSED_IN_ROW_MAX } from '../../domain/base/source.ts';
import { valueBytes } from '../../domain/base/value-bytes.ts';
import { SENDS_MAX } from '../../domain/base/workflow-bounds.ts';
import { nameKeyOf } from '../../domain/workflows/names.ts';
import type { StreamMessage } from '../../ports.ts';
import type { Effects } from './route.ts';

export const BATCH_MESSAGES_MAX = 200;

export interface Routed {
  readonly message: StreamMessage;
  readonly effects: Effects;
  readonly isRefused: boolean;
}

export interface RoutedBatch extends Effects {
  count: number;
  /** The sequence of its last message. */
  position: number;
  refusedInRow: number;
}

/** Takes the first message, and as many more as fit. `refusedInRow` is the count before the first. */
export function batchOf(routed: readonly Routed[], refusedInRow: number, bytesMax: number): RoutedBatch {
  const batch: RoutedBatch = { starts: [], sends: [], count: 0, position: 0, refusedInRow };
  const recipients = new Set<string>();
  let [bytes, items] = [0, 0];
  for (const { message, effects, isRefused } of routed) {
    const { starts, sends } = effects;
    bytes += valueBytes(effects);
    items += starts.length + sends.length;
    // The leader submits a commit's tasks before it stores its messages.
    const overtakes = starts.some(({ task }) => recipients.has(nameKeyOf(task.type, task.name ?? '')));
    const isFull = bytes > bytesMax || items > SENDS_MAX || batch.refusedInRow >= REFUSED_IN_ROW_MAX;
    if (batch.count > 0 && (isFull || overtakes)) break;
    for (const start of starts) batch.starts.push(start);
    for (const send of sends) {
      batch.sends.push(send);
      if ('name' in send.to) recipients.add(nameKeyOf(send.to.type, send.to.name));
    }
    batch.count += 1;
    batch.position = message.sequence;
    batch.refusedInRow = isRefused ? batch.refusedInRow + 1 : 0;
  }
  return batch;
}
