/** `conclave schedule`, `schedules`, `unschedule` and `run-schedule`. `pause` and `resume` take `schedule:NAME`. */
import type { Command } from 'commander';
import { ConclaveError, renamed } from '../../domain/base/errors.ts';
import { singleUseOptions, timingText } from '../../domain/schedules/schedule.ts';
import { scheduleFacts, scheduleFields } from '../../domain/schedules/schedule-fields.ts';
import { duration } from '../../lib/duration.ts';
import type { ScheduleView } from '../../index.ts';
import { onFleet, type Connected } from '../fleet-connection.ts';
import { addPeopleOptions } from '../input/people-options.ts';
import { addFlag, addTaskFlags, flagValue } from '../input/task-flags.ts';
import { taskOf, type TaskFlagValues } from '../input/task-input.ts';
import { jsonOption } from '../input/json-input.ts';
import { name } from '../input/values.ts';
import { ago, brief, factsOf, tableOf, type Cell } from '../output/output.ts';

export function addSchedule(program: Command): void {
  const command = program
    .command('schedule')
    .description('submit a task repeatedly; repeating the command changes nothing')
    .argument('<name>', 'name of the schedule', name('name', 'type'))
    .argument('<type>', 'task type, which selects the handler', name('type', 'type'));
  for (const field of scheduleFields) addFlag(command, field);
  command.option('--payload <json>', 'JSON, @file, or - for standard input', jsonOption('payload'));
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
    .description("submit a schedule's task now, without affecting its ticks")
    .argument('<name>', 'name of the schedule', name('name', 'type'))
    .option('--force', 'submit it even if an earlier task is open and the schedule has no overlap')
    .action(onFleet(run));
}

async function set(
  { fleet, print }: Connected,
  named: string,
  type: string,
  flags: TaskFlagValues,
): Promise<void> {
  const fields = scheduleFields.map((field) => [field.name, flagValue(flags, field.flag)] as const);
  const spec = { ...Object.fromEntries(fields), task: taskOf(type, flags) };
  const schedule = await fleet.schedule(named, spec).catch((error: unknown) => {
    throw renamed(error, (field) => scheduleFields.find((each) => each.name === field)?.flag ?? field);
  });
  print(schedule, () => detailsOf(schedule));
}

async function remove({ fleet, print }: Connected, named: string): Promise<void> {
  // The fleet accepts an unknown name, but here it is probably a typing error.
  await find(fleet, named);
  await fleet.schedule(named, null);
  print({ name: named, state: 'removed' }, () => `schedule ${named} is removed`);
}

async function run(
  { fleet, print }: Connected,
  named: string,
  { force }: { readonly force?: true },
): Promise<void> {
  const { id } = await fleet.runSchedule(named, { ...(force && { force }) });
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
  const { type, task, paused, next, runs, ticks, skipped, timezone } = schedule;
  const last = runs.at(-1);
  const by = paused === null || paused.by === null ? '' : ` by ${paused.by}`;
  return factsOf([
    ['schedule', schedule.name],
    ['type', type],
    ['payload', (task?.payload ?? null) === null ? null : brief(task?.payload)],
    ['when', whenOf(schedule)],
    ['warning', schedule.warning ?? null],
    ...scheduleFacts(schedule).map(([label, text]) => [label.toLowerCase(), text] as const),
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
