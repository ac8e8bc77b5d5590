/** A request whose first reply is lost gets the same reply when it is repeated. */
import { expect, test } from 'vitest';
import { defaultCharts } from '../../../src/runtime/node.ts';
import type { RequestQueue } from '../../../src/runtime/leader/requests/request-queue.ts';
import { Stage } from '../behaviours/stage.ts';

async function led(): Promise<{ readonly stage: Stage; readonly requestQueue: RequestQueue }> {
  const stage = new Stage(defaultCharts, 1);
  stage.join({ a: { slots: 1 } });
  await stage.led('a');
  const requestQueue = stage.fleet.nodes.get('a')?.elector?.leader?.requestQueue;
  if (requestQueue === undefined) throw new Error('a does not lead');
  return { stage, requestQueue };
}

/** The next answer of the leader never arrives. */
function loseNextAnswer(requestQueue: RequestQueue): void {
  const answer = requestQueue.answer.bind(requestQueue);
  requestQueue.answer = () => {
    requestQueue.answer = answer;
  };
}

test('a cancel whose reply is lost reports success when retried', async () => {
  const { stage, requestQueue } = await led();
  const id = await stage.submit({}, { delayMs: 100_000 });
  loseNextAnswer(requestQueue);
  expect(await stage.ask(stage.client.cancel(id))).toBe('cancelled');
  await expect(stage.ask(stage.client.cancel(id))).rejects.toMatchObject({ code: 'ALREADY_ENDED' });
});

test('a retry whose answer is lost is not refused', async () => {
  const { stage, requestQueue } = await led();
  const id = await stage.submit({ failures: 1 }, { maxRetries: 0 });
  await stage.becomes(id, 'failed');
  loseNextAnswer(requestQueue);
  await stage.ask(stage.client.retry(id));
  await stage.becomes(id, 'completed');
});

test('a repeated submit that is already stored succeeds, even if the ledger is now full', async () => {
  const { stage, requestQueue } = await led();
  const ledger = stage.world.ledger(stage.fleet.name);
  const answer = requestQueue.answer.bind(requestQueue);
  requestQueue.answer = () => undefined;
  const submitting = stage.client.submit({ type: 'work', payload: {} });
  await stage.run(1_000);
  requestQueue.answer = answer;
  const readBounds = ledger.readBounds.bind(ledger);
  ledger.readBounds = () => {
    const bounds = readBounds();
    return bounds?.kind === 'bounds' ? { ...bounds, bytes: bounds.bytesMax } : bounds;
  };
  await stage.run(6_000);
  const { id } = await stage.ask(submitting);
  expect(stage.ledger.tasks.size).toBe(1);
  expect([...stage.ledger.tasks.keys()]).toEqual([id]);
  await expect(stage.ask(stage.client.submit({ type: 'work' }), 60_000)).rejects.toMatchObject({
    code: 'LIMIT_REACHED',
  });
});

test('a repeated submit matches regardless of key order, and a changed value is a conflict', async () => {
  const { stage } = await led();
  const of = (payload: object) =>
    stage.ask(stage.client.submit({ type: 'work', payload, idempotencyKey: 'once' }));
  const { id } = await of({ a: 1, b: { c: [{ d: 1, e: 2 }], f: null } });
  expect((await of({ b: { f: null, c: [{ e: 2, d: 1 }] }, a: 1 })).id).toBe(id);
  await expect(of({ a: 1, b: { c: [{ d: 1, e: 3 }], f: null } })).rejects.toMatchObject({ code: 'CONFLICT' });
});
