/**
 * The handlers that continue the open workflows in the store of 0.4.0. The names, order and options of steps must match the stored
 * records. What ran before the store was closed returned `made`; whatever runs here returns `opened`.
 */
import { stepCountIs, streamText, tool } from 'ai';
import { z } from 'zod';
import { chatSession, durable } from '../../src/ai/index.ts';
import { Cancelled, defineWorkflow } from '../../src/index.ts';
import { Declined, errorShown, hashOf, large, PARTS, VALUES, YEAR_MS } from './store-0-4-values.mjs';
import { lenient } from '../support/lenient.ts';

const OPENED = 'opened';
const FAR_MS = 60 * YEAR_MS;
const MINUTE_MS = 60_000;

/** The outcome of a race between a step and `rival`, in which the step ends only after the race has been decided. */
async function outrun(step, name, rival) {
  let decide;
  const decided = new Promise((resolve) => (decide = resolve));
  const loser = step(name, () => decided.then(() => OPENED));
  const winner = await Promise.race([loser, rival()]);
  decide();
  return [winner, await loser];
}

/** In these, a step without a function returns `opened`. */
const handlers = {
  echo: ({ payload }) => payload,
  shaky: () => OPENED,
  // No agent had this handler while the store was written.
  later: ({ payload }) => payload,
  waiter: async ({ payload, startVersion }, { step, receive }) => [
    payload,
    await step('before'),
    startVersion,
    await receive('go', { type: 'go' }),
  ],
  // The step `ship` has failed twice.
  saga: async ({ payload: isThrown }, { step, receive }) => {
    const charged = await step('charge');
    try {
      return [
        charged,
        await step('ship', undefined, { errors: [Declined], retries: 1, backoff: { firstMs: 5 } }),
      ];
    } catch (error) {
      const refunded = await step('refund');
      if (isThrown) throw error;
      await receive('go');
      return [charged, errorShown(error), refunded];
    }
  },
  keeper: async (_, { step, ask, receive }) => {
    const kept = await Promise.all(VALUES.map((_, i) => step(`value ${i}`)));
    const returned = errorShown(await step('returned', undefined, { errors: [Declined] }));
    const parsed = (await step('parsed', () => new Date(1), { schema: z.coerce.date() })).getTime();
    const late = await step('late', undefined, { timeoutMs: 30 }).catch(({ code }) => code);
    const outer = await step('outer', async () => [await step('inner'), OPENED]);
    // The first use of this name failed, and the second did not.
    const again = await step('again').catch(() => step('again'));
    const vote = await ask('agents', { type: 'deploy', quorum: 1 });
    await receive('go');
    const ballots = vote.ballots.map(({ voter, decision, reason }) => [voter, decision, reason]).sort();
    return { kept, returned, parsed, late, outer, again, ballots };
  },
  racer: async (_, { step, sleep, call, receive }) => {
    const steps = await outrun(step, 'slow', () => step('fast'));
    const timed = await outrun(step, 'long', () => sleep('limit', 30).then(() => 'slept'));
    const child = call('child', { type: 'later', payload: 'loser' });
    const heard = await Promise.race([child, receive('stop', { type: 'stop' })]);
    await receive('go', { type: 'go' });
    return [steps, timed, heard, await child];
  },
  brancher: async (_, { step, sleep, call, ask, receive }) => {
    const stop = new AbortController();
    const withdrawn = receive('withdrawn', { type: 'c', signal: stop.signal }).catch(
      ({ message }) => message,
    );
    const branch = async (type) => [(await receive(type, { type })).type, await step(`after ${type}`)];
    const first = branch('b').finally(() => stop.abort(new Error('not needed')));
    const ends = await Promise.all([
      branch('a'),
      first,
      withdrawn,
      call('child', { type: 'later', payload: 'branch' }),
      ask('person', { type: 'deploy', people: ['auth0|abc123'], timeoutMs: YEAR_MS }).then(
        ({ status }) => status,
      ),
      Promise.race([sleep('far', FAR_MS), receive('either', { type: ['x', 'y'] })]),
    ]);
    return [...ends, await receive('left', { type: 'c' })];
  },
  // The step `flaky` has failed once, and waits for its next try.
  stubborn: async ({ payload }, { step }) => {
    const backoff = { firstMs: 2 * MINUTE_MS, maxMs: 2 * MINUTE_MS };
    const options = payload === 'backoff' ? { retries: 3, backoff } : { retryAfter: () => MINUTE_MS };
    return [await step('before'), await step('flaky', ({ attempt, key }) => [attempt, key], options)];
  },
  // Its agent was killed during the step `charge`.
  killed: async (_, { step }) => [
    await step('before'),
    await step('outer', async () => [await step('inner'), await step('charge', ({ key }) => key)]),
  ],
  repaired: async (_, { step, receive }) => [
    await step('one'),
    await step('two'),
    await receive('go'),
    await step('three'),
  ],
  starter: async (_, { start, send, receive }) => {
    const { id } = await start('start', { type: 'waiter', payload: 'started' });
    await send('by id', id, { type: 'note' });
    const summoned = { type: 'waiter', name: 'summoned', orStart: large('summoned'), once: true };
    await send('by name', summoned, { type: 'note' });
    await receive('go');
    return id;
  },
  chain: async ({ payload: { turn, text } }, { step, receive, write, continueAsNew }) => {
    await step('say', () => write(`turn ${turn} ${OPENED}`));
    const { isLast } = await receive('next', { type: 'next' });
    return isLast ? [turn, hashOf(text), await receive('carried')] : continueAsNew({ turn: turn + 1, text });
  },
  elder: ({ payload }, { call }) => call('chain', { type: 'chain', payload }),
  parent: async (_, { step, call }) => [
    await step('before'),
    ...(await call('both', [{ type: 'era' }, { type: 'shaky', maxRetries: 0 }])),
  ],
  bulky: async ({ payload }, { step, saved, call, receive }) => {
    const steps = [await step('own'), await step('twin')];
    const read = await receive('read', { type: 'read' });
    const [done] = await call('done', [{ type: 'large', payload: ['done'] }]);
    const children = await call('open', [
      { type: 'large', payload: ['waiting'] },
      { type: 'later', payload: large('child') },
    ]);
    const unread = await receive('unread');
    return [payload, ...steps, saved.kept, read.text, done, ...children, unread.text].map(hashOf);
  },
  long: async (_, { step, receive }) => {
    const parts = [];
    while (parts.length < PARTS)
      parts.push(...(await Promise.all(Array.from({ length: 100 }, (_, i) => step(`${parts.length + i}`)))));
    await receive('go');
    return [parts.length, ...new Set(parts)];
  },
  talker: async (_, { step, call, receive, write }) => {
    await step('first');
    await step('second', undefined, { retries: 1, backoff: { firstMs: 5 } });
    await step('much');
    await call('child', { type: 'talk', payload: 'from the child', keepOutput: true });
    await receive('go');
    await step('last', () => write(`last ${OPENED}`));
  },
  renter: async (_, { step, sleep, receive }) => {
    const created = await step('create');
    try {
      await sleep('use', FAR_MS);
    } catch (error) {
      const stopped = await step('stop');
      await receive('released');
      await step('destroy', () => [created, stopped, error instanceof Cancelled, error.isExpiry]);
    }
  },
  // Version 3 adds a step, which a task that version 2 has started must not run.
  guarded: async ({ startVersion }, { step, receive }) => [
    startVersion,
    await step('before'),
    startVersion >= 3 ? await step('added') : null,
    await receive('go'),
  ],
};
const definitions = { renter: { cleanupMs: YEAR_MS }, guarded: { version: 3 } };

