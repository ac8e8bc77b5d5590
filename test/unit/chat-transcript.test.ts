/** A page's view of a conversation, from pieces of output. */
import { expect, test } from 'vitest';
import { chunksIn, Transcript, wellFormed } from '../../src/browser/transcript.ts';

const question = (id: string) => ({ type: 'data-question', data: { id } });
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
  expect(restart(5)).toBeNull();
  expect(restart(3)).toBe('rewritten');
  expect(transcript.turns.map(({ isDone }) => isDone)).toEqual([true, false]);
  expect(chunksIn(transcript.turns[1])).toEqual([question('b'), delta('two words')]);
  expect(restart(0)).toBe('rewritten');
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
