/** What the differential test cannot compare: time, waits, and Conclave's own options. `other-versions.test.ts` also runs this file. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { chatSession, durable, messagesOf } from '../../src/ai/index.ts';
import { HOUR, MINUTE, stage } from '../simulation/support/workflow-stage.ts';
import { defineWorkflow } from '../../src/index.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { ai, apiError, isVersion7, scriptedModel, text, toolCall } from './support/scripted-model.ts';
import { messageOf, question, toolOf, valuesOf, ways } from './support/ways.ts';

const calling = (name) => scriptedModel((round) => (round === 0 ? [toolCall(name)] : [text('ok')]));
const limited = (more = {}) =>
  scriptedModel(() => {
    throw apiError(429, more);
  });
const untilAbort = (_, { abortSignal }) =>
  new Promise((__, reject) =>
    abortSignal.addEventListener('abort', () => reject(abortSignal.reason as Error)),
  );
/** Says this much, and then neither goes on nor heeds its signal. */
const stalling = (...parts) => ({
  ...calling('none').model,
  doGenerate: () => new Promise(() => undefined),
  doStream: async () => ({
    stream: new ReadableStream({ start: (out) => parts.forEach((part) => out.enqueue(part)) }),
  }),
});
const half = [
  { type: 'text-start', id: 't' },
  { type: 'text-delta', id: 't', delta: 'Half an ' },
];

/** A chat that answers two questions. `ask` returns the chunks so far. */
async function chatWith(call: (context) => object, options = {}) {
  const simulation = await stage({
    chat: async (_, context) => {
      const chat = chatSession(context);
      const stream = durable(context, ai.streamText, { chat, ...options });
      for (let turn = 0; turn < 2; turn += 1)
        await chat.answer(
          stream({
            messages: [await chat.question()],
            stopWhen: ai.stepCountIs(5),
            onError() {},
            ...call(context),
          }),
        );
    },
  });
  const task = await simulation.fleet.submit({ type: 'chat', maxRetries: 0 });
  const ask = async (message: object = question('one')) => {
    await task.send(message);
    await simulation.pass(10_000);
    return valuesOf(task, false);
  };
  return { task, ask };
}

describe('a 429', () => {
  const gemini = {
    error: {
      code: 429,
      message: 'You exceeded your current quota; check your billing.',
      details: [{ retryDelay: '25s' }],
    },
  };
  test.each([
    ['until the timeout, across suspensions', { responseHeaders: { 'retry-after': '120' } }, 5 * MINUTE, 3],
    ['for an hour without a timeout', { responseHeaders: { 'retry-after': '1000' } }, undefined, 4],
    ['as long as Gemini asks', { responseBody: JSON.stringify(gemini) }, { stepMs: MINUTE }, 3],
    [
      'not at all for insufficient_quota',
      { responseHeaders: { 'retry-after': '1' }, responseBody: '{"error":{"code":"insufficient_quota"}}' },
      undefined,
      1,
    ],
  ])('pauses %s, and then reaches a catch', async (_how, error, timeout, requests) => {
    const { model, prompts } = limited(error);
    const { outcome } = await stage({
      work: (_, context) =>
        ways.generateText(context, { model, timeout }).catch((thrown: unknown) => thrown.statusCode),
    });
    expect(await outcome('work')).toMatchObject({ result: 429 });
    expect(prompts).toHaveLength(requests);
  });

  test('counts the pauses of all rounds towards the timeout, but no approval', async () => {
    const { model, prompts } = scriptedModel((_, request) => {
      if (request !== 2) throw apiError(429, { responseHeaders: { 'retry-after': '120' } });
      return [toolCall('pay')];
    });
    const call = { model, timeout: 5 * MINUTE, tools: { pay: toolOf(() => 1, { needsApproval: true }) } };
    const { outcome } = await stage({
      work: (_, context) => {
        const approve = ({ name }) => context.sleep(name, HOUR).then(() => ({ approved: true }));
        return ways['agent.generate'](context, call, { approve }).catch(
          (thrown: unknown) => thrown.statusCode,
        );
      },
    });
    expect(await outcome('work')).toMatchObject({ result: 429 });
    expect(prompts).toHaveLength(4);
  });
});

test.each([
  [{ chunkMs: 1_000 }, half],
  [{ stepMs: 1_000 }, half],
  [1_000, half],
  [{ firstChunkMs: 1_000 }, []],
])(
  'the timeout %j ends a stalled stream with an error on the page, and the chat goes on',
  async (timeout, parts) => {
    const { task, ask } = await chatWith(() => ({ model: stalling(...parts), timeout }));
    expect((await ask()).at(-1)).toMatchObject({ type: 'error' });
    await ask(question('two'));
    expect(await task.status()).toBe('completed');
  },
);

