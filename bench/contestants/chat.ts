/** The chat of docs/guides/chat.md, with a model that answers at once. */
import { simulateReadableStream, streamText, type LanguageModel, type ModelMessage } from 'ai';
import type { TaskContext } from 'conclave';
import { chatSession, durable, recentTurns } from 'conclave/ai';
import { randomText } from './durable.ts';

export interface ChatPayload {
  readonly history: ModelMessage[];
  readonly turnsInTask: number;
}

const DELTAS = 100;
const DELTA_BYTES = 10;

const model: LanguageModel = {
  specificationVersion: 'v3',
  provider: 'bench',
  modelId: 'bench',
  supportedUrls: {},
  doGenerate: () => Promise.reject(new Error('this model only streams')),
  doStream: () => {
    const usage = {
      inputTokens: { total: 1, noCache: 1, cacheRead: 0, cacheWrite: 0 },
      outputTokens: { total: DELTAS, text: DELTAS, reasoning: 0 },
    };
    const chunks = [
      { type: 'text-start', id: 't' } as const,
      ...Array.from(
        { length: DELTAS },
        () => ({ type: 'text-delta', id: 't', delta: randomText(DELTA_BYTES) }) as const,
      ),
      { type: 'text-end', id: 't' } as const,
      { type: 'finish', finishReason: { unified: 'stop', raw: undefined }, usage } as const,
    ];
    return Promise.resolve({
      stream: simulateReadableStream({ chunks, initialDelayInMs: null, chunkDelayInMs: null }),
    });
  },
};

export async function talk({ history, turnsInTask }: ChatPayload, context: TaskContext): Promise<unknown> {
  const chat = chatSession(context, { history });
  const stream = durable(context, streamText, { chat });
  for (let turn = 0; turn < turnsInTask; turn += 1) {
    await chat.question();
    await chat.answer(stream({ model, messages: chat.messages }));
  }
  return context.continueAsNew({ history: recentTurns(chat.history, 100_000), turnsInTask });
}
