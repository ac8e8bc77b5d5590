/** Conversations that an agent of release 0.4.0 began continue on the working tree, and the other way round. */
import * as ai from 'ai';
import { createRequire } from 'node:module';
import { expect, onTestFinished, test } from 'vitest';
import * as currentAi from '../../src/ai/index.ts';
import * as currentMain from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { scriptedModel, text, toolCall } from '../ai/support/scripted-model.ts';
import { question, toolOf, valuesOf } from '../ai/support/ways.ts';
import { withServer } from '../support/nats-server.ts';
import { oldRelease } from '../support/old-release.ts';
import { PATIENCE_MS, patiently } from '../support/until.ts';

const release = await oldRelease('0.4.0');
const server = withServer();
const current = { ...currentMain, ...currentAi };
const load = (name: string) => createRequire(release?.index ?? '')(name);

/** The model calls the tools that a question names, one in each round, and then repeats their results. */
function modelOfQuestions() {
  return scriptedModel((_, __, prompt) => {
    const at = prompt.findLastIndex(({ role }) => role === 'user');
    const results = prompt.slice(at).filter(({ role }) => role === 'tool');
    const name = prompt[at].content[0].text.split(' ')[results.length];
    return name
      ? [toolCall(name, {}, `call-${prompt.length}`)]
      : [text(results.map(({ content }) => content[0].output.value).join())];
  });
}

async function conversation(
  name: string,
  hasChat: boolean,
  { afterCall = (_context, _turn): unknown => null, ...options } = {},
) {
  const address = { servers: server().url, fleet: name, log: silentLog };
  const settings = { formatMax: 4, leaderSilenceMs: PATIENCE_MS, deadAfterIntervals: 100 };
  const agents = [await current.joinFleet({ ...address, id: 'leader', handleSignals: false, settings })];
  const fleet = await current.connectFleet({ ...address, timeoutMs: PATIENCE_MS });
  onTestFinished(async () => {
    await fleet.close();
    for (const agent of agents.toReversed()) await agent.leave();
  });
  const { model, toolResults } = modelOfQuestions();
  const effects: string[] = [];
  const effect = (what) => toolOf(() => `${what} ${effects.push(what)}`);

  /** Replaces the agent. `change` returns options that replace those of each call, or `blocked`, a question that gets no call. */
  const deploy = async (
    { joinFleet, durable, chatSession, RetryLater },
    change = (_tools) => ({}),
    isBusy = false,
  ) => {
    const talk = async (_, context) => {
      const chat = hasChat ? chatSession(context) : undefined;
      const askExpert = async () => {
        const call = { model, prompt: 'look', tools: { look: effect('look') }, stopWhen: ai.stepCountIs(2) };
        const { text: notes } = await durable(context, ai.generateText)(call);
        if (isBusy) throw new RetryLater({ afterMs: 200 });
        return notes;
      };
      const tools = {
        refund: effect('refund'),
        pay: { ...effect('pay'), needsApproval: true },
        expert: toolOf(askExpert),
      };
      const messages: object[] = [];
      for (let turn = 1; ; turn += 1) {
        messages.push(
          (await chat?.question()) ?? {
            role: 'user',
            content: (await context.receive(`asked-${turn}`, { type: 'question' })).parts,
          },
        );
        const call = { model, tools, messages: [...messages], stopWhen: ai.stepCountIs(3), ...change(tools) };
        if (messages.at(-1).content[0].text === call.blocked) {
          if (durable === current.durable) messages.push(...(await chat.answer('No.')));
          continue;
        }
        const result = durable(context, ai.streamText, { chat })(call);
        messages.push(...((await chat?.answer(result)) ?? (await result.response).messages));
        await afterCall(context, turn);
      }
    };
    if (agents.length > 1) await agents.pop()?.leave();
    const id = `worker-${(deployments += 1)}`;
    agents.push(await joinFleet({ ...address, id, electable: false, handleSignals: false, tasks: { talk } }));
  };
  let deployments = 0;

  const task = await fleet.submit({ type: 'talk', ...options });
  const names = async () => (await fleet.workflow(task.id)).saved.map((each) => each.name).join('\n');
  const saved = (pattern: string) => expect.poll(names, patiently).toMatch(new RegExp(`^(${pattern})$`, 'm'));
  const approve = async () => {
    const request = (await valuesOf(task, false)).findLast(({ type }) => type.includes('approval'));
    await task.send({ type: request.approvalId ?? request.type, approved: true });
  };
  const told = () => toolResults().map(({ value }) => value);
  return { fleet, task, deploy, effects, saved, approve, told, ask: (words) => task.send(question(words)) };
}

