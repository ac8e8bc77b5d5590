/** The call that reads users' statecharts. */
import type { StatechartView } from '../../wire/views/statecharts.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import type { FleetSession } from './session.ts';

export interface StatechartFilter {
  /** Only the machine of this task type, with its `shape` and its instances by state. */
  readonly type?: string | undefined;
  /** The shape of this version, if it is stored. Default: the highest. */
  readonly version?: number | undefined;
}

export async function listStatecharts(
  { caller }: FleetSession,
  filter: StatechartFilter,
): Promise<readonly StatechartView[]> {
  checkNames<StatechartFilter>(filter, { type: true, version: true });
  const { statecharts } = await caller.call('statecharts', filter);
  return statecharts as readonly StatechartView[];
}
