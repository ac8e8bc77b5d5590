/**
 * Runs each program with the plain AI SDK, and durably with a replay before every step and after the end. Both must give the same result,
 * requests, effects, state and page. `other-versions.test.ts` runs this file with version 6.
 */
import { describe, expect, test } from 'vitest';
import { chatSession, durable } from '../../src/ai/index.ts';
import { RetryLater } from '../../src/index.ts';
import { stage } from '../simulation/support/workflow-stage.ts';
import { programs } from './support/programs.ts';
import { ai, scriptedModel } from './support/scripted-model.ts';
import { sdkOptions } from './support/sdk-options.ts';
import { messageOf, question, valuesOf } from './support/ways.ts';

const fields = [
  ...[
    'text',
    'reasoningText',
    'content',
    'files',
    'sources',
    'toolCalls',
    'toolResults',
    'finishReason',
    'stoppedBy',
  ],
  ...['usage', 'totalUsage', 'warnings', 'steps', 'response', 'responseMessages', 'output', 'object'],
];
/** Random ids, durations, and the request's body, which is kept only on demand. */
const varying = /^(id|callId|approvalId|performance|request)$/;

function comparable(value: unknown) {
  const json = JSON.stringify(value, function (key, each) {
    const original = this[key];
    if (varying.test(key)) return undefined;
    if (original instanceof Error) return `${original.name}: ${original.message}`;
    if (original instanceof Date) return { date: each };
    return original?.uint8Array ? [original.mediaType, original.base64, [...original.uint8Array]] : each;
  });
  return JSON.parse(json);
}

/** As the guide says, a durable stream has the text of a model call in one delta, and no preliminary results. */
async function itemsOf(stream) {
  const items: object[] = [];
  for await (const item of stream) {
    const last = items.at(-1);
    if (item.type?.endsWith('-delta') && item.text && last.type === item.type)
      items.splice(-1, 1, { ...last, text: last.text + item.text });
    else if (!item.preliminary) items.push(item);
  }
  return items;
}

const orError = (read) =>
  Promise.resolve()
    .then(read)
    .catch((error: unknown) => ({ error }));

async function read(way: string, given) {
  const result = await given;
  const seen = {};
  if (way === 'streamObject') seen.partial = (await itemsOf(result.partialObjectStream)).at(-1);
  else if (way === 'generateObject') seen.json = await result.toJsonResponse().json();
  else if (way.includes('stream')) {
    seen.parts = await itemsOf(result.fullStream);
    seen.partial = (await itemsOf(result.partialOutputStream)).at(-1);
    seen.elements = await orError(() => itemsOf(result.elementStream));
    seen.message = await messageOf(
      result.toUIMessageStream({ sendSources: true, onError: () => 'An error occurred.' }),
    );
  }
  for (const field of fields) seen[field] = await orError(() => result[field]);
  return seen;
}

/** A model and a list of effects, which outlive the attempts. */
function worldFor({ script, options }, way: string) {
  const scripted = scriptedModel(script);
  // A real provider refuses a request that is already aborted.
  const heeding = (method) => async (request) => (
    request.abortSignal?.throwIfAborted(),
    scripted.model[method](request)
  );
  const model = { ...scripted.model, doGenerate: heeding('doGenerate'), doStream: heeding('doStream') };
  const effects: string[] = [];
  const effect = (...what) => void effects.push(JSON.stringify(what));
  const run = async ({ wrap, step, chat }) => {
    const state: unknown[] = [];
    const see = (...what) => void state.push(comparable(what));
    const call = { model, prompt: 'go', onError() {}, ...options({ model, effect, see, wrap, step }) };
    const { prompt, options: ofCall, ...settings } = call;
    const result = way.startsWith('agent.')
      ? wrap(new ai.ToolLoopAgent(settings), { chat })[way.slice(6)]({
          prompt,
          options: ofCall,
          onStepFinish: () => see('call'),
        })
      : wrap(ai[way], { chat })(call);
    await chat?.answer(result);
    return { result: comparable(await orError(() => read(way, result))), state };
  };
  return { run, outside: () => comparable({ requests: scripted.requests, effects: effects.toSorted() }) };
}

describe.each(Object.entries(programs))('%s', (_name, program) => {
  test.each(program.ways ?? ['generateText', 'streamText'])('%s', async (way) => {
    const plain = worldFor(program, way);
    const expected = await plain.run({ wrap: (target) => target, step: async (_, run) => run() });

    const world = worldFor(program, way);
    const hasPage = way.includes('stream') && program.page !== false;
    const reached = new Set<string>();
    const endAttemptOnce = (name) => {
      if (reached.has(name)) return;
      reached.add(name);
      throw new RetryLater({ afterMs: 1 });
    };
    const runs: unknown[] = [];
    const { fleet } = await stage({
      work: async (_, given) => {
        const step = (name, run, options?) =>
          given.step(name, (info) => (endAttemptOnce(name), run(info)), options);
        const context = { ...given, step };
        const chat = hasPage ? chatSession(given) : undefined;
        await chat?.question();
        runs.push(
          await world.run({ wrap: (target, options) => durable(context, target, options), step, chat }),
        );
        await given.step('go on', () => null);
        await step('replay', () => null);
      },
    });
    const task = await fleet.submit({ type: 'work', maxRetries: 0 });
    if (hasPage) await task.send(question('go'));
    await task.result();

    expect(runs).toEqual([expected, expected]);
    expect(world.outside()).toEqual(plain.outside());
    if (hasPage) expect(comparable(await messageOf(await valuesOf(task)))).toEqual(expected.result.message);
    const record = (await fleet.workflow(task.id)).saved.find(({ name }) => name === 'ai (result)');
    expect(JSON.stringify(record ?? '').includes('seen')).toBe(
      program.isSavedWhole ?? way !== 'streamObject',
    );
  });
});

test('every option of the SDK has a program', () => {
  const used = Object.values(programs).flatMap(({ options }) => Object.keys(options({})));
  const options = sdkOptions();
  expect(options).toEqual(expect.arrayContaining(['seed', 'messages', 'onChunk', 'prepareCall']));
  expect(options.filter((name) => !['model', '_internal', ...used].includes(name))).toEqual([]);
});