test.runIf(isVersion7)("a tool's timeout fails only that tool", async () => {
  const { model, toolResults } = calling('slow');
  const call = { model, tools: { slow: toolOf(untilAbort) }, timeout: { tools: { slowMs: 1_000 } } };
  const { outcome } = await stage({
    work: async (_, context) => (await ways.generateText(context, call)).text,
  });
  expect(await outcome('work')).toMatchObject({ result: 'ok' });
  expect(toolResults()).toMatchObject([{ value: expect.stringContaining('timeout') }]);
});

describe.each(['generateText', 'streamText'])('an abortSignal of %s', (way) => {
  const gated = (paid) => ({
    model: calling('pay').model,
    tools: { pay: toolOf(paid, { needsApproval: true }) },
  });
  const pausing = () => limited({ responseHeaders: { 'retry-after': '600' } }).model;
  test.each([
    ['a model call', () => [{ model: stalling(...half) }]],
    [
      'a tool',
      () => [
        { model: calling('slow').model, tools: { slow: toolOf(untilAbort) } },
        { tools: { slow: { retries: 3 } } },
      ],
    ],
    ['a pause after a 429', () => [{ model: pausing() }]],
    [
      "a sub-agent's pause",
      (context) => [
        {
          model: calling('ask').model,
          tools: {
            ask: toolOf((_, { abortSignal }) =>
              ways.generateText(context, { model: pausing(), abortSignal }),
            ),
          },
        },
      ],
    ],
    [
      'the wait for a permit',
      () => [{ model: stalling() }, { limits: [{ group: 'llm:acme', counts: 'requests' }] }],
    ],
    ['an approval', (_, paid) => [gated(paid)]],
    [
      'a vote',
      ({ ask }, paid) => [
        gated(paid),
        { approve: ({ name }) => ask(name, { type: 'pay', people: ['alice'] }) },
      ],
    ],
  ])('ends %s, and a replay gives the same', async (_what, make) => {
    const seen: unknown[] = [];
    const { fleet, pass } = await stage({
      work: async (_, context) => {
        const controller = new AbortController();
        void context.receive('stop', { type: 'stop' }).then(() => controller.abort());
        const [call, options] = make(context, () => seen.push('paid'));
        await ways[way](context, { ...call, abortSignal: controller.signal }, options).catch(
          (error: unknown) => seen.push(error.name),
        );
        await context.sleep('later', HOUR);
      },
    });
    const task = await fleet.submit({ type: 'work', maxRetries: 0 });
    await pass(1_000);
    await task.send({ type: 'stop' });
    await pass(2_000);
    expect(seen).toEqual(['AbortError']);
    await task.result();
    expect(seen).toEqual(['AbortError', 'AbortError']);
  });
});

const circular = {};
Object.assign(circular, { circular });
test.each([
  ['half an emoji', { snippet: '😀'.slice(0, 1) }, { output: { snippet: '\ufffd' } }, 'finish'],
  ['a method', { items: [1], nextPage: () => null }, { output: { items: [1] } }, 'finish'],
  ['a circular reference', circular, { state: 'output-error' }, 'error'],
])("%s in a tool's result ends at most the turn", async (_what, result, part, end) => {
  let runs = 0;
  const { task, ask } = await chatWith(() => ({
    model: calling('search').model,
    tools: { search: toolOf(() => ((runs += 1), result)) },
  }));
  const chunks = await ask();
  expect([(await messageOf(chunks))[0], chunks.at(-1).type]).toMatchObject([part, end]);
  await ask(question('two'));
  expect([await task.status(), runs]).toEqual(['completed', 2]);
});

test('withholds reasoning, sources and tool results from the page, but not from the model', async () => {
  const source = { type: 'source', sourceType: 'url', id: 's', url: 'unknown://secret' };
  const { model, toolResults } = scriptedModel((round) =>
    round === 0
      ? [{ type: 'reasoning', text: 'secret' }, source, toolCall('closed'), toolCall('open')]
      : [text('ok')],
  );
  const tools = { closed: toolOf(() => 'secret'), open: toolOf(() => 'public') };
  const { ask } = await chatWith(() => ({ model, tools }), {
    sendReasoning: false,
    sendSources: false,
    sendToolResults: ['open'],
  });
  const chunks = await ask();
  expect(JSON.stringify(chunks)).not.toContain('secret');
  expect(await messageOf(chunks)).toMatchObject([{ output: null }, { output: 'public' }, { text: 'ok' }]);
  expect(toolResults()).toMatchObject([{ value: 'secret' }, { value: 'public' }]);
});

