/** Notes the runs whose agents have saved `OVERTAKEN_RECORD`. */
import type { EventOf } from '../base/events.ts';
import type { Feature } from '../base/feature.ts';
import { formatFor } from '../base/format-table.ts';
import type { FleetState, Task } from '../base/state.ts';
import { OVERTAKEN_RECORD, recordKinds } from './step-kinds.ts';

/** Changing it needs a new ledger format. */
const OVERTAKES_MAX = 100;

export function noteOvertake(state: FleetState, { spec }: Task, { values }: EventOf<'task.saved'>): void {
  if (values?.some(isOvertakenRecord) !== true || state.format < formatFor.overtakes) return;
  const { overtakes, at } = state;
  overtakes.delete(spec.id);
  overtakes.set(spec.id, { id: spec.id, taskType: spec.type, at });
  for (const id of overtakes.keys()) if (overtakes.size > OVERTAKES_MAX) overtakes.delete(id);
}

function isOvertakenRecord({ name, kind }: { readonly name: string; readonly kind?: string }): boolean {
  return kind === recordKinds.part && name === OVERTAKEN_RECORD;
}

export const overtakesFeature: Feature<'overtakes'> = {
  apply: {},
  checkState: ({ overtakes }, check) => check(overtakes.size <= OVERTAKES_MAX, 'too many overtakes are kept'),
};
