/** What a conversation hands to its successor. */
import { expect, test } from 'vitest';
import { recentTurns } from '../../src/ai/index.ts';
import { text } from './support/scripted-model.ts';

test('recentTurns keeps whole turns, and the names of files', () => {
  const file = { type: 'file', mediaType: 'image/png', filename: 'a.png', data: 'A'.repeat(1_000) };
  const messages = [
    { role: 'user', content: 'x'.repeat(1_000) },
    { role: 'assistant', content: 'First' },
    { role: 'user', content: [file] },
    { role: 'assistant', content: 'Second' },
  ];
  expect(recentTurns(messages, 500)).toEqual([
    { role: 'user', content: [text('[a.png was attached here.]')] },
    messages[3],
  ]);
  expect(recentTurns(messages, 50)).toEqual([]);
  expect(() => recentTurns(messages, undefined)).toThrow('length');
});

test('recentTurns shortens a last turn that is too long, and keeps the turns before it', () => {
  const call = { toolCallId: 'c', toolName: 'read' };
  const round = (value) => [
    { role: 'assistant', content: [{ type: 'tool-call', ...call, input: {} }] },
    { role: 'tool', content: [{ type: 'tool-result', ...call, output: { type: 'json', value } }] },
  ];
  const before = [
    { role: 'user', content: 'I am Ada' },
    { role: 'assistant', content: 'Hello' },
    { role: 'user', content: 'Read it' },
  ];
  const last = { role: 'assistant', content: 'It is long' };
  const kept = recentTurns([...before, ...round({ page: '😀'.repeat(9_000) }), last], 2_000);
  expect(kept).toMatchObject([...before, {}, { content: [{ output: { type: 'text' } }] }, last]);
  expect(JSON.stringify(kept).length).toBeLessThan(2_000);
  const manyRounds = Array.from({ length: 50 }, () => round(1)).flat();
  expect(recentTurns([...before, ...manyRounds, last], 2_000)).toEqual([...before, last]);
});
