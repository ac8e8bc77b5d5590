/** A page's view of a conversation, from pieces of output. */
import { expect, test } from 'vitest';
import { chunksIn, piecesIn, Transcript, unreplaced, wellFormed } from '../../../src/browser/transcript.ts';

const question = (id: string) => ({ type: 'data-question', data: { id, parts: [] } });
const delta = (delta: string) => ({ type: 'text-delta', id: 't', delta });

function transcriptOf(tasks: Record<string, unknown[]>) {
  const transcript = new Transcript();
  for (const [task, values] of Object.entries(tasks))
    for (const [i, value] of values.entries())
      transcript.take({ kind: 'value', task, attempt: 1, number: i + 1, value, cursor: '' });
  return transcript;
}

test('a restart withdraws chunks and whole turns, but only of its own task', () => {
  const transcript = transcriptOf({
    first: [question('a'), delta('one'), { type: 'finish' }],
    second: [question('b'), delta('two '), delta('words'), { type: 'finish' }, question('c')],
  });
  const restart = (kept: number) =>
    transcript.take({ kind: 'restart', task: 'second', attempt: 1, kept, cursor: '' });
  expect(restart(5)).toBe(false);
  expect(restart(3)).toBe(true);
  expect(transcript.turns.map(({ isDone }) => isDone)).toEqual([true, false]);
  expect(chunksIn(transcript.turns[1])).toEqual([question('b'), delta('two words')]);
  expect(restart(0)).toBe(true);
  expect(transcript.turns.map(chunksIn)).toEqual([[question('a'), delta('one'), { type: 'finish' }]]);
});

test('leaves out other output, and chunks whose beginning fell into a gap', () => {
  const own = { type: 'data-progress', data: 1 };
  const orphans = [
    delta('late'),
    { type: 'text-end', id: 't' },
    { type: 'tool-output-available', toolCallId: 'x' },
  ];
  const whole = [{ type: 'text-start', id: 't' }, delta('whole')];
  const { turns } = transcriptOf({
    task: [delta('early'), question('a'), 'text', null, { type: 'mine' }, own, ...orphans, ...whole],
  });
  expect(chunksIn(turns[0]).filter(wellFormed())).toEqual([own, ...whole]);
});

test('an edit hides the turns from its question on, however few of them are loaded', () => {
  const edit = (id, replaces) => ({ ...question(id), replaces });
  const { turns } = transcriptOf({
    task: [
      question('a'),
      question('b'),
      question('c'),
      edit('c2', 'c'),
      edit('b2', 'b'),
      edit('b3', 'b'),
      question('d'),
    ],
  });
  const shownFrom = (start) =>
    unreplaced(turns.slice(start)).map(({ id, question }) => `${id} as ${question.id}`);
  expect(shownFrom(0)).toEqual(['a as a', 'b3 as b', 'd as d']);
  for (const start of [1, 2, 3, 4, 5]) expect(shownFrom(start)).toEqual(['b3 as b', 'd as d']);
});

test('a restart finds its place in a turn that was loaded with joined deltas', () => {
  const { turns } = transcriptOf({
    task: [question('a'), delta('1'), delta('2'), 'other', delta('3'), delta('4')],
  });
  const loaded = new Transcript();
  for (const piece of piecesIn(turns[0])) loaded.take(piece);
  expect(loaded.turns[0].written).toHaveLength(3);
  loaded.take({ kind: 'restart', task: 'task', attempt: 1, kept: 4, cursor: '' });
  expect(chunksIn(loaded.turns[0])).toEqual([question('a'), delta('12')]);
});
