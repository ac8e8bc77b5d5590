/** `remoteChat` with the AI SDK's own `Chat`, a task token and a real fleet. */
import { Chat } from '@ai-sdk/react';
import { expect, onTestFinished, test } from 'vitest';
import { chatSession, durable } from '../../src/ai/index.ts';
import { remoteChat } from '../../src/browser/index.ts';
import { mintTaskToken } from '../../src/index.ts';
import { ai, apiError, scriptedModel, text } from '../ai/support/scripted-model.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import { withSites } from './site.ts';

const site = withSites();

/** The model repeats the question. The answer to `wait` stays open until `goOn`, and that to `fail` breaks off. */
async function start(grants = {}) {
  let goOn = (): void => undefined;
  const gate = new Promise<void>((resolve) => (goOn = resolve));
  const handler = async (_, context) => {
    const chat = chatSession(context, { errorText: ({ message }) => message });
    for (;;) {
      const question = await chat.question();
      const said = question.content[0].text;
      const failure = said === 'fail' ? [{ type: 'error', error: apiError(400) }] : [];
      const { model } = scriptedModel(() => [text(`You said ${said}`), ...failure]);
      const stream = durable(context, ai.streamText, { chat });
      await chat.answer(
        stream({
          model,
          messages: [question],
          onError() {},
          onFinish: () => said === 'wait' && context.step('gate', () => gate),
        }),
      );
    }
  };
  const { http, agents } = await site({ agents: [{ id: 'ada', tasks: { chat: handler } }] });
  const address = { url: http.url, type: 'chat', name: 'one' };
  const token = async () =>
    (await mintTaskToken({ ...address, send: ['question'], start: { payload: null }, ...grants })).token;
  const stop = new AbortController();
  onTestFinished(() => stop.abort());
  const open = (init = {}) => remoteChat(Chat, { url: http.url, token, signal: stop.signal, ...init });
  return { open, goOn, named: agents[0].fleet.named('chat', 'one') };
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
  await first.sendMessage({ text: 'next' });
  goOn();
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
});

test('a page that has stopped reading gets the answer at its end', async () => {
  const { open, goOn } = await start();
  const chat = open();
  void chat.sendMessage({ text: 'wait' });
  await shows(chat, 'streaming', 'wait', 'You said wait');
  await chat.stop();
  expect(chat.status).toBe('ready');
  goOn();
  await chat.sendMessage({ text: 'next' });
  await shows(chat, 'ready', 'wait', 'You said wait', 'next', 'You said next');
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

test('reports a refused question, and refuses to regenerate', async () => {
  const { open } = await start({ messageBytes: 1_000 });
  const chat = open();
  await chat.sendMessage({ text: 'hello' });
  await chat.sendMessage({ text: 'x'.repeat(2_000) });
  expect(chat.error).toMatchObject({ code: 'TOO_LARGE' });
  await chat.regenerate();
  expect(chat.error).toMatchObject({ code: 'INVALID' });
  await until(() => chat.messages.length === 2);
  await shows(chat, 'error', 'hello', 'You said hello');
});
