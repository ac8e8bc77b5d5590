/** In format 10, the names of a workflow's waits can be read back from its note, whatever text they have. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NOTE_LENGTH_MAX } from '../../../src/domain/base/workflow-bounds.ts';
import { isCutNote, namesInNote, noteInPlaceOf } from '../../../src/migrations/wait-notes.ts';

const pieces =
  'x|"|,|;| |\n|$&| and |; and 2 more|; waits| at y|; sleeps at z|; is cancelled|; then continues| for| a message| for 2 children| of type t| again';
const text = fc.string({ unit: fc.constantFrom(...pieces.split('|')), minLength: 1, maxLength: 5 });
const writer = fc.constantFrom(
  ...['sleep', 'retry', 'vote', 'answer', 'capacityForVote', 'message'].map((kind) => (name) => ({
    kind,
    name,
  })),
  (name) => ({ kind: 'message', name, types: [name, name] }),
  (name) => ({ kind: 'children', name, types: ['a'] }),
  (name) => ({ kind: 'children', name, types: ['a', 'b'], count: 2 }),
);
const wait = fc.oneof(
  { weight: 8, arbitrary: fc.tuple(text, writer).map(([name, write]) => write(name)) },
  fc.constantFrom({ kind: 'cancelled' }, { kind: 'replay' }),
);

test('a note gives the names of its first five waits, and one that was cut gives no wrong name', async () => {
  await fc.assert(
    fc.property(fc.array(wait, { minLength: 1, maxLength: 7 }), (waits) => {
      const [note, names] = [noteInPlaceOf({ waits }), waits.slice(0, 5).flatMap(({ name = [] }) => name)];
      const found = namesInNote(note);
      expect(isCutNote(note)).toBe(waits.length > 5 || note.length >= NOTE_LENGTH_MAX - 1);
      expect(found).toEqual(note.length < NOTE_LENGTH_MAX - 1 ? names : names.slice(0, found.length));
    }),
    { numRuns: 3_000 },
  );
});

test('the notes of release 0.4.0 are read, and an ordinary name is written as it was then', () => {
  const note = 'waits at "a", b and c for a message of type x or y';
  expect(noteInPlaceOf({ waits: [{ kind: 'message', name: '"a", b and c', types: ['x', 'y'] }] })).toBe(note);
  expect(namesInNote(`${note}; sleeps at time for a message; and 3 more`)).toEqual([
    '"a", b and c',
    'time for a message',
  ]);
});
