/** Input past the limits of size and nesting is refused by a fleet whose process has a heap of 128 MB. */
import { execa } from 'execa';
import { expect, test } from 'vitest';
import { withServer } from '../support/nats-server.ts';
import { PATIENCE_MS } from '../support/until.ts';

const server = withServer();
const program = `
import { connect } from 'nats';
import { WebSocket } from 'ws';
import { once } from 'node:events';
import { setTimeout as delay } from 'node:timers/promises';
import { connectFleet, joinFleet, startHttpServer } from 'conclave';
const servers = process.env.NATS_URL;
const log = { debug() {}, info() {}, warn() {}, error() {} };
await joinFleet({ servers, id: 'ada', log, tasks: { echo: ({ payload }) => payload } });
const [fleet, nc, http] = await Promise.all([connectFleet({ servers }), connect({ servers }), startHttpServer({ servers, port: 0, log })]);
const sdk = (payload) => fleet.submit({ type: 'echo', payload }).catch(({ code }) => code);
const nats = async (data) => {
  const code = (await nc.request('conclave.default.api.propose', data, { timeout: 60000 })).headers.get('Nats-Service-Error-Code');
  // On a slow machine, the previous request has used up this client's share of the leader's time.
  return code === '429' ? delay(250).then(() => nats(data)) : code;
};
const post = (body) => fetch(http.url + '/coordination/tasks', { method: 'POST', headers: { 'content-type': 'application/json' }, body }).then(({ status }) => status);
const deep = '['.repeat(400000) + ']'.repeat(400000);
const socket = new WebSocket(http.url.replace('http', 'ws') + '/coordination/live');
await once(socket, 'open');
socket.send('x'.repeat(1000000));
console.log(JSON.stringify({
  socket: (await once(socket, 'close'))[0],
  sdk: [await sdk('x'.repeat(4e7)), await sdk(new Array(1e9)), await sdk(JSON.parse(deep))],
  nats: [await nats(deep), await nats(Buffer.alloc(800000, 0x91)), await nats(Buffer.from('dd000f0000'.repeat(2000).padEnd(2e6, '0'), 'hex'))],
  http: [await post('{"payload":' + deep + '}'), await post(JSON.stringify({ tasks: Array(500).fill({ task_type: 'echo', payload: 'x'.repeat(2e3) }) }))],
  after: await (await fleet.submit({ type: 'echo', payload: 7 })).result(),
}));
process.exit(0);
`;

test('SDK, NATS, HTTP and WebSockets refuse oversized input, and the fleet goes on', async () => {
  const flags = ['--max-old-space-size=128', '--input-type=module', '--eval', program];
  const { stdout } = await execa(process.execPath, flags, {
    env: { NATS_URL: server().url },
    timeout: PATIENCE_MS,
  });
  expect(JSON.parse(stdout)).toEqual({
    socket: 1009,
    sdk: ['TOO_LARGE', 'TOO_LARGE', 'INVALID'],
    nats: ['400', '400', '400'],
    http: [400, 413],
    after: 7,
  });
});
