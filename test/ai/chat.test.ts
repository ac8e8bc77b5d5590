/** The handler's side of a chat page, on a simulated fleet. `version-7.test.ts` runs this file with the other major version. */
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { chatSession, durable, recentTurns, stepOf } from '../../src/ai/index.ts';
import { Cancelled, defineTask, type ValuePiece } from '../../src/index.ts';
import { HOUR, MINUTE, stage } from '../simulation/support/workflow-stage.ts';
import { ai, apiError, scriptedModel, text, toolCall } from './support/scripted-model.ts';

const { generateText, streamText, stepCountIs, tool, ToolLoopAgent, readUIMessageStream } = ai;
const loop = { stopWhen: stepCountIs(50), onError() {} };
const toolOf = (execute, more = {}) => tool({ inputSchema: z.looseObject({}), execute, ...more });
const question = (id: string, ...parts: object[]) => ({ type: 'question', id, parts });

const ways = {
  streamText: (context, options, call) => durable(context, streamText, options)({ ...loop, ...call }),
  generateText: (context, options, call) => durable(context, generateText, options)({ ...loop, ...call }),
  'agent.stream': (context, options, { messages, ...call }) =>
    durable(context, new ToolLoopAgent({ ...loop, ...call }), options).stream({ messages }),
};

/** Starts a conversation that ends after an hour of silence, and returns its messages. */
async function converse(generate, call: (context) => object, options = {}) {
  const simulation = await stage({
    chat: async (_, context) => {
      const chat = chatSession(context);
      const messages: object[] = [];
      for (;;) {
        const asked = await chat.question({ timeoutMs: HOUR });
        if (asked === null) return messages;
        messages.push(asked);
        const result = generate(context, { chat, ...options }, { ...call(context), messages: [...messages] });
        messages.push(...(await chat.answer(result)));
      }
    },
  });
  const task = await simulation.fleet.submit({ type: 'chat' });
  const chunks = async () => {
    await simulation.pass(5_000);
    let kept: ValuePiece[] = [];
    for await (const piece of task.output({ follow: false })) {
      if (piece.kind === 'value') kept.push(piece);
      if (piece.kind === 'restart')
        kept = kept.filter(({ attempt, number }) => attempt < piece.attempt || number <= piece.kept);
    }
    return kept.map(({ value }) => value);
  };
  return { ...simulation, task, chunks };
}

/** The parts that the SDK builds from the chunks of one answer, after its own check of each. */
async function partsOf(chunks: object[]) {
  for (const chunk of chunks)
    expect(await ai.uiMessageChunkSchema().validate(chunk)).toMatchObject({ success: true });
  const stream = ReadableStream.from(chunks);
  let last;
  for await (const message of readUIMessageStream({ stream, terminateOnError: true })) last = message;
  return last.parts.filter(({ type }) => type !== 'step-start');
}

describe.each(Object.entries(ways))('%s', (_name, generate) => {
  test('writes each chunk once, through approvals, failed tools and replays', async () => {
    const calls = [
      toolCall('pay', { to: 'a' }, 'one'),
      toolCall('pay', { to: 'b' }, 'two'),
      toolCall('broken'),
      toolCall('slow'),
      toolCall('unknown'),
    ];
    const { model, prompts } = scriptedModel((round) =>
      round === 0 ? [text('Let me see. '), ...calls] : [text('All done.')],
    );
    const toolsIn = ({ sleep }) => ({
      pay: toolOf(() => new Date(0), { needsApproval: true }),
      broken: toolOf(() => Promise.reject(new Error('a secret'))),
      slow: toolOf((_, options) => sleep(`${stepOf(options).name}/rest`, 1_000).then(() => 'rested')),
    });
    const { task, chunks } = await converse(generate, (context) => ({ model, tools: toolsIn(context) }), {
      tools: { slow: { workflow: true } },
    });
    await task.send(question('q', text('Pay both.')));
    const [one, two] = (await chunks()).filter(({ type }) => type === 'tool-approval-request');
    await task.send({ type: two.approvalId, approved: true });
    await chunks();
    await task.send({ type: one.approvalId, approved: false });
    const all = await chunks();
    expect(all[0].data).toEqual({ id: 'q', role: 'user', parts: [text('Pay both.')] });
    expect(all.at(-1)).toEqual({ type: 'finish', finishReason: 'stop' });
    expect(await partsOf(all)).toMatchObject([
      { text: 'Let me see. ' },
      { type: 'tool-pay', input: { to: 'a' }, state: 'output-denied' },
      { type: 'tool-pay', state: 'output-available', output: '1970-01-01T00:00:00.000Z' },
      { state: 'output-error', errorText: 'An error occurred.' },
      { state: 'output-available', output: 'rested' },
      { state: 'output-error', errorText: 'The tool was not run.' },
      { text: 'All done.' },
    ]);
    expect(all.filter(({ type }) => type.startsWith('tool-output'))).toHaveLength(5);
    expect((await task.result()).map(({ role }) => role)).toEqual(['user', 'assistant', 'tool', 'assistant']);
    expect(prompts).toHaveLength(2);
  });

  test('shows the failure of a model call, keeps the rounds before it, and takes the next question', async () => {
    const { model } = scriptedModel((round, request) => {
      if (request === 2) throw apiError(400);
      return round === 0 ? [toolCall('look')] : [text('Here.')];
    });
    const { task, chunks } = await converse(generate, () => ({ model, tools: { look: toolOf(() => 1) } }));
    await task.send(question('q1', text('One')));
    expect((await chunks()).at(-1)).toEqual({ type: 'error', errorText: 'An error occurred.' });
    await task.send(question('q2', text('Two')));
    const roles = (await task.result()).map(({ role }) => role);
    expect(roles).toEqual(['user', 'assistant', 'tool', 'user', 'assistant']);
  });
});

