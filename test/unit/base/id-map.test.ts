/** The tables and the runs of ids, held to the built-in `Map` and to plain lists. */
import * as fc from 'fast-check';
import { expect, it } from 'vitest';
import { IdMap, IdSet } from '../../../src/domain/base/id-map.ts';
import { idsIn, runsOf, type IdRuns } from '../../../src/domain/base/id-runs.ts';
import { timeOrderedId } from '../../../src/domain/base/ids.ts';
import { contentTypes, decode, encode } from '../../../src/wire/encoding/codec.ts';
import { decodeEntry, encodeEntry } from '../../../src/wire/encoding/entry.ts';
import { Harness } from '../support/harness.ts';

const idOf = (ordinal: number, at = 0): string => timeOrderedId({ kind: 'task', at, genesis: 'g', ordinal });
/** Neighbours, ids that share their last characters, ids around a carry into the stem, and what is no id. */
const anyId = fc.oneof(
  fc.nat(40).map((ordinal) => idOf(ordinal)),
  fc.tuple(fc.nat(4), fc.nat(2)).map(([ordinal, at]) => idOf(ordinal, at)),
  fc.nat(6).map((ordinal) => idOf(32 ** 5 - 3 + ordinal)),
  fc.constantFrom('', 'x', 'é'.repeat(26), `${idOf(0).slice(0, -3)}u01`),
);

it('an id map behaves like a Map, including order', async () => {
  await fc.assert(
    fc.property(
      fc.array(fc.tuple(anyId, fc.option(fc.nat(), { freq: 2 })), { maxLength: 300, size: 'max' }),
      (steps) => {
        const [map, set, reference] = [
          new IdMap<string, number>(),
          new IdSet<string>(),
          new Map<string, number>(),
        ];
        for (const [id, value] of steps) {
          const had = reference.has(id);
          expect([map.get(id), map.has(id), set.has(id)]).toEqual([reference.get(id), had, had]);
          if (value === null)
            expect([map, set, reference].map((each) => each.delete(id))).toEqual([had, had, had]);
          else {
            for (const each of [map, reference]) each.set(id, value);
            set.add(id);
          }
        }
        expect([[...map], [...set], map.size, set.size]).toEqual([
          [...reference],
          [...reference.keys()],
          reference.size,
          reference.size,
        ]);
      },
    ),
  );
});

it('every list of strings survives run encoding', async () => {
  await fc.assert(
    fc.property(fc.array(anyId, { maxLength: 80, size: 'max' }), (ids) => {
      for (const list of [ids, ids.toSorted()]) expect(idsIn(runsOf(list))).toEqual(list);
    }),
    { numRuns: 500 },
  );
});

it.each([
  [[1, 1]],
  [['x', 1, 1]],
  [[idOf(0), 1]],
  [[idOf(0), 0, 5]],
  [[idOf(0), 1.5, 2]],
  [[idOf(0), null, 2]],
  [[idOf(0), 32 ** 5, 1]],
])('%j are not valid runs', (runs) => {
  expect(() => idsIn(runs as IdRuns)).toThrow('a run');
});

it('a short message cannot expand to more ids than a request may hold', () => {
  const read = (body: object): unknown =>
    decode(encode(body, 'msgpack'), { 'Content-Type': contentTypes.columns });
  expect(read({ idRuns: [idOf(0), 4, 2] })).toEqual({ ids: [idOf(0), idOf(4), idOf(8)] });
  expect(() => read({ idRuns: [idOf(0), 1, 10_000] })).toThrow('neither rows nor columns');
  expect(() => read({ reports: [[4, 'id', 3, [idOf(0), 1, 1e7]]] })).toThrow('neither rows nor columns');
});

it('a thousand similar tasks take the ledger space of one, from submit to drop', () => {
  const fleet = new Harness();
  fleet.join('a', { slots: 1_000 });
  fleet.wait(1);
  const ids = fleet.submitAll(Array.from({ length: 1_000 }, () => ({})));
  for (const id of ids) fleet.assign(id, 'a');
  for (const id of ids) fleet.completed(id);
  fleet.emit({ type: 'tasks.dropped', ids });
  const entry = fleet.entries.at(-1)!;
  const data = encodeEntry(entry);
  expect(decodeEntry(data)).toEqual(entry);
  expect(data.length).toBeLessThan(1_000);
  // The request is remembered for two minutes more.
  expect(fleet.state.bytes.kept).toBeLessThan(200);
});
