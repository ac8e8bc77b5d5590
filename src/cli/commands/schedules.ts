/** `conclave schedule`, `schedules`, `unschedule` and `run-schedule`. `pause` and `resume` take `schedule:NAME`. */
import type { Command } from 'commander';
import { ConclaveError, renamed } from '../../domain/base/errors.ts';
import { EVERY_MS_MIN, singleUseOptions, timingText } from '../../domain/schedules/schedule.ts';
import { YEAR_MS, duration, fullDuration } from '../../lib/duration.ts';
import type { ScheduleView } from '../../index.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { addPeopleOptions } from '../input/people-options.ts';
import { addTaskFlags } from '../input/task-flags.ts';
import { taskOf, type TaskFlagValues } from '../input/task-input.ts';
import { jsonOption } from '../input/json-input.ts';
import { milliseconds, name, text } from '../input/values.ts';
import { ago, brief, factsOf, tableOf, type Cell } from '../output/output.ts';

interface Options extends TaskFlagValues {
  readonly cron?: string;
  readonly timezone?: string;
  readonly every?: number;
  readonly overlap?: boolean;
  readonly late?: number;
}

const span = { min: EVERY_MS_MIN, max: YEAR_MS };

export function addSchedule(program: Command): void {
  const command = program
    .command('schedule')
    .description('submit a task repeatedly; repeating the command changes nothing')
    .argument('<name>', 'name of the schedule', name('name', 'type'))
    .argument('<type>', 'task type, which selects the handler', name('type', 'type'))
    .option(
      '--cron <expression>',
      'minute, hour, day of month, month and day of week, optionally after the second; or a shorthand such as @daily',
      text('cron', { max: 255 }),
    )
    .option('--timezone <zone>', 'IANA time zone of --cron (default: UTC)', text('timezone', { max: 64 }))
    .option('--every <duration>', 'interval between ticks, instead of --cron', milliseconds('every', span))
    .option('--overlap', 'also tick while one of its tasks is open')
    .option(
      '--late <duration>',
      'do not run a tick whose task cannot start within this time',
      milliseconds('late', span),
    )
    .option('--payload <json>', 'JSON, @file, or - for standard input', jsonOption('payload'));
  addTaskFlags(command, singleUseOptions).option(
    '--approval',
    'require approval of each task by a vote of the fleet',
  );
  addPeopleOptions(command).action(onFleet(set));
}

export function addUnschedule(program: Command): void {
  program
    .command('unschedule')
    .description('remove a schedule; its tasks continue')
    .argument('<name>', 'name of the schedule', name('name', 'type'))
    .action(onFleet(remove));
}

export function addSchedules(program: Command): void {
  program
    .command('schedules')
    .description('list schedules, or show one')
    .argument('[name]', 'name of a schedule', name('name', 'type'))
    .action(onFleet(list));
}

export function addRunSchedule(program: Command): void {
  program
    .command('run-schedule')
    .description("submit a schedule's task now; no tick moves")
    .argument('<name>', 'name of the schedule', name('name', 'type'))
    .action(onFleet(run));
}

async function set(
  { fleet, print }: Connected,
  named: string,
  type: string,
  options: Options,
): Promise<void> {
  const { cron, timezone, every: everyMs, overlap, late: lateMs } = options;
  const spec = { cron, timezone, everyMs, overlap, lateMs, task: taskOf(type, options) };
  const schedule = await fleet.schedule(named, spec).catch((error: unknown) => {
    throw renamed(error, (field) => field.replace(/^(every|late)Ms$/, '$1'));
  });
  print(schedule, () => detailsOf(schedule));
}

async function remove({ fleet, print }: Connected, named: string): Promise<void> {
  // The fleet accepts an unknown name, but here it is probably a typing error.
  await find(fleet, named);
  await fleet.schedule(named, null);
  print({ name: named, state: 'removed' }, () => `schedule ${named} is removed`);
}

async function run({ fleet, print }: Connected, named: string): Promise<void> {
  const { id } = await fleet.runSchedule(named);
  print({ id }, () => id);
}

async function list({ fleet, print }: Connected, named: string | undefined): Promise<void> {
  if (named !== undefined) {
    const schedule = await find(fleet, named);
    print(schedule, () => detailsOf(schedule));
    return;
  }
  const schedules = await fleet.schedules();
  const titles = ['name', 'type', 'when', 'next', 'last task', 'ticks', 'skipped'];
  const warnings = schedules.flatMap((each) =>
    each.warning === undefined ? [] : [`warning: ${each.name}: ${each.warning}`],
  );
  print(schedules, () =>
    schedules.length === 0 ? 'no schedules' : [tableOf(titles, schedules.map(rowOf)), ...warnings],
  );
}

async function find(fleet: Connected['fleet'], named: string): Promise<ScheduleView> {
  const [schedule] = await fleet.schedules({ name: named });
  if (schedule === undefined)
    throw new ConclaveError('NOT_FOUND', `no schedule ${named}: \`conclave schedules\` lists them`);
  return schedule;
}

/** `failed 7 h ago`, `running, submitted 3 min ago` */
function lastRunText({ runs }: ScheduleView): string | null {
  const last = runs.at(-1);
  if (last === undefined) return null;
  const { status, submittedAt, endedAt } = last;
  return endedAt === null ? `${status}, submitted ${ago(submittedAt)}` : `${status} ${ago(endedAt)}`;
}

function rowOf(schedule: ScheduleView): Cell[] {
  const { type, paused, now, next, ticks, skipped } = schedule;
  const coming = next[0] === undefined ? 'never' : `in ${duration(Math.max(0, next[0] - now))}`;
  return [
    schedule.name,
    type,
    whenOf(schedule),
    paused === null ? coming : 'paused',
    lastRunText(schedule),
    ticks,
    skipped,
  ];
}

function detailsOf(schedule: ScheduleView) {
  const { type, task, overlap, lateMs, paused, next, runs, ticks, skipped, timezone } = schedule;
  const last = runs.at(-1);
  const by = paused === null || paused.by === null ? '' : ` by ${paused.by}`;
  return factsOf([
    ['schedule', schedule.name],
    ['type', type],
    ['payload', (task?.payload ?? null) === null ? null : brief(task?.payload)],
    ['when', whenOf(schedule)],
    ['warning', schedule.warning ?? null],
    ['overlap', overlap ? 'allowed' : 'ticks are skipped while one of its tasks is open'],
    ['late', lateMs === null ? null : `skipped after ${fullDuration(lateMs)}`],
    [
      'paused',
      paused === null
        ? null
        : `since ${timeText(paused.since, timezone)}${by}${paused.reason === null ? '' : `: ${paused.reason}`}`,
    ],
    ['ticks', `${ticks} run, ${skipped} skipped`],
    ['last task', last === undefined ? null : `${last.taskId} ${lastRunText(schedule) ?? ''}`],
    ['next', next.map((at) => timeText(at, timezone))],
  ]);
}

function whenOf({ cron, timezone, everyMs }: ScheduleView): string {
  return timingText(everyMs === null ? { cron: cron ?? '', timezone: timezone ?? '' } : { everyMs });
}

/** `2027-03-28 03:00:00 +02:00`, in the schedule's zone. The Swedish locale writes dates in ISO order. */
function timeText(at: number, timeZone: string | null): string {
  const text = new Date(at).toLocaleString('sv-SE', {
    timeZone: timeZone ?? 'UTC',
    timeZoneName: 'longOffset',
  });
  return text
    .replace('−', '-')
    .replace(/GMT(\+00:00)?$/, 'UTC')
    .replace('GMT', '');
}
