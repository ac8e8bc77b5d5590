/** The calls that summarise many tasks: the steps and versions of a type, and what uses the storage. */
import { checkObject } from '../../wire/validation/unknown-name.ts';
import type { StorageView } from '../../wire/views/storage.ts';
import type { TypeSummary } from '../../wire/views/type-summary.ts';
import type { FleetSession } from './session.ts';
import { readSlowly } from './slow-reads.ts';

export interface TypeSummaryOptions {
  /** Restricts the statistics of steps and calls to this version of the type. */
  readonly onVersion?: number | undefined;
}

export async function summariseType(
  session: FleetSession,
  type: string,
  options: TypeSummaryOptions,
): Promise<TypeSummary> {
  checkObject(options, 'options');
  return await readSlowly(session, 'type', { ...options, type, summary: true });
}

export function summariseStorage(session: FleetSession): Promise<StorageView> {
  return readSlowly(session, 'storage', { storage: true });
}
