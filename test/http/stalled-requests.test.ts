/** Connections that never complete a request. The server's deadline is ten seconds, so the tests share one wait for it. */
import { once } from 'node:events';
import { request } from 'node:http';
import { expect, test } from 'vitest';
import { rawExchange } from './fuzz-raw.ts';
import { root, withSites } from './site.ts';

const open = withSites();
const post = `POST ${root}/tasks HTTP/1.1\r\nHost: localhost\r\n`;
const typed = `${post}Content-Type: application/json\r\nContent-Length: 9\r\n`;
const beginnings = {
  nothing: '',
  'a part of its line': 'GET /coord',
  'its line': 'GET /healthz HTTP/1.1\r\n',
  'its headers, without their end': typed,
  'a part of its body': `${typed}\r\n{`,
  'a part of a body without a type': `${post}Content-Length: 9\r\n\r\n{`,
};

/** A submit that sends this much white space four times a second, until it is finished. */
function upload(url, bytes) {
  const sending = request(`${url}${root}/tasks`, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json' },
  });
  sending.flushHeaders();
  const timer = setInterval(() => sending.write(' '.repeat(bytes)), 250);
  const answered = once(sending, 'response').finally(() => clearInterval(timer));
  // A write may meet the connection that the server has closed.
  sending.on('error', () => clearInterval(timer));
  return {
    connected: once(sending, 'socket'),
    status: answered.then(([response]) => response.resume().statusCode),
    finish: () => {
      clearInterval(timer);
      sending.end('{"task_type":"scan"}');
    },
  };
}

/** What each connection received until the server closed it. */
const answers = open.shared(async () => {
  const { http } = await open({ agents: [{ id: 'ada' }] });
  const [steady, trickle] = [upload(http.url, 16_384), upload(http.url, 1)];
  await Promise.all([steady.connected, trickle.connected]);
  const ended = Object.entries(beginnings).map(async ([sent, text]) => [
    sent,
    await rawExchange(http.url, text),
  ]);
  const received = { ...Object.fromEntries(await Promise.all(ended)), trickle: await trickle.status };
  steady.finish();
  return { ...received, steady: await steady.status };
});

test('a connection that sent nothing, as browsers open them in advance, is closed without a response', async () => {
  expect((await answers())['nothing']).toBe('');
});

test.each(['a part of its line', 'its line', 'its headers, without their end', 'a part of its body'])(
  'a request that stalls after %s is closed with a problem document',
  async (sent) => {
    expect((await answers())[sent]).toMatch(/^HTTP\/1\.1 400 .*\r\nContent-Type: application\/problem\+json/);
  },
);

test('a request that is refused before its body has arrived is closed too', async () => {
  expect((await answers())['a part of a body without a type']).toMatch(/^HTTP\/1\.1 415 /);
});

test('a body that arrives steadily outlasts the deadline, and one that trickles does not', async () => {
  expect(await answers()).toMatchObject({ steady: 201, trickle: 400 });
});