test('cuts what does not fit into a piece of output, but not for the model', async () => {
  const long = '😀é'.repeat(15_000);
  const { model, prompts, toolResults } = scriptedModel((round) =>
    round === 0 ? [toolCall('read')] : [text(long)],
  );
  const { task, chunks } = await converse(ways.streamText, () => ({
    model,
    tools: { read: toolOf(() => long) },
  }));
  const file = { type: 'file', mediaType: 'image/png', filename: 'a.png' };
  await task.send(
    question('q', { ...file, url: `data:image/png;base64,${'AAAA'.repeat(20_000)}` }, text('Look')),
  );
  const all = await chunks();
  expect(all[0].data.parts).toEqual([{ ...file, url: '' }, text('Look')]);
  const [read, answer] = await partsOf(all);
  expect(read.output.length).toBeLessThan(long.length / 2);
  expect(answer.text).toBe(long);
  expect(toolResults()).toEqual([{ type: 'text', value: long }]);
  expect(JSON.stringify(prompts[0])).toContain('AAAA'.repeat(20_000));
  await task.cancel();
});

test('answers an invalid question with an error, and never gives the model a URL to download', async () => {
  const { model, prompts } = scriptedModel(() => [text('Hello.')]);
  const { task, chunks } = await converse(ways.streamText, () => ({ model }));
  const file = (url: string) => ({ type: 'file', mediaType: 'image/png', url });
  await task.send({ type: 'question' });
  await task.send(question('none'));
  await task.send(question('url', file('unknown://file')));
  await task.send(question('hidden', file('data:image/png;base64,unknown://file')));
  await task.send(question('tool', { type: 'tool-pay', state: 'output-available' }));
  await task.send({ ...question('good', text('Hi')), role: 'system' });
  const errors = (await chunks()).flatMap(({ errorText }) => /: (\S+) must/.exec(errorText)?.[1] ?? []);
  expect(errors).toEqual(['id', 'parts', 'parts.0', 'parts.0', 'parts.0']);
  expect(prompts).toMatchObject([[{ role: 'user' }]]);
});

test('a cancellation reaches the handler instead of the page', async () => {
  const { model } = scriptedModel(() => [toolCall('pay')]);
  const tools = { pay: toolOf(() => 1, { needsApproval: true }) };
  const caught: unknown[] = [];
  const handler = defineTask('chat', { cleanupMs: MINUTE }).handle(async (_, context) => {
    const chat = chatSession(context);
    const messages = [await chat.question()];
    await chat
      .answer(ways.streamText(context, { chat }, { model, tools, messages }))
      .catch((error: unknown) => caught.push(error));
  });
  const { fleet, pass } = await stage([handler]);
  const task = await fleet.submit({ type: 'chat' });
  await task.send(question('q', text('Pay')));
  await pass(1_000);
  await task.cancel();
  await task.outcome();
  expect(caught).toEqual([expect.any(Cancelled)]);
});

test('names each misuse', async () => {
  const { model } = scriptedModel(() => [text('Hello.')]);
  const messageOf = (use) => Promise.resolve().then(use).catch(String);
  const call = { model, prompt: 'go' };
  const { fleet } = await stage({
    chat: async (_, context) => {
      const chat = chatSession(context);
      const early = await messageOf(() => ways.streamText(context, { chat }, call));
      await chat.question();
      return [
        early,
        await messageOf(() => ways.streamText(context, { chat: {} }, call)),
        await messageOf(() => chat.answer(ways.streamText(context, {}, call))),
        await messageOf(() =>
          chat.answer(ways.generateText(context, { chat }, { ...call, tools: { ask: toolOf(undefined) } })),
        ),
      ];
    },
  });
  const task = await fleet.submit({ type: 'chat' });
  await task.send(question('q', text('Hi')));
  expect(await task.result()).toEqual(
    ['chat.question()', 'chatSession(context)', '{ chat }', 'tools.ask'].map((each) =>
      expect.stringContaining(each),
    ),
  );
});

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
