/**
 * Turns the commit that a source reports into the one that the leader decides: it dates the messages, and takes out those that stay in the
 * stream.
 *
 * A message counts with its time in the stream, but never later than now, nor earlier than what its source has delivered. Timers may have
 * fired up to that time, and a message before it would set delays that are long over.
 */
import type { DecisionContext } from '../base/decision.ts';
import type { EventOf } from '../base/events.ts';
import { sequenceInCause, timeInCause } from '../base/source.ts';
import { isPresent, type FleetState, type Task } from '../base/state.ts';
import type { Address } from '../base/request-fields.ts';
import type { TaskRequest } from '../tasks/task-spec.ts';
import { announcedBy } from '../types/known-types.ts';
import { kindOfType } from '../types/announced-kinds.ts';
import { omitted } from '../base/field-tables.ts';
import type { Routing } from '../base/message-fields.ts';
import { latestOf } from '../workflows/chains.ts';
import { deliveredUntilOf } from './delivered-until.ts';
import { feedsAfter } from './fed-types.ts';
import { passedAfterSeek, rereadSends, withoutPassed, type PassEvent } from './passed-recipients.ts';
import type { SourceCommit } from './sources-model.ts';

interface Send {
  readonly to: Address;
  readonly cause?: string;
}

interface Start {
  readonly task: TaskRequest;
  readonly cause?: string;
}

export type PlannedEvent = PassEvent | EventOf<'source.fed'>;

interface Plan<Sent, Started> {
  readonly source: SourceCommit;
  readonly starts: readonly Started[];
  readonly sends: readonly Sent[];
  readonly sourceEvents?: readonly PlannedEvent[];
}

/** Changes nothing. The commit has yet to pass its checks. */
export function planCommit<Sent extends Send, Started extends Start>(
  context: DecisionContext,
  task: Task,
  reported: Plan<Sent, Started>,
): Plan<Sent, Started> {
  const { state, at: now } = context;
  const { source: commit, starts, sends } = reported;
  const source = state.sources.get(task.spec.type);
  if (source === undefined) return reported;
  const seek = commit.after === null ? passedAfterSeek(source, commit.position) : [];
  if (commit.deliveredUntil === undefined) return { ...reported, sourceEvents: seek };
  const timeOf = (cause: string, earliest: number): number =>
    Math.min(now, Math.max(earliest, (timeInCause(cause) ?? now) + (commit.offsetMs ?? 0)));
  const dated = (some: readonly Sent[], earliest: number) => {
    let at = earliest;
    return some.map((each) => {
      const { cause = '' } = each;
      at = timeOf(cause, at);
      return { routed: { source: source.name, sequence: sequenceInCause(cause) ?? 0, at }, ...each };
    });
  };
  const types = new Set(sends.flatMap(({ to }) => typeAt(state, to) ?? []));
  const undated = new Set([...types].filter((type) => hasOlderMachine(context, type)));
  const delivered = (some: readonly Sent[]): readonly Sent[] =>
    undated.size === 0
      ? some
      : some.map((each) => (undated.has(typeAt(state, each.to) ?? '') ? withoutTime(each) : each));
  if (commit.reread !== undefined) {
    const { sends: found, events } = rereadSends(source, commit.reread, sends, dated);
    return { source: commit, starts: [], sends: delivered(found), sourceEvents: events };
  }
  // Timers have not waited for a source that lacked room.
  const earliest = context.sources?.lacksRoom(source.name) === true ? now : deliveredUntilOf(source);
  const all = dated(sends, earliest);
  const deliveredUntil = Math.min(now, Math.max(all.at(-1)?.routed.at ?? earliest, commit.deliveredUntil));
  const starting = new Set(starts.map(({ cause = '' }) => sequenceInCause(cause)));
  const { sends: kept, events } = withoutPassed(state, source, all, starting);
  const feeds = feedsAfter(source, task, types, deliveredUntil);
  const datedStart = (each: Started): Started =>
    hasOlderMachine(context, each.task.type)
      ? each
      : { ...each, task: { routedAt: timeOf(each.cause ?? '', earliest), ...each.task } };
  return {
    source: { ...commit, deliveredUntil },
    starts: starts.map(datedStart),
    sends: delivered(kept),
    sourceEvents: [
      ...seek,
      ...events,
      ...(feeds === null ? [] : [{ type: 'source.fed', id: source.name, feeds } as const]),
    ],
  };
}

function typeAt(state: FleetState, to: Address): string | undefined {
  return 'id' in to ? latestOf(state, to.id)?.spec.type : to.type;
}

/** Without the feature, an agent would fire the delays of a backdated event at once. */
function hasOlderMachine({ state, featuresOf }: DecisionContext, type: string): boolean {
  if (kindOfType(state, type) !== 'machine') return false;
  for (const member of state.members.values()) {
    const isOlder = isPresent(member) && featuresOf?.(member)?.includes('streamTimes') === false;
    if (isOlder && announcedBy(state, member, type) !== undefined) return true;
  }
  return false;
}

function withoutTime<Sent extends Send & { readonly routed?: Routing }>(send: Sent): Sent {
  return { ...send, routed: send.routed && omitted(send.routed, ['at']) };
}
