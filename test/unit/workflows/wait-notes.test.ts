/** The names of a workflow's waits can be read back from its note, whatever text they have. */
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { NOTE_LENGTH_MAX } from '../../../src/domain/base/workflow-bounds.ts';
import { noteOf, waitNotes, waitsIn } from '../../../src/domain/workflows/wait-notes.ts';

const pieces =
  'x|"|,|;| |\n|$&| and |; and 2 more|; waits| at y|; sleeps at z|; is cancelled|; then continues| for| a message| for 2 children| of type t| again';
const text = fc.string({ unit: fc.constantFrom(...pieces.split('|')), minLength: 1, maxLength: 5 });
const writer = fc.constantFrom(
  waitNotes.sleep,
  waitNotes.retry,
  waitNotes.vote,
  waitNotes.answer,
  waitNotes.capacityForVote,
  (name) => waitNotes.message(name, 'any'),
  (name) => waitNotes.message(name, [name, name]),
  (name) => waitNotes.children(name, [{ type: 'a' }]),
  (name) => waitNotes.children(name, [{ type: 'a' }, { type: 'b' }]),
);
const wait = fc.oneof(
  { weight: 8, arbitrary: fc.tuple(text, writer).map(([name, write]) => ({ name, note: write(name) })) },
  fc.constantFrom({ note: waitNotes.cancelled }, { note: waitNotes.replay }),
);

test('a note gives the names of its first five waits, and one that was cut gives no wrong name', async () => {
  await fc.assert(
    fc.property(fc.array(wait, { minLength: 1, maxLength: 7 }), (waits) => {
      const [note, names] = [noteOf(waits), waits.slice(0, 5).flatMap(({ name = [] }) => name)];
      const found = waitsIn(note);
      expect(found).toEqual(note.length < NOTE_LENGTH_MAX - 1 ? names : names.slice(0, found.length));
    }),
    { numRuns: 3_000 },
  );
});

test('the notes of release 0.4.0 are read, and an ordinary name is written as it was then', () => {
  const note = 'waits at "a", b and c for a message of type x or y';
  expect(waitNotes.message('"a", b and c', ['x', 'y'])).toBe(note);
  expect(waitsIn(`${note}; sleeps at time for a message; and 3 more`)).toEqual([
    '"a", b and c',
    'time for a message',
  ]);
});
