/** The census counts the cold tasks in the state, so that every replica and every past state has their numbers without the directory. */
import { defineModel } from '../base/feature-model.ts';
import { formatFor } from '../base/format-table.ts';
import { column, rowOf } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';
import type { TimeSpans } from './time-spans.ts';

/** What many cold tasks have in common. */
export interface ColdShape {
  /** As `listedVersionsOf` gives them. */
  readonly onVersion?: number;
  readonly startVersion?: number;
  readonly ranVersion?: number;
  /** Leaf states. */
  readonly states: readonly string[];
  readonly hasActorState?: true;
  readonly isSparedInstance?: true;
  /** It is not at rest, and neither a timer nor a child will wake it. */
  readonly isUntimed?: true;
  /** `fields` is sorted. */
  readonly index?: { readonly version: number; readonly fields: readonly string[]; readonly hasError?: true };
}

/** Cold tasks that are alike. It leaves the state with the last of them. */
export interface CensusGroup {
  /** Made of the next three fields. */
  readonly key: string;
  readonly type: string;
  readonly shape: ColdShape;
  /** The folded names of the steps at which they wait. Null stands for any steps, once the type has too many groups. */
  readonly steps: readonly (string | null)[];
  /** The `index.error` of the first task, which stands for the others. */
  readonly indexError: string | null;
  count: number;
  /** When they got to where they are. With several regions, one more set follows for each of `withAncestors(shape.states)`. */
  readonly entries: readonly TimeSpans[];
}

export interface CensusState {
  readonly census: Map<string, CensusGroup>;
}

const groupRow = rowOf<CensusGroup>('a group of cold tasks', {
  key: column.text(),
  type: column.text(),
  shape: column.opaque(),
  steps: column.opaque(),
  indexError: column.textOrNull(),
  count: column.count,
  entries: { write: copyEntries, read: (fields) => copyEntries(fields.any() as TimeSpans[]) },
});

function copyEntries(entries: readonly TimeSpans[]): TimeSpans[] {
  return entries.map((spans) => spans.map((span) => [...span]));
}

export const censusModel = defineModel<object, CensusState>()({
  format: formatFor.coldRows,
  events: {},
  state: {
    census: recordMap({
      keyOf: ({ key }: CensusGroup) => key,
      row: groupRow,
      copy: (group) => ({ ...group, entries: copyEntries(group.entries) }),
    }),
  },
});
