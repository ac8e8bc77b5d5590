/** Explains what a suspended task waits for. */
import { counted } from '../../lib/counted.ts';
import { namesAndRest } from '../../lib/name-list.ts';
import type { FleetState, Task } from '../base/state.ts';
import type { DurableData } from './workflow-state.ts';
import { nameRecordOf } from './names.ts';

/** `dueIn` is the time left until `task.dueAt`, as text. */
export function suspensionText(state: FleetState, { spec, durable }: Task, dueIn: string | null): string {
  const record = nameRecordOf(state, spec);
  if (record?.next === spec.id) return `waits for the end of task ${record.latest}, which has its name`;
  if ((durable?.wake ?? null) === null || durable === undefined)
    return `is delayed; it is due in ${dueIn ?? '0 ms'}`;
  const reasons = [
    childrenText(durable),
    messagesText(durable),
    dueIn === null ? null : `in ${dueIn}`,
  ].filter((each) => each !== null);
  const note = durable.note === null ? '' : ` (${durable.note})`;
  const wakes =
    reasons.length === 0
      ? 'nothing will wake it, so it can only be cancelled'
      : `it wakes ${reasons.join(', or ')}`;
  const unread = durable.sent === 0 ? '' : `; it has ${counted(durable.sent, 'unread message')}`;
  return `is suspended${note}: ${wakes}${unread}`;
}

function childrenText({ wake, open, children }: DurableData): string | null {
  if (open === 0 || wake?.children === 'none') return null;
  if (open > 1)
    return wake?.children === 'all'
      ? `when all ${open} of its open children have ended`
      : `when one of its ${open} open children ends`;
  const only = [...children.values()].find(({ status }) => status === 'open');
  return only?.kind === 'vote'
    ? `when proposal ${only.id} is decided`
    : `when its child ${only?.id ?? ''} ends`;
}

function messagesText({ wake }: DurableData): string | null {
  const types = wake?.messages ?? 'any';
  if (types === 'any') return 'on any message';
  return types.length === 0 ? null : `on a message of type ${namesAndRest(types)}`;
}
