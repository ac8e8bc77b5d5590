/** A large reply to `STREAM.MSG.GET` is decoded without parsing its base64 text as JSON. */
import { connect } from 'nats';
import { expect, onTestFinished, test } from 'vitest';
import { dataOf, objectAt, readOutcome, splitStoredMessage } from '../../src/nats/streams/jetstream-api.ts';
import { withServer } from '../support/nats-server.ts';
import { noise } from '../conformance/waiting.ts';
import { patiently } from '../support/until.ts';

const server = withServer();

test.each([
  [100, false],
  [98_304, true],
  [300_001, true],
  [300_002, true],
])("a real server's message of %i bytes is read back unchanged", async (bytes, isSplit) => {
  const nc = await connect({ servers: server().url });
  onTestFinished(() => nc.close());
  const name = `stored${bytes}`;
  await nc.request(`$JS.API.STREAM.CREATE.${name}`, JSON.stringify({ name, subjects: [name] }), patiently);
  const stored = Buffer.from(noise(bytes));
  await nc.request(name, stored, patiently);
  const { data } = await nc.request(`$JS.API.STREAM.MSG.GET.${name}`, '{"seq":1}', patiently);
  const outcome = readOutcome({ kind: 'reply', data, headers: {} });
  const body = outcome.kind === 'answer' ? outcome.body : {};
  expect(splitStoredMessage(data) !== null).toBe(isSplit);
  expect(stored.equals(dataOf(body))).toBe(true);
  expect(objectAt(body, 'message')).toMatchObject({ subject: name, seq: 1, time: expect.any(String) });
});
