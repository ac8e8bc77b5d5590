/** How a new task gets what the task or message that starts it carries. */
import { carriedFieldsOf, carries, type CarriedFields } from '../base/carried.ts';
import { given } from '../base/fields.ts';
import { TRACEPARENT_PATTERN, TRACESTATE_LENGTH_MAX } from './options.ts';
import type { TaskRequest, TaskSpec } from './task-spec.ts';

const traceparentForm = new RegExp(TRACEPARENT_PATTERN);

export function carriedByTask({
  traceparent,
  options,
}: Pick<TaskSpec, 'traceparent' | 'options'>): CarriedFields | null {
  const { carried, propagated, tracestate } = options ?? {};
  return carriedFieldsOf({ carried, propagated, traceparent, tracestate });
}

/** The task's own entries override the inherited ones. A task with a trace of its own inherits no part of another. */
export function inheriting<Payload>(
  source: CarriedFields | null,
  task: TaskRequest<Payload>,
): TaskRequest<Payload> {
  if (source === null || !carries(source)) return task;
  const hasOwnTrace =
    task.traceparent === undefined
      ? task.options?.propagated !== undefined
      : task.traceparent !== source.propagated?.['traceparent'];
  const { traceparent = '', tracestate = '', ...propagated } = hasOwnTrace ? {} : (source.propagated ?? {});
  // Any string may be in a message's map, but readers of a task expect these two in their standard forms.
  const isTraced = traceparentForm.test(traceparent);
  const options = {
    ...(isTraced && tracestate !== '' && tracestate.length <= TRACESTATE_LENGTH_MAX && { tracestate }),
    ...carriedFieldsOf({ propagated }),
    ...task.options,
    ...given({ carried: source.carried && { ...source.carried, ...task.options?.carried } }),
  };
  return { ...task, ...(isTraced && { traceparent }), ...(Object.keys(options).length > 0 && { options }) };
}
