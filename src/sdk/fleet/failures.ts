/** The calls that report failures by cause, and outcomes and durations by task type. */
import type { TaskChoice } from '../../domain/tasks/filters.ts';
import type { FailuresView } from '../../wire/views/failures.ts';
import type { TypesView } from '../../wire/views/task-types.ts';
import { checkObject } from '../../wire/validation/unknown-name.ts';
import type { FleetSession } from './session.ts';
import { readSlowly } from './slow-reads.ts';
import { sentFilter } from '../definition/typed-filter.ts';

/** Selects the failed tasks and the rejected calls to group. */
export interface FailureFilter extends TaskChoice {
  /** Maximum number of groups, up to 500. Default 50. */
  readonly limit?: number | undefined;
}

export interface TypeFilter {
  /** Only this task type. */
  readonly type?: string | undefined;
  /** How far to look back, from one minute to one hour. Default 5 minutes. */
  readonly windowMs?: number | undefined;
  /** Maximum number of types, up to 500. Default 50. */
  readonly limit?: number | undefined;
}

export async function listFailures(session: FleetSession, filter: object): Promise<FailuresView> {
  checkObject(filter, 'filter');
  return await readSlowly(session, 'failures', sentFilter<FailureFilter>(filter));
}

export async function listTypes({ caller }: FleetSession, filter: TypeFilter): Promise<TypesView> {
  checkObject(filter, 'filter');
  return await caller.call('types', filter);
}
