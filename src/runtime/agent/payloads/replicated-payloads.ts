/**
 * The leader and its standbys already have every payload in their replicas, so the leader need not send them a long one again. An
 * agent says in its reply whether its replica had the long payloads of a message. After `true`, the leader omits them; if one is then
 * missing, the agent takes nothing of that message and replies `false`, and the leader sends it again in full.
 */
import type { TaskId } from '../../../domain/base/ids.ts';
import type { FleetState } from '../../../domain/base/state.ts';
import { textIn, type JsonText } from '../../../domain/base/stored-value.ts';
import { isLongPayload, type WorkMessage } from '../../../wire/messages/work.ts';

export type ReplicatedTasks = Pick<FleetState, 'term' | 'tasks'>;

export interface Completed {
  /** The message with all of its payloads, or null if an omitted one is missing. */
  readonly work: WorkMessage | null;
  /** For the reply. Absent if the message has no long payload. */
  readonly hasPayloads?: boolean;
}

/** `replica` is null for an agent that has none. */
export function withPayloads(work: WorkMessage, replica: ReplicatedTasks | null): Completed {
  const long = work.assign.filter(
    (each) =>
      each.isPayloadOmitted === true || (typeof each.payload === 'string' && isLongPayload(each.payload)),
  );
  if (long.length === 0) return { work };
  // In another term, a deposed leader's uncommitted task might have the same id.
  const tasks = replica?.term === work.term ? replica.tasks : null;
  const textOf = (id: string): JsonText | undefined => textIn(tasks?.get(id as TaskId)?.spec.payload);
  const hasPayloads = long.every(({ id }) => textOf(id) !== undefined);
  if (!long.some((each) => each.isPayloadOmitted === true)) return { work, hasPayloads };
  if (!hasPayloads) return { work: null, hasPayloads };
  const assign = work.assign.map((each) =>
    each.isPayloadOmitted === true ? { ...each, payload: textOf(each.id) } : each,
  );
  return { work: { ...work, assign }, hasPayloads };
}
