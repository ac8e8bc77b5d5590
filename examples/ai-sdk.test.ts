/** The AI SDK's own loop as a workflow: the agent of docs/guides/ai-sdk.md, with a mock model. */
import { generateText, isStepCount, tool, type ModelMessage } from 'ai';
import { MockLanguageModelV3 } from 'ai/test';
import { defineWorkflow } from 'conclave';
import { durable, messagesOf } from 'conclave/ai';
import { simulateFleet } from 'conclave/testing';
import { expect, expectTypeOf, test } from 'vitest';
import { z } from 'zod';

const usage = {
  inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 1, text: 1, reasoning: 0 },
};
const model = new MockLanguageModelV3({
  doGenerate: ({ prompt }) => {
    const isAnswer = prompt.at(-1)?.role === 'tool';
    return Promise.resolve({
      content: isAnswer
        ? [{ type: 'text', text: 'Refunded.' }]
        : [{ type: 'tool-call', toolCallId: 'one', toolName: 'refund', input: '{"order":"17"}' }],
      finishReason: { unified: isAnswer ? 'stop' : 'tool-calls', raw: undefined },
      usage,
      warnings: [],
    });
  },
});
const refunded: string[] = [];
const shop = {
  refund: (order: string, _key: string | null) => ({ count: refunded.push(order), at: new Date() }),
};
const DAY = 86_400_000;

const tools = {
  refund: tool({
    description: 'Refunds an order',
    inputSchema: z.object({ order: z.string() }),
    execute: ({ order }) => shop.refund(order, `refund-${order}`),
  }),
};
const chat = defineWorkflow('chat', { messages: z.object({ type: z.literal('say'), text: z.string() }) });
const support = chat.handle(async (_, context) => {
  const generate = durable(context, generateText);
  const messages: ModelMessage[] = [];
  for (let turn = 1; ; turn += 1) {
    const said = await context.receive(`question-${turn}`, { type: 'say', timeoutMs: DAY });
    if (said === null) return messages.length;
    messages.push({ role: 'user', content: said.text });
    const toolApproval = { refund: 'user-approval' } as const;
    const result = await generate({ model, tools, toolApproval, messages, stopWhen: isStepCount(30) });
    messages.push(...messagesOf(result));
    context.write(result.text);
  }
});

test('a support agent refunds an order once a person approves', async () => {
  const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
  await joinFleet({ id: 'ada', tasks: [support] });
  const fleet = await connectFleet();
  const task = await fleet.submit(chat, null);
  await task.send({ type: 'say', text: 'Please refund order 17.' });
  const answers: unknown[] = [];
  for await (const piece of task.output()) {
    if (piece.kind !== 'value') continue;
    const request = z.object({ type: z.string() }).safeParse(piece.value).data;
    if (request === undefined) answers.push(piece.value);
    else await fleet.send(task.id, { type: request.type, approved: true });
  }
  expect(answers).toEqual(['Refunded.']);
  expect(refunded).toEqual(['17']);
});

test('the types of tools and results are those of the AI SDK', () => {
  chat.handle(async (_, context) => {
    const { staticToolResults } = await durable(
      context,
      generateText,
    )({ model, tools, prompt: 'Refund 17.' });
    expectTypeOf(staticToolResults[0]?.output.at).toEqualTypeOf<Date | undefined>();
  });
  expectTypeOf(durable<typeof generateText>).returns.toEqualTypeOf<typeof generateText>();
});
