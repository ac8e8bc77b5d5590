/** Applies `format.raised`, and converts the state that earlier formats have left. */
import { assert } from '../../lib/assert.ts';
import { convertState } from '../../migrations/conversions.ts';
import type { EventOf } from '../base/events.ts';
import { FORMAT_LATEST } from '../base/format-table.ts';
import type { FleetState } from '../base/state.ts';
import { NewerFormat } from '../formats/format.ts';

export function applyFormatRaised(state: FleetState, event: EventOf<'format.raised'>): void {
  if (event.format > FORMAT_LATEST)
    throw new NewerFormat(`ledger entry ${state.sequence} (format ${event.format})`);
  assert(event.format > state.format, `format ${event.format} after ${state.format}`);
  const from = state.format;
  state.format = event.format;
  convertState(state, from);
}
