/**
 * The fields of a schedule beside its name and task, with one row for each. The SDK's types, the NATS and HTTP schemas, the flags of
 * `conclave schedule`, the ledger, snapshots, the digest, public events and views follow from the rows.
 *
 * The order of the rows is the stored order, so put a new row last. A new field is stored only if it is set, so that the other schedules
 * keep their form and digest.
 */
import { fullDuration } from '../../lib/duration.ts';
import { picked } from '../base/field-tables.ts';
import type { NamedFormat } from '../base/format-table.ts';
import { flagOf } from '../tasks/option-fields.ts';
import type { SingleKind, ValueKindOf } from '../tasks/option-kinds.ts';

export interface ScheduleFieldValues {
  /** Minute, hour, day of month, month and day of week, optionally after the second; or a shorthand such as `@daily`. Follows the NATS server's clock. */
  readonly cron?: string | undefined;
  /** IANA time zone of `cron`. Default `UTC`. */
  readonly timezone?: string | undefined;
  /** Interval between ticks, at least 1,000. The first tick comes one interval after the schedule is set. */
  readonly everyMs?: number | undefined;
  /** Submits a task even while the schedule's previous task is open. Default false: such ticks are skipped and counted. */
  readonly overlap?: boolean | undefined;
  /** A tick whose task cannot start within this time does not run. At least 1,000. Default: the latest missed tick runs, however late. */
  readonly lateMs?: number | undefined;
}

type FieldName = keyof ScheduleFieldValues;
/** The fields that are stored as they are. The leader makes one `Timing` of the others. */
type OptionName = Exclude<FieldName, 'cron' | 'timezone' | 'everyMs'>;

/** The options as they are stored and shown. Every schedule has `overlap` and `lateMs`, and the others only if they are set. */
export type ScheduleOptions = { readonly overlap: boolean; readonly lateMs: number | null } & {
  readonly [Name in Exclude<OptionName, 'overlap' | 'lateMs'>]?: NonNullable<ScheduleFieldValues[Name]>;
};

interface OptionRow<Value> {
  /** The label and text of the option in the command's output and in the console. The value is null if it is not set. */
  readonly fact: (value: Value | null) => readonly [label: string, text: string];
  /** The format that a schedule with this option needs. Null if the previous release has the option. */
  readonly format: NamedFormat | null;
}

type Row<Value> = { readonly value: ValueKindOf<Value> & SingleKind; readonly help: string };

const interval = { kind: 'duration', min: 1_000 } as const;

const table: {
  readonly [Name in FieldName]: Row<NonNullable<ScheduleFieldValues[Name]>> &
    (Name extends OptionName ? OptionRow<NonNullable<ScheduleFieldValues[Name]>> : unknown);
} = {
  cron: {
    value: { kind: 'text', min: 1, max: 255 },
    help: 'minute, hour, day of month, month and day of week, optionally after the second; or a shorthand such as @daily',
  },
  timezone: { value: { kind: 'text', min: 1, max: 64 }, help: 'IANA time zone of cron (default: UTC)' },
  everyMs: { value: interval, help: 'interval between ticks, instead of cron' },
  overlap: {
    value: { kind: 'flag' },
    help: 'also tick while one of its tasks is open (default: no)',
    fact: (isAllowed) => ['Overlap', isAllowed === true ? 'allowed' : 'skips the tick'],
    format: null,
  },
  lateMs: {
    value: interval,
    help: 'a tick whose task cannot start within this time does not run (default: no limit)',
    fact: (ms) => ['May be late', ms === null ? 'no limit' : fullDuration(ms)],
    format: null,
  },
};

type Field = { name: FieldName; value: SingleKind; help: string; flag: string };

export const scheduleFields: readonly Field[] = Object.entries(table).map(([name, row]) => ({
  ...row,
  name: name as FieldName,
  flag: flagOf(name),
}));
export const scheduleOptions = scheduleFields.filter(
  (field): field is Field & OptionRow<unknown> & { name: OptionName } => 'fact' in field,
);
export const scheduleOptionNames = scheduleOptions.map(({ name }) => name);

/** The options of a request, a definition or a schedule. */
export function optionsOf(source: ScheduleFieldValues | ScheduleOptions): ScheduleOptions {
  return { overlap: false, lateMs: null, ...picked(source, scheduleOptionNames) } as ScheduleOptions;
}

/** `rename` converts field names, for a view that came over HTTP. */
export function scheduleFacts(view: object, rename = (name: string) => name): (readonly [string, string])[] {
  return scheduleOptions.map(({ name, fact }) => fact(Reflect.get(view, rename(name)) ?? null));
}
