/** Applies `format.raised`, and converts the state that earlier formats have left. */
import { assert } from '../../lib/assert.ts';
import { requeueEnded } from '../base/ended-tasks.ts';
import type { EventOf } from '../base/events.ts';
import { FORMAT_LATEST, formatTable, type FormatNumber } from '../base/format-table.ts';
import type { FleetState } from '../base/state.ts';
import { NewerFormat } from '../formats/format.ts';
import { adoptKeys } from '../keys/key-lifetimes.ts';
import { countPromisesAsWaits } from '../workflows/slotless.ts';

/**
 * What converts the existing state when a fleet reaches each format. A fleet can skip formats. It then runs the conversions of all
 * that it passes, each function once, and with `state.format` already at the highest.
 */
const conversions: Readonly<Record<FormatNumber, readonly ((state: FleetState) => void)[]>> = {
  1: [],
  2: [],
  3: [requeueEnded, adoptKeys],
  4: [requeueEnded, adoptKeys],
  5: [countPromisesAsWaits],
  6: [],
  7: [],
  8: [],
  9: [],
  10: [],
};

export function applyFormatRaised(state: FleetState, event: EventOf<'format.raised'>): void {
  if (event.format > FORMAT_LATEST)
    throw new NewerFormat(`ledger entry ${state.sequence} (format ${event.format})`);
  assert(event.format > state.format, `format ${event.format} after ${state.format}`);
  const reached = formatTable.filter(({ format }) => format > state.format && format <= event.format);
  state.format = event.format;
  for (const convert of new Set(reached.flatMap(({ format }) => conversions[format]))) convert(state);
}
