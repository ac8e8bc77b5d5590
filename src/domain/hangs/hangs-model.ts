/** The events and state of attempts that seem to hang. `src/runtime/leader/watches/hang-watch.ts` finds them. */
import { duration } from '../../lib/duration.ts';
import { defineModel } from '../base/feature-model.ts';
import { formatFor } from '../base/format-table.ts';
import type { AgentId, TaskId } from '../base/ids.ts';
import type { Asked } from '../base/request-fields.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';

type OfAttempt = {
  readonly id: TaskId;
  readonly attempt: number;
};

/** It lasts while the handler runs, and so may outlive its attempt and its task. */
export interface Hang extends OfAttempt {
  readonly agent: AgentId;
  readonly taskType: string;
  /** Null if no step is running. */
  readonly step: string | null;
  /** Ledger time at which the try or the attempt began. */
  readonly since: number;
  /** The longest success of the step or type. */
  readonly longestMs: number;
  /** Its agent has default slots, and runs one more task beside it. */
  readonly addsSlot: boolean;
}

export interface HangEvents {
  'hang.suspected': Hang;
  /** The handler has gone on, or has ended. */
  'hang.ended': OfAttempt;
  /** Follows the `task.attemptReturned` of the attempt, in the same entry. */
  'hang.abandoned': OfAttempt & Asked;
}

export interface HangState {
  /** By `hangKey`, oldest first. */
  readonly hangs: Map<string, Hang>;
}

export function hangKey({ id, attempt }: OfAttempt): string {
  return `${id}/${attempt}`;
}

const hangRow = rowOf<Hang>('a hang', {
  id: column.text(),
  attempt: column.count,
  agent: column.text(),
  taskType: column.text(),
  step: column.textOrNull(),
  since: column.number,
  longestMs: column.number,
  addsSlot: column.flag,
});

export const hangsModel = defineModel<HangEvents, HangState>()({
  format: formatFor.hangs,
  events: {
    'hang.suspected': {
      about: 'hang',
      kind: null,
      describe: ({ id, longestMs }) => ({
        tone: 'warn',
        text: `task ${id} seems to hang`,
        detail: `the longest success took ${duration(longestMs)}`,
      }),
    },
    'hang.ended': {
      about: 'hang',
      kind: null,
      describe: ({ id }) => ({ tone: 'plain', text: `task ${id} no longer hangs`, detail: null }),
    },
    'hang.abandoned': {
      about: 'hang',
      kind: null,
      describe: ({ id, attempt, by }) => ({
        tone: 'warn',
        text: `attempt ${attempt} of task ${id} was abandoned`,
        detail: by === undefined ? null : `by ${by}`,
      }),
    },
  },
  state: { hangs: recordMap({ keyOf: hangKey, row: hangRow, copy: 'shared' }) },
});