test('a transform that stops the stream keeps the tools of that answer from running', async () => {
  const { model } = scriptedModel(() => [text('a secret plan'), toolCall('pay')]);
  let paid = 0;
  const guard = ({ stopStream }) =>
    new TransformStream({
      transform: (part, out) => (part.text === 'secret ' ? stopStream() : out.enqueue(part)),
    });
  const { ask } = await chatWith(() => ({
    model,
    tools: { pay: toolOf(() => (paid += 1)) },
    experimental_transform: guard,
  }));
  const chunks = await ask();
  expect([await messageOf(chunks), chunks.at(-1).type, paid]).toMatchObject([[{ text: 'a ' }], 'finish', 0]);
});

const stops = ['start-step', 'text-delta', 'tool-result', 'finish-step'].flatMap((at) =>
  [true, false].flatMap((isSlow) => [true, false].map((endsRound) => ({ at, isSlow, endsRound }))),
);

test.for(stops)('a transform that stops the stream ends the loop: %j', async ({ at, isSlow, endsRound }) => {
  const { model } = scriptedModel(() => [text('word '.repeat(200)), toolCall('pay')]);
  let paid = 0;
  const guard = ({ stopStream }) => {
    let isStopped = false;
    return new TransformStream({
      async transform(part, out) {
        if (isStopped) return;
        if (part.type !== at) {
          out.enqueue(part);
          return;
        }
        for (let turn = 0; isSlow && turn < 200; turn += 1) await Promise.resolve();
        isStopped = true;
        stopStream();
        if (!endsRound) return;
        out.enqueue({ type: 'finish-step', finishReason: 'stop', usage: {}, response: {} });
        out.enqueue({ type: 'finish', finishReason: 'stop', totalUsage: {} });
      },
    });
  };
  const guarded = defineWorkflow('guarded');
  const handler = guarded.handle(async (_, context) => {
    const tools = { pay: toolOf(() => (paid += 1)) };
    const options = { model, tools, prompt: 'Pay', stopWhen: ai.stepCountIs(5) };
    const result = durable(context, ai.streamText)({ ...options, experimental_transform: guard });
    return result.finishReason.then(String, ({ name }) => name);
  });
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({ id: 'ada', tasks: [handler] });
  const ended = await (await (await simulation.connectFleet()).submit(guarded)).result();
  expect([ended, paid]).toEqual([
    endsRound ? 'stop' : 'AI_NoOutputGeneratedError',
    ['tool-result', 'finish-step'].includes(at) ? 1 : 0,
  ]);
});

test('a transform that fails only once still fails the turn', async () => {
  let checks = 0;
  const moderate = () =>
    new TransformStream({
      transform(part, out) {
        if (part.type === 'text-delta' && (checks += 1) === 2) throw new Error('the moderator is away');
        out.enqueue(part);
      },
    });
  const { model } = scriptedModel(() => [text('a long answer')]);
  const { ask } = await chatWith(() => ({ model, experimental_transform: moderate }));
  expect((await ask()).at(-1)).toMatchObject({ type: 'error' });
});

test("the page gets a tool's input and preliminary results as they come", async () => {
  const input = [
    { type: 'tool-input-start', id: 'count', toolName: 'count' },
    { type: 'tool-input-delta', id: 'count', delta: '{}' },
  ];
  const { model } = scriptedModel((round) => (round === 0 ? [...input, toolCall('count')] : []));
  const { ask } = await chatWith(() => ({ model, tools: { count: toolOf(() => ReadableStream.from([1])) } }));
  expect((await ask()).filter(({ toolCallId }) => toolCallId === 'count')).toMatchObject([
    { type: 'tool-input-start' },
    { inputTextDelta: '{}' },
    { input: {} },
    { output: 1, preliminary: true },
    { output: 1 },
  ]);
});

describe("a sub-agent's approval", () => {
  const delegating = (model) => (context) => {
    const inner = {
      model: calling('pay').model,
      tools: { pay: toolOf(() => 'paid', { needsApproval: true }) },
    };
    return { model, tools: { delegate: toolOf(async () => (await ways.generateText(context, inner)).text) } };
  };

  test('reaches the page', async () => {
    const { ask } = await chatWith(delegating(calling('delegate').model), {
      tools: { delegate: { workflow: true } },
    });
    const [, { type, approval }] = await messageOf(await ask());
    expect(type).toBe('tool-pay');
    expect(await messageOf(await ask({ type: approval.id, approved: true }))).toMatchObject([
      { output: 'ok' },
      { output: 'paid' },
      { text: 'ok' },
    ]);
  });

  test('inside a step fails that tool, and names the remedy', async () => {
    const { model, toolResults } = calling('delegate');
    const { ask } = await chatWith(delegating(model));
    expect((await ask()).at(-1)).toMatchObject({ type: 'finish' });
    expect(toolResults()).toMatchObject([{ value: expect.stringContaining('{ workflow: true }') }]);
  });
});

