/** `remoteChat` with the AI SDK's own `Chat`, a task token and a real fleet. */
import { Chat } from '@ai-sdk/react';
import { expect, onTestFinished, test, vi } from 'vitest';
import { z } from 'zod';
import { chatSession, durable } from '../../src/ai/index.ts';
import { remoteChat, signOut, turnOf } from '../../src/browser/index.ts';
import { mintTaskToken } from '../../src/index.ts';
import { ai, apiError, scriptedModel, text, toolCall } from '../ai/support/scripted-model.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { withSites } from './site.ts';

const site = withSites();
const fewGrants = { send: ['question', 'approval:*'] };
const send = [...fewGrants.send, 'stop-answer', 'edit-question', 'regenerate-answer', 'tool-output:*'];
const tools = {
  pay: ai.tool({ inputSchema: z.object({}), needsApproval: true, execute: () => 'paid' }),
  locate: ai.tool({ inputSchema: z.object({}) }),
};

/** The model repeats the question, after calling the tool of that name. The answer to `wait` stays open until `goOn`, and that to `fail` breaks off. */
async function start(grants = {}, settings = {}) {
  let goOn = (): void => undefined;
  const gate = new Promise<void>((resolve) => (goOn = resolve));
  const requests = new Map<string, object>();
  const handler = async (_, context) => {
    const chat = chatSession(context, { history: [], errorText: ({ message }) => message });
    for (;;) {
      const question = await chat.question();
      const said = question.content[0].text;
      requests.set(said, chat.request);
      const failure = said === 'fail' ? [{ type: 'error', error: apiError(400) }] : [];
      const { model } = scriptedModel((round) =>
        round === 0 && said in tools ? [toolCall(said)] : [text(`You said ${said}`), ...failure],
      );
      const stream = durable(context, ai.streamText, { chat });
      await chat.answer(
        stream({
          model,
          tools,
          stopWhen: ai.stepCountIs(2),
          messages: [question],
          onError() {},
          onFinish: () => said === 'wait' && context.step('gate', () => gate),
        }),
      );
    }
  };
  const { http, agents, servers, fleet } = await site({
    agents: [{ id: 'ada', settings, tasks: { chat: handler } }],
  });
  const address = { url: http.url, type: 'chat', name: 'one' };
  const token = async () =>
    (await mintTaskToken({ ...address, send, start: { payload: null }, ...grants })).token;
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const open = (init = {}, make = remoteChat) =>
    make(Chat, { url: http.url, token, signal: stop.signal, ...init });
  return {
    open,
    goOn,
    requests,
    token,
    address: { servers, fleet },
    url: http.url,
    fleet: agents[0].fleet,
    named: agents[0].fleet.named('chat', 'one'),
  };
}

const shows = (chat, status: string, ...texts: string[]) =>
  expect
    .poll(
      () => [chat.status, ...chat.messages.flatMap(({ parts }) => parts.flatMap(({ text }) => text ?? []))],
      { timeout: PATIENCE_MS },
    )
    .toEqual([status, ...texts]);

test('two pages show the same conversation, and a question waits for the answer before it', async () => {
  const { open, goOn } = await start();
  const finished: string[] = [];
  const first = open({ onFinish: ({ message }) => finished.push(message.parts.at(-1).text) });
  await first.sendMessage({ text: 'hello' });
  expect(finished).toEqual(['You said hello']);
  const second = open();
  await shows(second, 'ready', 'hello', 'You said hello');
  void second.sendMessage({ text: 'wait' });
  await shows(first, 'streaming', 'hello', 'You said hello', 'wait', 'You said wait');
  const next = first.sendMessage({ text: 'next' });
  goOn();
  await next;
  expect(finished).toEqual(['You said hello', 'You said wait', 'You said next']);
  for (const chat of [first, second])
    await shows(chat, 'ready', 'hello', 'You said hello', 'wait', 'You said wait', 'next', 'You said next');
});

test('a failed answer loses its text and shows its error, also after a reload', async () => {
  const { open } = await start();
  const first = open();
  void first.sendMessage({ text: 'fail' });
  await shows(first, 'error', 'fail');
  const second = open();
  await shows(second, 'error', 'fail');
  expect([first.error?.message, second.error?.message]).toEqual(['status 400', 'status 400']);
  await second.sendMessage({ text: 'again' });
  await shows(second, 'ready', 'fail', 'again', 'You said again');
  expect(turnOf(second, second.messages[0])).toMatchObject({
    status: 'failed',
    error: { message: 'status 400' },
  });
});

