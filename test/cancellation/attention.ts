/** What needs attention in a simulated fleet. */
import { charts } from '../../actors/table.ts';
import { applyEntry } from '../../src/domain/fleet/apply.ts';
import { emptyState } from '../../src/domain/fleet/empty-state.ts';
import { decodeEntry } from '../../src/wire/encoding/entry.ts';
import { throughPages } from '../simulation/support/value-fleet.ts';
import { QueriesStage } from '../unit/support/queries-fixture.ts';

/** What a reader that starts from a snapshot shows under "Needs attention". */
export function attention({ sim }) {
  const state = emptyState();
  for (const { data, sequence } of sim.world.ledger('default').entries)
    applyEntry(state, decodeEntry(data), sequence, charts);
  const restored = throughPages(state);
  return new QueriesStage()
    .freshQueries(() => restored)
    .overview()
    .attention.map(({ code }) => code);
}
