/**
 * What the state keeps of the calls that actors have ended: counts for each method, and the rejections in groups. A call leaves its
 * mailbox when it ends, so unlike the figures of tasks, these could not be recounted by a new leader or server. Both tables are bounded.
 */
import type { TaskError } from '../base/task-error.ts';
import { defineModel } from '../base/feature-model.ts';
import type { TaskId } from '../base/ids.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap, type StatePart } from '../base/state-parts.ts';

/** A number of consecutive calls of one method. */
export interface CallTally {
  calls: number;
  rejected: number;
  /** The rejections that no caller was waiting for. */
  unawaited: number;
  /** The sum of the durations, and how many calls had each rounded duration. */
  totalMs: number;
  readonly durations: [ms: number, calls: number][];
}

/** The calls of one method that one version of a type has ended. */
export interface MethodCounts {
  readonly type: string;
  readonly version: number;
  readonly method: string;
  /** Ledger times. */
  readonly firstAt: number;
  lastAt: number;
  lastRejectedAt: number | null;
  /** Together they have every call. The last two are the latest calls, and only the last one grows. */
  tallies: [earlier: CallTally, previous: CallTally, current: CallTally];
  /** The minutes of the last hour before `lastAt` that had calls, oldest first. */
  readonly minutes: [startedAt: number, calls: number, rejected: number][];
}

/** How many calls were rejected from `firstAt` to `lastAt`, in ledger time. */
export interface RejectionSpan {
  readonly firstAt: number;
  readonly lastAt: number;
  readonly count: number;
  readonly unawaited: number;
}

/** One actor's rejections in one group, with the latest of them. No other record has the text of a rejection. */
export interface ActorRejections extends RejectionSpan {
  readonly id: TaskId;
  readonly call: number;
  readonly version: number;
  /** The name of the reminder, if the call was one. */
  readonly reminder?: string;
  readonly error: TaskError;
}

/** The rejections of one method that have the same root cause. The records in its collections are replaced, never changed. */
export interface RejectionGroup {
  readonly cause: string;
  readonly type: string;
  readonly method: string;
  /** The rejections of all its actors, oldest first. */
  spans: RejectionSpan[];
  /** In the order of their latest rejections. A group goes with the last of them. */
  readonly actors: Map<TaskId, ActorRejections>;
  /** Actors have been left out for lack of capacity. */
  isPartial: boolean;
}

export interface CallsState {
  /** By `methodKeyOf`. */
  readonly methodCounts: Map<string, MethodCounts>;
  /** By cause, in the order of their latest rejections. */
  readonly rejectionGroups: Map<string, RejectionGroup>;
  /** Ledger time at which old rejections were last removed, or 0. */
  rejectionsSweptAt: number;
}

/** A type has no spaces. */
export function methodKeyOf({
  type,
  version,
  method,
}: Pick<MethodCounts, 'type' | 'version' | 'method'>): string {
  return `${type} ${version} ${method}`;
}

function copyOfTally(tally: CallTally): CallTally {
  return { ...tally, durations: tally.durations.map((each) => [...each]) };
}

/** Only the last tally and the last minute change in place. */
function copyOfCounts(counts: MethodCounts): MethodCounts {
  const [earlier, previous, current] = counts.tallies;
  const minutes: MethodCounts['minutes'] = counts.minutes.map((each) => [...each]);
  return { ...counts, tallies: [earlier, previous, copyOfTally(current)], minutes };
}

const countsRow = rowOf<MethodCounts>('the counts of a method', {
  type: column.text(),
  version: column.count,
  method: column.text(),
  firstAt: column.number,
  lastAt: column.number,
  lastRejectedAt: column.numberOrNull,
  tallies: column.opaque(),
  minutes: column.opaque(),
});

const spanColumns = {
  firstAt: column.number,
  lastAt: column.number,
  count: column.count,
  unawaited: column.count,
};

const actorsPart: StatePart<RejectionGroup['actors']> = recordMap({
  keyOf: ({ id }) => id,
  row: rowOf<ActorRejections>("an actor's rejections", {
    ...spanColumns,
    id: column.text(),
    call: column.count,
    version: column.count,
    reminder: column.optionalText,
    error: column.opaque(),
  }),
  copy: 'shared',
});

const spansColumn = column.rows(rowOf<RejectionSpan>('a span of rejections', spanColumns));

const groupRow = rowOf<RejectionGroup>('a group of rejections', {
  cause: column.text(),
  type: column.text(),
  method: column.text(),
  spans: { write: spansColumn.write, read: (fields) => [...spansColumn.read(fields)] },
  actors: actorsPart,
  isPartial: column.flag,
});

export const callsModel = defineModel<object, CallsState>()({
  events: {},
  state: {
    methodCounts: recordMap({
      keyOf: methodKeyOf,
      // A row must share nothing with a state that goes on counting.
      row: {
        write: (counts) => countsRow.write(copyOfCounts(counts)),
        read: (row) => copyOfCounts(countsRow.read(row)),
      },
      copy: copyOfCounts,
    }),
    rejectionGroups: recordMap({
      keyOf: ({ cause }) => cause,
      row: groupRow,
      copy: (group) => ({ ...group, spans: [...group.spans], actors: actorsPart.copy(group.actors) }),
    }),
    rejectionsSweptAt: { ...column.number, initial: () => 0, copy: (at) => at },
  },
});
