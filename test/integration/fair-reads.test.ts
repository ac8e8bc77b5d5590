/** A backlog on one connection does not keep the rest of its process waiting. */
import { execFileSync } from 'node:child_process';
import { expect, onTestFinished, test } from 'vitest';
import { connectPromptly } from '../../src/nats/connection/transport.ts';
import { withServer } from '../support/nats-server.ts';

const server = withServer();
const MESSAGES = 150;
const WORK_MS = 5;
const publisher = `require('nats').connect({ servers: process.argv[1] }).then((writer) => {
  for (let i = 0; i < ${MESSAGES}; i += 1) writer.publish('backlog', String(i).padEnd(8000));
  return writer.drain();
})`;

test('a slow subscriber gets a backlog in order, over many turns of the event loop', async () => {
  const reader = await connectPromptly({ servers: server().url });
  onTestFinished(() => reader.close());
  const numbers: number[] = [];
  let [inTurn, inTurnMax] = [0, 0];
  reader.subscribe('backlog', {
    callback: (_, { data }) => {
      if (inTurn === 0) setImmediate(() => (inTurn = 0));
      inTurn += 1;
      inTurnMax = Math.max(inTurnMax, inTurn);
      numbers.push(Number(Buffer.from(data).toString()));
      Atomics.wait(new Int32Array(new SharedArrayBuffer(4)), 0, 0, WORK_MS);
    },
  });
  await reader.flush();
  // This process reads nothing until all is published.
  execFileSync(process.execPath, ['-e', publisher, server().url]);
  await expect.poll(() => numbers.length).toBe(MESSAGES);
  expect(numbers).toEqual([...Array(MESSAGES).keys()]);
  expect(inTurnMax).toBeLessThan(50);
});
