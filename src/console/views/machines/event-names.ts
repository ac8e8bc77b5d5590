/** Names the entries of an instance's history as their author would: without XState's own prefixes and generated ids. */
import { actorLabel } from '../../../domain/workflows/workflow-outline.ts';
import type { InstanceEvent, Workflow } from '../../api/shapes.ts';
import { duration } from '../../parts/wording.ts';

/** `children` give the type of an actor whose id is generated. */
export function eventName(
  { kind, type }: Pick<InstanceEvent, 'kind' | 'type'>,
  children: Workflow['children'] = [],
): string {
  if (kind === 'start') return 'started';
  if (kind === 'migration') return 'migrated';
  const [, end, id = ''] = /^xstate\.(done\.actor|error\.actor|snapshot)\.(.*)$/s.exec(type) ?? [];
  if (end !== undefined) {
    const verb = end === 'snapshot' ? 'changed' : end === 'done.actor' ? 'done' : 'failed';
    const child = /^(\d+\.|x:)/.test(id) ? children.find(({ key }) => key.startsWith(`${id}#`)) : undefined;
    return `${child?.type ?? actorLabel(id, 'actor')} ${verb}`;
  }
  const delay = /^(?:after |xstate\.after\.)([^.]+)/.exec(type)?.[1];
  if (delay !== undefined)
    return `after ${/^\d+$/.test(delay) ? duration(Number(delay)).replace('.0 ', ' ') : delay}`;
  return type.replace(/^xstate\./, '');
}

/** Why an event took no arrow, or null if it took one. */
export function noMoveOf(event: InstanceEvent): 'refused' | 'ignored' | null {
  if (event.is_refused === true) return 'refused';
  return event.is_ignored ? 'ignored' : null;
}

/** Why the event with this number is not among the loaded ones, or null if it can be loaded. `latest` is the last of the moment shown. */
export function whyNoEvent(
  number: number,
  { first, latest }: Record<'first' | 'latest', number>,
): string | null {
  if (!Number.isInteger(number) || number < 1 || number > latest) return 'does not exist';
  return number < first ? 'is no longer kept' : null;
}
