/** The agent of a support chat, for any OpenAI-compatible endpoint. docs/guides/chat.md says how to run it with `server.ts`. */
import { createOpenAICompatible } from '@ai-sdk/openai-compatible';
import { isStepCount, streamText, tool, type ModelMessage } from 'ai';
import { defineWorkflow, joinFleet } from 'conclave';
import { chatSession, durable, recentTurns } from 'conclave/ai';
import { z } from 'zod';

const {
  MODEL_URL = 'http://127.0.0.1:11434/v1',
  MODEL_NAME = 'llama3.2',
  MODEL_KEY = '',
  NATS_URL,
} = process.env;
const model = createOpenAICompatible({ name: 'model', baseURL: MODEL_URL, apiKey: MODEL_KEY })(MODEL_NAME);
const instructions = 'You are the support agent of a shop. Be brief.';

const tools = {
  findOrder: tool({
    description: 'Looks up an order',
    inputSchema: z.object({ order: z.number() }),
    execute: ({ order }) => {
      console.log(`looking up order ${order}`);
      return { order, status: order % 2 === 0 ? 'delivered' : 'lost' };
    },
  }),
  refund: tool({
    description: 'Refunds an order',
    inputSchema: z.object({ order: z.number() }),
    execute: ({ order }) => {
      // A regenerated answer calls the tool again, so the key comes from the order.
      console.log(`refunding order ${order} with the idempotency key refund-${order}`);
      return { refunded: order };
    },
  }),
  // It has no `execute`, so the page runs it.
  localTime: tool({
    description: "Gives the customer's date and time",
    inputSchema: z.object({}),
    outputSchema: z.string(),
  }),
};

const conversation = defineWorkflow<ModelMessage[]>('chat', {
  replay: 'lenient',
  steps: { timeoutMs: 30_000 },
});
const support = conversation.handle(async ({ payload }, context) => {
  const chat = chatSession(context, { history: payload, errorText: () => 'Sorry, that did not work.' });
  const stream = durable(context, streamText, { chat });
  for (let turn = 0; turn < 10; turn += 1) {
    const question = await chat.question();
    const messages = [...recentTurns(chat.messages.slice(0, -1), 100_000), question];
    const toolApproval = { refund: 'user-approval' } as const;
    await chat.answer(
      stream({ model, instructions, tools, toolApproval, messages, stopWhen: isStepCount(50) }),
    );
  }
  return context.continueAsNew(recentTurns(chat.history, 100_000));
});

await joinFleet({ servers: NATS_URL, id: `chat-${process.pid}`, slots: 50, tasks: [support] });
