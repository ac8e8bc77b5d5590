/** The guardrail of docs/guides/chat.md, with mock models. */
import { generateText, simulateReadableStream, streamText, type ModelMessage } from 'ai';
import { MockLanguageModelV3 } from 'ai/test';
import { defineWorkflow } from 'conclave';
import { chatSession, durable, recentTurns } from 'conclave/ai';
import { simulateFleet } from 'conclave/testing';
import { expect, test } from 'vitest';

const tokens = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 },
};
const end = { finishReason: { unified: 'stop', raw: undefined }, usage: tokens } as const;
const model = new MockLanguageModelV3({
  doStream: () =>
    Promise.resolve({
      stream: simulateReadableStream({
        chunks: [{ type: 'finish', ...end }],
        initialDelayInMs: null,
        chunkDelayInMs: null,
      }),
    }),
});
const judge = new MockLanguageModelV3({
  doGenerate: ({ prompt }) => {
    const asked = JSON.stringify(prompt);
    if (asked.includes('unreadable')) return Promise.reject(new Error('The provider refuses this text.'));
    const text = asked.includes('rude') ? 'BLOCK' : 'OK';
    return Promise.resolve({ ...end, content: [{ type: 'text', text }], warnings: [] });
  },
});
const bills: unknown[] = [];
const bill = (count: number | undefined, _key: string): number => bills.push(count);

const guardedChat = defineWorkflow<ModelMessage[]>('guarded', { replay: 'lenient' });
const guarded = guardedChat.handle(async ({ payload }, context) => {
  const chat = chatSession(context, { history: payload });
  const classify = durable(context, generateText, { name: 'guardrail' });
  const stream = durable(context, streamText, { chat });
  for (let turn = 0; turn < 10; turn += 1) {
    const question = await chat.question();
    await chat.answer(async () => {
      const verdict = await classify({
        model: judge,
        instructions: 'Say OK or BLOCK.',
        messages: [question],
      });
      if (verdict.text === 'BLOCK') return 'I cannot help with that.';
      return stream({
        model,
        messages: [...recentTurns(chat.messages.slice(0, -1), 100_000), question],
        onStepEnd: async ({ stepNumber, usage }) => {
          await context.step(`bill-${turn}-${stepNumber}`, ({ key }) => bill(usage.totalTokens, key));
        },
      });
    });
  }
  return context.continueAsNew(recentTurns(chat.history, 100_000));
});

test('a chat goes on after a failed guardrail, and bills only its answers', async () => {
  const { joinFleet, connectFleet, pass } = simulateFleet({ seed: 1 });
  await joinFleet({ id: 'ada', tasks: [guarded] });
  const fleet = await connectFleet();
  const { id } = await fleet.submit({ type: 'guarded', payload: [] });
  for (const text of ['hello', 'unreadable', 'rude', 'goodbye']) {
    await fleet.send(id, { type: 'question', id: text, parts: [{ type: 'text', text }] });
    await pass(60_000);
  }
  expect(bills).toEqual([2, 2]);
});

test('every prompt is bounded, and has the files of its question', async () => {
  const { joinFleet, connectFleet, pass } = simulateFleet({ seed: 1 });
  await joinFleet({ id: 'ada', tasks: [guarded] });
  const fleet = await connectFleet();
  const { id } = await fleet.submit({ type: 'guarded', payload: [] });
  const file = { type: 'file', mediaType: 'image/png', url: 'data:image/png;base64,AAAA' };
  for (const letter of 'abcd') {
    await fleet.send(id, {
      type: 'question',
      id: letter,
      parts: [{ type: 'text', text: letter.repeat(40_000) }, file],
    });
    await pass(5_000);
  }
  const withNote = { content: [{ type: 'text' }, { type: 'text' }] };
  expect(model.doStreamCalls.at(-1)?.prompt).toMatchObject([
    withNote,
    withNote,
    { content: [{ type: 'text' }, { type: 'file' }] },
  ]);
});
