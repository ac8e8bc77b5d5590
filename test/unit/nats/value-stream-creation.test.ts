/** A refusal to create the value stream fails tasks for good, so only a lasting cause may give one. */
import { expect, test } from 'vitest';
import { NatsValueStream } from '../../../src/nats/ledger/value-stream.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';

test.each([
  ['no suitable peers for placement, peer offline', 'unavailable', 10005],
  ['no suitable peers for placement, peer offline, insufficient storage', 'unavailable', 10005],
  ['no suitable peers for placement, miscellaneous issue', 'unavailable', 10005],
  ['JetStream not enabled', 'unavailable', 10076],
  ['JetStream system temporarily unavailable', 'unavailable', 10008],
  ['no suitable peers for placement, insufficient storage', 'refused', 10005],
  ["no suitable peers for placement, tags not matched ['ssd']", 'refused', 10005],
  ['maximum number of streams reached', 'refused', 10027],
])('a creation that meets "%s" is %s', async (description, kind, code) => {
  const stream = new NatsValueStream({
    request: ({ subject }, done) => {
      const error = subject.includes('.CREATE.')
        ? { err_code: code, description }
        : { err_code: 10059, description: 'stream not found' };
      queueMicrotask(() =>
        done({ kind: 'reply', data: Buffer.from(JSON.stringify({ error })), headers: {} }),
      );
      return () => undefined;
    },
    subjects: subjectsOf('default'),
    like: () => ({ replicas: 3 }),
    mayCreate: true,
    isForbidden: () => false,
    log: silentLog,
  });
  const outcome = await new Promise((resolve) => stream.create({ id: 'a', bytesMax: 2 ** 30 }, resolve));
  expect(outcome).toMatchObject({ kind });
});
