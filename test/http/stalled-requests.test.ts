/** Browsers open connections before they need them. */
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { expect, onTestFinished, test } from 'vitest';
import { startHttpServer } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { withServer } from '../support/nats-server.ts';

const server = withServer();

test('a connection that sent nothing is closed without a response, and a stalled request gets 400', async () => {
  const http = await startHttpServer({ servers: server().url, port: 0, log: silentLog });
  onTestFinished(() => http.close());
  const open = () => connect(Number(new URL(http.url).port), '127.0.0.1');
  const [unused, stalled] = [open(), open()];
  stalled.write('GET /healthz HTTP/1.1\r\n');
  expect(await Promise.all([text(unused), text(stalled)])).toEqual([
    '',
    expect.stringMatching(/^HTTP\/1.1 400/),
  ]);
});