test('with a token that may only ask: Stop only stops reading, and edits are refused', async () => {
  const warn = vi.spyOn(console, 'warn').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  const { open, goOn } = await start(fewGrants);
  const chat = open();
  void chat.sendMessage({ text: 'wait' });
  await shows(chat, 'streaming', 'wait', 'You said wait');
  await chat.stop();
  expect(chat.status).toBe('ready');
  goOn();
  await chat.sendMessage({ text: 'next' });
  await shows(chat, 'ready', 'wait', 'You said wait', 'next', 'You said next');
  expect(warn.mock.calls).toEqual([[expect.stringContaining('stop-answer')]]);
  expect(turnOf(chat, chat.messages[0])).toEqual({ status: 'answered' });
  for (const change of [
    chat.regenerate,
    () => chat.sendMessage({ text: 'other', messageId: chat.messages[0].id }),
  ]) {
    await change();
    expect(chat.error).toMatchObject({ code: 'FORBIDDEN' });
    await shows(chat, 'error', 'wait', 'You said wait', 'next', 'You said next');
  }
});

test('says that the task was cancelled in the middle of an answer', async () => {
  const { open, goOn, named } = await start();
  const chat = open();
  void chat.sendMessage({ text: 'wait' });
  await shows(chat, 'streaming', 'wait', 'You said wait');
  await named.cancel();
  goOn();
  await shows(chat, 'error', 'wait', 'You said wait');
  expect(chat.error).toMatchObject({ code: 'ALREADY_ENDED' });
});

test('reports a refused question, which can then be corrected', async () => {
  const { open } = await start({ messageBytes: 1_000 });
  const chat = open();
  await chat.sendMessage({ text: 'hello' });
  await chat.sendMessage({ text: 'x'.repeat(2_000) });
  expect(chat.error).toMatchObject({ code: 'TOO_LARGE' });
  await chat.sendMessage({ text: 'short', messageId: chat.lastMessage.id });
  await shows(chat, 'ready', 'hello', 'You said hello', 'short', 'You said short');
});

async function partIn(chat, state: string) {
  const find = () => chat.messages.flatMap(({ parts }) => parts).find((part) => part.state === state);
  await until(() => find() !== undefined);
  return find();
}

test('edits and regenerations reach every page, and the handler gets body and metadata', async () => {
  const { open, requests } = await start();
  const chat = open();
  await chat.sendMessage(
    { text: 'one', metadata: { at: 1 } },
    { body: { model: 'small' }, metadata: 'mine' },
  );
  const [{ id: messageId }] = chat.messages;
  const ofMessage = { messageId, messageMetadata: { at: 1 } };
  expect(requests.get('one')).toEqual({
    trigger: 'question',
    ...ofMessage,
    body: { model: 'small' },
    metadata: 'mine',
  });
  const other = open();
  await chat.sendMessage({ text: 'two' });
  await chat.regenerate({ messageId: chat.messages[1].id, body: { model: 'large' } });
  expect(requests.get('one')).toEqual({ trigger: 'regenerate', ...ofMessage, body: { model: 'large' } });
  await expect.poll(() => other.messages, { timeout: PATIENCE_MS }).toEqual(chat.messages);
  await shows(other, 'ready', 'one', 'You said one');
  // The edit also stops the answer that it replaces.
  void chat.sendMessage({ text: 'pay' });
  await partIn(other, 'approval-requested');
  await other.sendMessage({ text: 'three', messageId });
  for (const each of [chat, other, open()]) {
    await shows(each, 'ready', 'three', 'You said three');
    expect(each.messages[0].id).toBe(messageId);
  }
});

test('a question during an approval stays visible, also after a reload, and Stop lets it through', async () => {
  const { open, named, url } = await start({ queued: true });
  const chat = open();
  void chat.sendMessage({ text: 'pay' });
  await partIn(chat, 'approval-requested');
  void chat.sendMessage({ text: 'why' });
  await shows(chat, 'streaming', 'pay', 'why');
  const { id } = await named.send({ type: 'private', id: 'p', replaces: 'p', parts: [text('a secret')] });
  await until(
    async () =>
      (await (await fetch(`${url}/coordination/tasks/${id}/workflow`)).json()).messages.length === 2,
  );
  const reloaded = open();
  await shows(reloaded, 'streaming', 'pay', 'why');
  expect(turnOf(reloaded, reloaded.lastMessage)).toEqual({ status: 'queued' });
  await reloaded.stop();
  for (const each of [chat, reloaded]) {
    await shows(each, 'ready', 'pay', 'why', 'You said why');
    expect(turnOf(each, each.messages[1])).toEqual({ status: 'stopped' });
  }
});