const previous = () => ({ ...load('conclave'), ...load('conclave/ai') });

test.runIf(release).each([true, false])(
  'ended turns and an open approval survive an upgrade that also changes the tools (chat: %s)',
  async (hasChat) => {
    const { deploy, ask, saved, approve, effects, told } = await conversation(`changed-${hasChat}`, hasChat);
    await deploy(previous());
    await ask('refund refund refund refund');
    await ask('refund pay');
    await saved('ai#2/2/pay/approval');
    await deploy(current, ({ refund, pay }) => ({
      tools: hasChat ? { pay, giveBack: refund } : { pay, refund: { ...refund, needsApproval: true } },
      stopWhen: ai.stepCountIs(9),
    }));
    await approve();
    await saved('question-3|asked-3');
    expect(effects).toHaveLength(5);
    expect(told()).toEqual(['refund 1', 'refund 2', 'refund 3', 'refund 4', 'pay 5']);
  },
);

test.runIf(release)(
  'a sub-agent that was cut off keeps its steps, and the next turn does not get them',
  async () => {
    const { deploy, ask, saved, effects, told } = await conversation('expert', true);
    await deploy(previous(), undefined, true);
    await ask('expert');
    await saved('ai#2/2');
    await deploy(current);
    await ask('refund');
    await saved('question-3');
    await deploy(current);
    await ask('refund expert');
    await saved('question-4');
    expect(effects).toHaveLength(4);
    expect(told()).toEqual(['look 1', 'refund 2', 'refund 3', 'look 4']);
  },
);

test.runIf(release).each([
  ['removes', ['refund 1', 'pay 2', 'refund 3', 'refund 4']],
  ['adds', [expect.stringContaining('has run'), 'refund 2', 'pay 3', 'refund 4', 'refund 5']],
])('an upgrade that %s a guardrail leaves the calls of 0.4.0 in their turns', async (change, results) => {
  const { deploy, ask, saved, approve, effects, told } = await conversation(change, true);
  const guard = () => ({ blocked: 'refund' });
  await deploy(previous(), change === 'removes' ? guard : undefined);
  await ask('refund');
  await ask('refund pay');
  await saved('.*/2/pay/approval');
  await deploy(current, change === 'adds' ? guard : undefined);
  await approve();
  await saved('question-3');
  await ask('refund refund');
  await saved('question-4');
  expect(told()).toEqual(results);
  expect(effects).toHaveLength(results.length);
});

test.runIf(release)('an agent of 0.4.0 continues after a rollback', async () => {
  const { deploy, ask, saved, approve, effects, told } = await conversation('back', true);
  await deploy(current);
  await ask('refund');
  await ask('refund pay');
  await saved('ai#2/2/pay/approval');
  await deploy(previous());
  await approve();
  await saved('question-3');
  expect(effects).toHaveLength(3);
  expect(told()).toEqual(['refund 1', 'refund 2', 'pay 3']);
});

test.runIf(release).each(
  Object.entries({
    step: ({ step }, turn) => step(`note-${turn}`, () => 1),
    sleep: ({ sleep }, turn) => sleep(`note-${turn}`, 1),
  }),
)('a higher stopWhen adds no round to a call that 0.4.0 ended before a %s', async (kind, afterCall) => {
  const { fleet, task, deploy, ask, saved, effects } = await conversation(kind, false, {
    afterCall,
    maxRetries: 0,
  });
  await deploy(previous());
  await ask('refund refund refund refund');
  await saved('asked-2');
  await deploy(current, () => ({ stopWhen: ai.stepCountIs(9) }));
  await ask(' ');
  await expect
    .poll(async () => effects.length > 3 || (await fleet.workflow(task.id)).status === 'failed')
    .toBe(true);
  expect(effects).toHaveLength(3);
  expect((await task.outcome()).error.message).toContain('had ended before note-1');
  await deploy(current);
  await fleet.retry(task.id);
  await saved('asked-3');
  expect(effects).toHaveLength(3);
});
