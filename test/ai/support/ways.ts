/** The ways to make a durable call, and to read what it has written. */
import { z } from 'zod';
import { durable } from '../../../src/ai/index.ts';
import { ai } from './scripted-model.ts';

const { generateText, streamText, stepCountIs, tool, ToolLoopAgent } = ai;
const loop = { stopWhen: stepCountIs(50) };
export const toolOf = (execute, more = {}) => tool({ inputSchema: z.looseObject({}), execute, ...more });

/** A streamed call reports an error as a part. */
async function whole(result) {
  for await (const part of result.fullStream) if (part.type === 'error') throw part.error;
  return { text: await result.text, steps: await result.steps };
}

export const ways = {
  generateText: (context, call, options?) =>
    durable(context, generateText, options)({ prompt: 'go', ...loop, ...call }),
  streamText: (context, call, options?) =>
    whole(durable(context, streamText, options)({ prompt: 'go', onError() {}, ...loop, ...call })),
  'agent.generate': (context, call, options?) =>
    durable(context, new ToolLoopAgent({ ...loop, ...call }), options).generate({ prompt: 'go' }),
  'agent.stream': async (context, call, options?) =>
    whole(
      await durable(context, new ToolLoopAgent({ ...loop, onError() {}, ...call }), options).stream({
        prompt: 'go',
      }),
    ),
};

/** What a page shows in the end. */
export async function valuesOf(task, follow = true) {
  let shown = [];
  for await (const piece of task.output({ follow })) {
    if (piece.kind === 'value') shown.push(piece);
    if (piece.kind === 'restart')
      shown = shown.filter((old) =>
        old.attempt === piece.attempt ? old.number <= piece.kept : old.attempt < piece.attempt,
      );
  }
  return shown.map(({ value }) => value);
}

/** The parts of the message that the SDK builds from these chunks. */
export async function messageOf(chunks: Iterable<object> | AsyncIterable<object>) {
  let last;
  for await (last of ai.readUIMessageStream({ stream: ReadableStream.from(chunks) }));
  return JSON.parse(JSON.stringify(last.parts)).filter(({ type }) => type !== 'step-start');
}

export const question = (text: string) => ({ type: 'question', id: text, parts: [{ type: 'text', text }] });
