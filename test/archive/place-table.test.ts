/** The directory's hash table, at a size at which it buffers insertions. */
import { expect, test } from 'vitest';
import { BUFFERED_FROM, PlaceTable, SHARDS } from '../../src/runtime/archive/place-table.ts';

test('buffered entries are found and removed like any others', () => {
  const table = new PlaceTable();
  const restOf = (place) => Math.imul(place, 0x9e37_79b1);
  for (let place = 1; place <= BUFFERED_FROM; place += 1) table.add(place % 64, restOf(place), place);
  // One of these shards has entries already, and the others have none but those in their buffers.
  const shardOf = (place) => [0, SHARDS - 2, SHARDS - 1][place % 3];
  const added = [];
  const add = (count) => {
    for (let i = 0; i < count; i += 1) {
      const place = BUFFERED_FROM + added.length + 1;
      table.add(shardOf(place), restOf(place), place);
      added.push(place);
    }
  };
  const found = () => added.flatMap((place) => table.placesOf(shardOf(place), restOf(place)));
  add(5_000);
  expect(found()).toEqual(added);
  add(100);
  const isKept = (place) => place % 2 === 0;
  Array.from(table.retain(isKept));
  expect(found()).toEqual(added.filter(isKept));
});