test.each([fewGrants, { send: ['*'] }, {}])(
  'a token with only %j reads no queued question',
  async (grants) => {
    const { open, url } = await start();
    const chat = open();
    void chat.sendMessage({ text: 'pay' });
    await partIn(chat, 'approval-requested');
    void chat.sendMessage({ text: 'why' });
    const queued = async (headers = {}) =>
      (await (await fetch(`${url}/coordination/tasks/turns?task_type=chat&name=one`, { headers })).json())
        .queued;
    await expect.poll(() => queued()).toHaveLength(1);
    const { token } = await mintTaskToken({ url, type: 'chat', name: 'one', ...grants });
    expect(await queued({ authorization: `Bearer ${token}` })).toEqual([]);
  },
);

test('of two decisions on one approval, the first counts', async () => {
  const chat = (await start()).open();
  void chat.sendMessage({ text: 'pay' });
  const { id } = (await partIn(chat, 'approval-requested')).approval;
  await Promise.all([true, false].map(async (approved) => chat.addToolApprovalResponse({ id, approved })));
  expect((await partIn(chat, 'output-available')).output).toBe('paid');
});

test('a page runs a tool once, also one that was called before it was loaded', async () => {
  const { open } = await start();
  const first = open();
  void first.sendMessage({ text: 'locate' });
  await partIn(first, 'input-available');
  const calls: string[] = [];
  const chat = open({
    sendAutomaticallyWhen: ai.lastAssistantMessageIsCompleteWithToolCalls,
    onToolCall: async ({ toolCall: { toolName: tool, toolCallId } }) => {
      if (calls.push(tool) === 2) throw new Error('No signal');
      await chat.addToolOutput({ tool, toolCallId, output: 'Oslo' });
    },
  });
  await shows(chat, 'ready', 'locate', 'You said locate');
  await chat.sendMessage({ text: 'locate' });
  expect((await partIn(first, 'output-available')).output).toBe('Oslo');
  expect((await partIn(first, 'output-error')).errorText).toContain('No signal');
  expect(calls).toEqual(['locate', 'locate']);
});

test('turns come in pages, whose cursor leads to no other conversation', async () => {
  const { open, url, token, fleet } = await start();
  const chat = open();
  const questions = ['a', 'b', 'c', 'd'].map((letter) => letter.repeat(10_000));
  for (const each of questions) await chat.sendMessage({ text: each });
  const headers = { Authorization: `Bearer ${await token()}` };
  const get = async (query = '') =>
    (
      await fetch(`${url}/coordination/tasks/turns?task_type=chat&name=one&consistent=true${query}`, {
        headers,
      })
    ).json();
  const first = await get();
  expect(first.turns).toHaveLength(2);
  expect(await get(`&cursor=${first.next_cursor}`)).toMatchObject({ turns: [{}], next_cursor: null });
  await shows(open(), 'ready', ...questions.flatMap((each) => [each, `You said ${each}`]));
  const other = await fleet.submit({ type: 'chat', name: 'two' });
  expect(await get(`&cursor=${other.id}`)).toMatchObject({ code: 'INVALID' });
});

test('a chat shows only the conversation of whoever is signed in', async () => {
  const grants = { name: 'ada' };
  const { open, token } = await start(grants);
  const errors = [];
  let isSignedIn = true;
  const chat = open({
    token: () => (isSignedIn ? token() : Promise.reject(new Error('signed out'))),
    onError: ({ code }) => errors.push(code),
  });
  await chat.sendMessage({ text: 'a' });
  const now = Date.now.bind(Date);
  const clock = vi.spyOn(Date, 'now').mockImplementation(() => now() + 5_000);
  onTestFinished(() => clock.mockRestore());
  isSignedIn = false;
  const waiting = chat.sendMessage({ text: 'lost' });
  await shows(chat, 'error');
  [grants.name, isSignedIn] = ['bob', true];
  await waiting;
  await chat.sendMessage({ text: 'b' });
  await shows(chat, 'ready', 'b', 'You said b');
  grants.name = 'ada';
  signOut();
  expect([chat.messages, errors]).toEqual([[], ['UNREACHABLE', 'USER_CHANGED']]);
  await shows(chat, 'ready', 'a', 'You said a');
});
