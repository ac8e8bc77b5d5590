import { Keyring, newKey } from '../../src/sealing/keys.ts';
import { storedKeyOf } from '../../src/sealing/stored.ts';
import type { SimulatedWorld } from '../../src/simulation/index.ts';

export const [OLD, NEW] = [newKey(), newKey()];

export const idOf = (key: string): string => new Keyring(key).ids[0]!;

/** The ids of the keys that each of the fleet's streams holds. */
export function keysStored(world: SimulatedWorld, fleet = 'default') {
  const { entries, snapshots, values } = world.ledger(fleet);
  const idsOf = (all: Iterable<Uint8Array>) => [...new Set([...all].map(storedKeyOf))];
  return {
    entries: idsOf(entries.map(({ data }) => data)),
    snapshots: idsOf(snapshots.names.flatMap((name) => snapshots.part({ name, chunk: 0 })?.data ?? [])),
    values: idsOf(values.contents?.messages.values() ?? []),
  };
}
