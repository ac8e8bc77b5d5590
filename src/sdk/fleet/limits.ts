/** The call that sets or removes a limit. */
import type { LimitSpec } from '../../domain/limits/decide-limits.ts';
import { invalidField } from '../../domain/base/errors.ts';
import { isRecord } from '../../domain/base/fields.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import type { OrderOptions } from '../options/calls.ts';
import type { FleetSession } from './session.ts';

export async function setLimit(
  { caller, random }: FleetSession,
  name: string,
  limit: LimitSpec | null,
  options: OrderOptions,
): Promise<void> {
  checkNames(options, { reason: true });
  if (limit === null) {
    await caller.call('removeLimit', { remove: true, name, key: random.id(), ...options });
    return;
  }
  checkLimit(limit);
  await caller.call('limit', { ...limit, name, key: random.id(), ...options });
}

function checkLimit(limit: unknown): void {
  if (!isRecord(limit))
    throw invalidField('limit', 'must be an object such as { running: 2 }, or null to remove the limit');
  checkNames<LimitSpec>(limit, { running: true, starts: true, perMs: true });
}