const response = { timestamp: new Date(0), modelId: 'other' };
const bytes = Uint8Array.of(1, 2, 3);
const embedding = ({ values }) => ({
  embeddings: values.map(({ length }) => [length]),
  usage: { tokens: 1 },
});
test.each([
  ['embed', { value: 'a' }, 'doEmbed', embedding, (result) => result.embedding],
  ['embedMany', { values: ['a', 'bb', 'ccc'] }, 'doEmbed', embedding, (result) => result.embeddings],
  [
    'rerank',
    { query: 'b', documents: ['a', 'b'] },
    'doRerank',
    () => ({ ranking: [{ index: 1, relevanceScore: 1 }] }),
    (result) => result.rerankedDocuments,
  ],
  [
    'generateImage',
    { prompt: 'a cat', n: 2 },
    'doGenerate',
    () => ({ images: [bytes] }),
    (result) => result.images.map(({ base64 }) => base64),
  ],
  [
    'experimental_generateSpeech',
    { text: 'Hello' },
    'doGenerate',
    () => ({ audio: bytes }),
    (result) => result.audio.base64,
  ],
  [
    'experimental_transcribe',
    { audio: bytes },
    'doGenerate',
    () => ({ text: 'Hello', segments: [] }),
    (result) => result.text,
  ],
])(
  '%s calls its model as often as without Conclave, and never on replay',
  async (name, call, method, answer, pick) => {
    let calls = 0;
    const model = {
      ...{
        specificationVersion: 'v3',
        provider: 'other',
        modelId: 'other',
        maxEmbeddingsPerCall: 2,
        supportsParallelCalls: true,
        maxImagesPerCall: 1,
      },
      [method]: async (request) => ((calls += 1), { ...answer(request), warnings: [], response }),
    };
    const expected = pick(await ai[name]({ model, ...call }));
    const plainCalls = calls;
    const { outcome } = await stage({
      work: async (_, context) => {
        const result = await durable(context, ai[name])({ model, ...call });
        await context.sleep('later', HOUR);
        return pick(result);
      },
    });
    expect(await outcome('work')).toMatchObject({ result: expected });
    expect(calls).toBe(2 * plainCalls);
  },
);

test('finds an embedding model by its id', async () => {
  const model = {
    specificationVersion: 'v3',
    doEmbed: async (request) => ({ ...embedding(request), warnings: [] }),
  };
  vi.stubGlobal('AI_SDK_DEFAULT_PROVIDER', ai.customProvider({ embeddingModels: { small: model } }));
  onTestFinished(() => void vi.unstubAllGlobals());
  const { outcome } = await stage({
    work: async (_, context) =>
      (await durable(context, ai.embed)({ model: 'small', value: 'abc' })).embedding,
  });
  expect(await outcome('work')).toMatchObject({ result: [3] });
});

test('messagesOf keeps the tool calls of all rounds, as a prompt that the SDK accepts', async () => {
  const { model, toolResults } = calling('date');
  const call = { model, tools: { date: toolOf(() => ({ at: new Date(0) })) } };
  const { outcome } = await stage({
    work: async (_, context) => {
      const messages = messagesOf(await ways.generateText(context, call));
      await context.sleep('later', HOUR);
      await ways.generateText(context, { model, prompt: [...messages, { role: 'user', content: 'And?' }] });
      return messages.map(({ role }) => role);
    },
  });
  expect(await outcome('work')).toMatchObject({ result: ['assistant', 'tool', 'assistant'] });
  expect(toolResults()).toEqual([{ type: 'json', value: { at: '1970-01-01T00:00:00.000Z' } }]);
});

test('a stream that ends early is tried again', async () => {
  const error = new ai.InvalidResponseDataError({ data: undefined });
  const { model } = scriptedModel((_, request) =>
    request === 1 ? [text('Half'), { type: 'error', error }] : [text('Whole')],
  );
  const { outcome } = await stage({
    work: async (_, context) => (await ways.streamText(context, { model })).text,
  });
  expect(await outcome('work', { maxRetries: 0 })).toMatchObject({ result: 'Whole' });
});
