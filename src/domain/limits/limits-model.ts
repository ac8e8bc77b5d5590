/** The events and state of limits. */
import { exactDuration } from '../../lib/parse/duration.ts';
import { defineModel } from '../base/feature-model.ts';
import { column, rowOf, type Column } from '../base/rows.ts';
import { recordMap } from '../base/state-parts.ts';
import { broken, Fields } from '../base/fields.ts';
import type { Asked } from '../base/request-fields.ts';
import type { Window } from './window.ts';

export interface Rate {
  readonly starts: number;
  readonly perMs: number;
  /** Each start counts as one. Without it, a start counts with its task's cost. */
  readonly counts?: 'tasks';
}

/** At least one of the two is set. */
export interface LimitRule {
  readonly running: number | null;
  readonly rate: Rate | null;
}

/** A change that set or lowered what one task may cost. */
export interface Lowering {
  /** What one task could cost before, or null for any cost. */
  readonly from: number | null;
  /** Tasks with a lower ordinal existed then. */
  readonly tasksCreated: number;
  /** Ledger time of the change, and the time until which those tasks wait if they cost too much. */
  readonly at: number;
  readonly graceEndsAt: number;
}

export interface FleetLimit extends LimitRule, Asked {
  /** Its scope: see `scopes.ts`. */
  readonly name: string;
  /** Ledger time of its last change. */
  readonly since: number;
  /** Recent starts by scope: one window, or one per group for the limit of a kind. Empty without a rate or `droppedPerMs`. */
  readonly windows: Map<string, Window>;
  /** Ledger time from which expired windows are removed next. */
  sweepAt: number;
  /** The period of the rate that the limit no longer has. Its windows stay until they expire, in case it returns. */
  readonly droppedPerMs?: number;
  /** Those that no raise has undone, oldest first, and so by descending `from`: see `lowerings.ts`. */
  readonly lowerings?: readonly Lowering[];
}

/** What limits need to know about a task that was dropped while one of its handlers may still be running. */
export interface DroppedHandler {
  /** `task/attempt`. */
  readonly key: string;
  readonly type: string;
  readonly requiredCapabilities: readonly string[];
  readonly options: { readonly group?: string };
}

/** `id` is the name of the limit. */
export interface LimitEvents {
  /** `graceMs` is the leader's setting `limitGraceMs`. */
  'limit.set': { readonly id: string; readonly graceMs?: number } & LimitRule & Asked;
  'limit.removed': { readonly id: string } & Asked;
}

export interface LimitState {
  /** By name, oldest first. */
  readonly limits: Map<string, FleetLimit>;
  readonly droppedHandlers: Map<string, DroppedHandler>;
}

/** `2 at once and 100 starts per 1m`. */
export function ruleText({ running, rate }: LimitRule): string {
  const parts = [
    ...(running === null ? [] : [`${running} at once`]),
    ...(rate === null ? [] : [rateText(rate)]),
  ];
  return parts.join(' and ');
}

export function rateText({ starts, perMs, counts }: Rate): string {
  return `${starts} ${counts === 'tasks' ? 'task' : 'start'}${starts === 1 ? '' : 's'} per ${exactDuration(perMs)}`;
}

function windowIn(row: unknown): [string, Window] {
  const fields = Fields.row(row, 2, 'a rate window');
  const [scope, window] = [fields.text(), fields.any()];
  if (!Array.isArray(window) || window.length % 2 !== 0 || !window.every((each) => Number.isFinite(each)))
    throw broken(`the rate window of ${scope} is not a list of times and costs`);
  return [scope, window as Window];
}

const windowsColumn: Column<Map<string, Window>> = {
  write: (windows) => [...windows],
  read: (fields) => new Map(fields.list(windowIn)),
};

const limitRow = rowOf<FleetLimit>('a limit', {
  name: column.text(),
  running: column.numberOrNull,
  rate: column.rowOrNull(
    rowOf<Rate>('a rate', { starts: column.count, perMs: column.count, counts: column.added() }),
  ),
  since: column.number,
  by: column.optionalText,
  reason: column.optionalText,
  windows: windowsColumn,
  sweepAt: column.number,
  droppedPerMs: column.added(),
  lowerings: column.added(),
});

const droppedHandlerRow = rowOf<DroppedHandler>('the handler of a dropped task', {
  key: column.text(),
  type: column.text(),
  requiredCapabilities: column.texts,
  options: column.row(rowOf<DroppedHandler['options']>('its options', { group: column.optionalText })),
});

export const limitsModel = defineModel<LimitEvents, LimitState>()({
  events: {
    'limit.set': {
      about: 'limit',
      kind: 'limit.set',
      describe: ({ id, by, reason, ...rule }) => ({
        tone: 'plain',
        text: `${id} is limited to ${ruleText(rule)}${by === undefined ? '' : ` by ${by}`}`,
        detail: reason ?? null,
      }),
    },
    'limit.removed': { about: 'limit', kind: 'limit.removed', says: 'is no longer limited' },
  },
  state: {
    limits: recordMap({
      keyOf: ({ name }) => name,
      row: limitRow,
      copy: (limit) => ({ ...limit, windows: new Map(limit.windows) }),
    }),
    droppedHandlers: recordMap({ keyOf: ({ key }) => key, row: droppedHandlerRow, copy: 'shared' }),
  },
});
