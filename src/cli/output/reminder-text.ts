/** The next reminders of a task, for `conclave task` and `conclave explain`. */
import { ConclaveError } from '../../domain/base/errors.ts';
import { argumentText } from '../../domain/workflows/workflow-outline.ts';
import type { TaskView, Workflow } from '../../index.ts';
import { fullDuration } from '../../lib/duration.ts';
import type { Connected } from '../fleet-connection.ts';
import { tableOf } from './output.ts';
import type { Printable } from './styled.ts';
import { remark } from './terminal.ts';

type Reminders = Workflow['reminders'];

/** Undefined if there are none. The rest of the command's answer is still of use if they cannot be read. */
export async function remindersOf(
  fleet: Connected['fleet'],
  { id, status }: Pick<TaskView, 'id' | 'status'>,
): Promise<Reminders> {
  if (status === 'completed' || status === 'cancelled') return undefined;
  try {
    const reminders = await fleet.reminders(id);
    return reminders.total === 0 ? undefined : reminders;
  } catch (error) {
    if (!(error instanceof ConclaveError)) throw error;
    remark(`its reminders could not be read: ${error.message}`);
    return undefined;
  }
}

/** One block, or none. */
export function remindersText(reminders: Reminders, now: number): Printable[] {
  if (reminders === undefined) return [];
  const { total, first } = reminders;
  const rows = first.map((each) => [
    each.name,
    each.type,
    each.dueAt > now ? `in ${fullDuration(1_000 * Math.ceil((each.dueAt - now) / 1_000))}` : 'now',
    each.everyMs === undefined ? null : fullDuration(each.everyMs),
    argumentText(each),
  ]);
  const rest = total > first.length ? [`and ${total - first.length} later ones`] : [];
  return [[tableOf(['reminder', 'message', 'due', 'every', 'value'], rows), ...rest]];
}
