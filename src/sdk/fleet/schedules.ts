/** Calls that set, list and run schedules. */
import { ConclaveError, invalidField, renamed } from '../../domain/base/errors.ts';
import { isRecord, given } from '../../domain/base/fields.ts';
import { scheduleFields, type ScheduleFieldValues } from '../../domain/schedules/schedule-fields.ts';
import { removedSince, type ScheduleView } from '../../wire/messages/schedules.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import type { RequestBody } from '../../wire/operations.ts';
import { PAGE_ITEMS_MAX } from '../../wire/views/views.ts';
import type { OrderOptions, RunScheduleOptions } from '../options/calls.ts';
import { taskWith } from '../requests/request-defaults.ts';
import type { TaskHandle, TaskInput } from '../tasks/task.ts';
import type { FleetSession } from './session.ts';
import { taskHandle } from './tasks.ts';
import { addressOf, type ValueReader } from '../requests/large-values.ts';
import { fromJsonText } from '../../wire/encoding/json-text.ts';
import { marksAfter } from '../../wire/encoding/marked-text.ts';
import { checkedCopies, hasSchema, isTaskType, typeOf, untyped } from '../definition/typed-tasks.ts';

/** When a schedule ticks, and what it submits. Give either `cron` or `everyMs`. */
export interface ScheduleSpec extends ScheduleFieldValues {
  /** The task to submit at each tick, such as `backup.task({ full: true })`. It takes every option except `idempotencyKey`, `runAt`, `name`, `once`, `replaces` and `maxDelayMs`. */
  readonly task: TaskInput;
}

export interface ScheduleFilter {
  /** Only the schedule with this name. Its view then includes its `task`. */
  readonly name?: string | undefined;
  /** Number of coming ticks to list, up to 100. Default 5. */
  readonly ticks?: number | undefined;
}

export async function setSchedule(
  session: FleetSession,
  name: string,
  spec: ScheduleSpec | null,
  options: OrderOptions,
): Promise<ScheduleView | null> {
  const { caller, random } = session;
  checkNames(options, { reason: true });
  const request = { name, key: random.id(), ...options };
  if (spec === null) return (await caller.call('unschedule', { ...request, remove: true })).schedule;
  checkSpec(spec);
  // The active trace is not added: it would become the parent of every tick.
  let task = taskWith(session.defaults, untyped(spec.task), 'task.');
  session.carrier.warnOfSchedule(name, task);
  if (hasSchema(spec.task)) {
    const copies = checkedCopies([task], [typeOf(spec.task)]).catch((error: unknown) => {
      throw renamed(error, (field) => field.replace(/^tasks\.0/, 'task'));
    });
    [task = task] = await session.wait(copies);
  }
  const { schedule } = await caller.call('schedule', { ...spec, ...request, task });
  // An automatic retry can arrive after another client has removed the schedule.
  if (schedule === null) throw new ConclaveError('CONFLICT', removedSince(name));
  return schedule;
}

function checkSpec(spec: ScheduleSpec): void {
  if (!isRecord(spec))
    throw invalidField(
      'spec',
      "must be an object such as { cron: '30 2 * * *', task }, or null to remove the schedule",
    );
  checkNames(spec, { task: true, ...Object.fromEntries(scheduleFields.map(({ name }) => [name, true])) });
  if (!isRecord(spec.task) || isTaskType(spec.task))
    throw invalidField('task', "must be a task, such as backup.task(payload) or { type: 'backup', payload }");
}

export async function listSchedules(
  { caller }: FleetSession,
  filter: ScheduleFilter,
): Promise<readonly ScheduleView[]> {
  checkNames<ScheduleFilter>(filter, { name: true, ticks: true });
  const found: ScheduleView[] = [];
  let cursor: string | undefined;
  do {
    const page: RequestBody<'schedules'> = { ...filter, limit: PAGE_ITEMS_MAX, cursor };
    const { schedules, next } = await caller.call('schedules', page);
    for (const each of schedules) found.push(await withLargePayload(caller, each));
    cursor = next ?? undefined;
  } while (cursor !== undefined);
  return found;
}

async function withLargePayload(reader: ValueReader, view: ScheduleView): Promise<ScheduleView> {
  const { payloadPreview, task, ...others } = view;
  const address = addressOf(view.name, 'schedule', payloadPreview);
  if (address === null || task === undefined) return view;
  const text = (await reader.readValue(address)).toString();
  return {
    ...others,
    ...given({ payloadMarks: marksAfter(text) }),
    task: { ...task, payload: fromJsonText(text) },
  };
}

export async function runSchedule(
  session: FleetSession,
  name: string,
  options: RunScheduleOptions,
): Promise<TaskHandle> {
  checkNames(options, { reason: true, force: true });
  const { id } = await session.caller.call('runSchedule', { name, key: session.random.id(), ...options });
  return taskHandle(session, id, null);
}