/** A model that calls the tools which the question names, and then says what its prompt has shown it. */
function modelFor(ran) {
  const doStream = async ({ prompt }) => {
    const last = prompt.at(-1);
    const turn = prompt.filter(({ role }) => role === 'user').length;
    ran(`model ${turn} ${last.role}`);
    const isQuestion = last.role === 'user';
    const finish = {
      type: 'finish',
      usage: { inputTokens: { total: 1 }, outputTokens: { total: 1 } },
      finishReason: { unified: isQuestion ? 'tool-calls' : 'stop' },
    };
    const parts = isQuestion ? toolCallsFor(last, turn) : summaryOf(prompt);
    return { stream: ReadableStream.from([{ type: 'stream-start', warnings: [] }, ...parts, finish]) };
  };
  return { specificationVersion: 'v3', provider: 'mock', modelId: 'mock', supportedUrls: {}, doStream };
}

function toolCallsFor(question, turn) {
  return question.content[0].text.split(' ').map((toolName) => ({
    type: 'tool-call',
    toolCallId: `${toolName}-${turn}`,
    toolName,
    input: `{"order":${turn}}`,
  }));
}

function summaryOf(prompt) {
  const seen = prompt
    .flatMap(({ content }) => content)
    .map(({ output, input, text, filename }) =>
      output ? [output.value.era, typeof output.value.at] : (input ?? text?.slice(0, 11) ?? filename),
    );
  return [
    { type: 'text-start', id: 't' },
    { type: 'text-delta', id: 't', delta: `${OPENED} ${JSON.stringify(seen)}` },
    { type: 'text-end', id: 't' },
  ];
}

/** The successor of a chat's first task. It has two turns, and in the first of them a tool waits for an approval. */
function chatFor(ran) {
  const model = modelFor(ran);
  const toolOf = (name, options) =>
    tool({
      inputSchema: z.object({ order: z.number() }),
      execute: ({ order }) => {
        ran(`tool ${name} ${order}`);
        return { era: OPENED, at: new Date(0) };
      },
      // Otherwise the AI SDK gives the model the result's JSON, which would not show that the Date was restored.
      toModelOutput: ({ output }) => ({ type: 'json', value: output }),
      ...options,
    });
  const tools = { find: toolOf('find'), refund: toolOf('refund', { needsApproval: true }) };
  return defineWorkflow('chat', lenient).handle(async ({ payload }, context) => {
    const chat = chatSession(context);
    const stream = durable(context, streamText, { chat });
    const messages = [...payload];
    for (let turn = 0; turn < 2; turn += 1) {
      messages.push(await chat.question());
      const answer = await chat.answer(
        stream({ model, tools, messages: [...messages], stopWhen: stepCountIs(5) }),
      );
      // The AI SDK refuses a prompt that has a Date.
      messages.push(...JSON.parse(JSON.stringify(answer)));
    }
    return messages.findLast(({ role }) => role === 'assistant').content[0].text;
  });
}

/** `ran(what, key)` is told of each step, model call and tool call that runs, under the name that `expected.json` has for it. */
export function workflowsFor(ran) {
  const watched = (run) => (task, context) => {
    const step = (name, work = () => OPENED, options = {}) =>
      context.step(
        name,
        (info) => {
          ran(`${task.id} ${name}`, info.key);
          return work(info);
        },
        options,
      );
    return run(task, { ...context, step });
  };
  return [
    ...Object.entries(handlers).map(([type, run]) =>
      defineWorkflow(type, { ...lenient, ...definitions[type] }).handle(watched(run)),
    ),
    chatFor(ran),
  ];
}
