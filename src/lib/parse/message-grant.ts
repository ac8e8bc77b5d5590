/** A grant to send: `account` allows any message to tasks of that type, and `account#deposit` one type of message, or one method. */
import { isTypeName } from './name.ts';

export const MESSAGE_GRANT_FORM =
  'a task type, alone or with a message type or method, as in account#deposit';

export function isMessageGrant(grant: unknown): boolean {
  if (typeof grant !== 'string') return false;
  const [type, pattern] = partsOf(grant);
  return isTypeName(type) && pattern !== '';
}

/** A message without a type needs a grant for the whole task type. */
export function isGranted(grants: readonly string[], taskType: unknown, messageType: unknown): boolean {
  return grants
    .map(partsOf)
    .some(
      ([type, pattern]) => type === taskType && (pattern === undefined || matchesType(pattern, messageType)),
    );
}

/** A pattern that ends in `*` matches by prefix. */
export function matchesType(pattern: string, type: unknown): boolean {
  if (typeof type !== 'string') return false;
  // XState's routes skip a machine's transitions, so no wildcard covers them.
  if (pattern.endsWith('*')) return type.startsWith(pattern.slice(0, -1)) && !type.startsWith('xstate.');
  return type === pattern;
}

function partsOf(grant: string): readonly [taskType: string, pattern?: string] {
  const at = grant.indexOf('#');
  return at < 0 ? [grant] : [grant.slice(0, at), grant.slice(at + 1)];
}
