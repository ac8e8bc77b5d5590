/** Payloads and results above `payloadBytesMax`, through the SDK and the protocol for other languages. */
import { createHash } from 'node:crypto';
import { describe, expect, test } from 'vitest';
import type { Handler } from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { SECOND, textOf, valueFleet } from '../support/value-fleet.ts';

const DAY = 86_400_000;
const big = textOf(100_000);
const bigBytes = Buffer.byteLength(JSON.stringify(big));
const upload = { 'Conclave-Value': 'upload' };
const read = { 'Conclave-Value': 'read' };

describe('a large value', () => {
  test('reaches the handler and the client with default settings, in a fleet that has just started', async () => {
    const { joinFleet, connectFleet, world } = simulateFleet({ seed: 1 });
    await joinFleet({ id: 'ada', tasks: { echo: ({ payload }) => ({ echoed: payload }) } });
    const fleet = await connectFleet();
    for (const bytes of [300_000, 600_000, 2_000_000]) {
      const payload = { text: textOf(bytes), constructor: 1 };
      const result = await (await fleet.submit({ type: 'echo', payload })).result();
      expect(JSON.stringify(result) === JSON.stringify({ echoed: payload })).toBe(true);
    }
    expect(world.ledger('default').bytes).toBeLessThan(20_000);
  });

  test('that fits into one message is not logged as a refused request', async () => {
    const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
    const warnings: string[] = [];
    const log = { ...silentLog, warn: (_: object, message: string) => warnings.push(message) };
    const wait: Handler = async ({ payload }, { receive }) =>
      [payload, await receive('page')].join('').length;
    await joinFleet({ id: 'ada', tasks: { wait }, log });
    const fleet = await connectFleet();
    const page = 'x'.repeat(300_000);
    const task = await fleet.submit({ type: 'wait', payload: page });
    await fleet.send(task.id, page);
    expect(await task.result()).toBe(600_000);
    expect(warnings).toEqual([]);
  });

  test('does not keep a simulation from skipping idle time, in which the stream is emptied', async () => {
    const { joinFleet, connectFleet, world, pass } = simulateFleet({ seed: 1 });
    const flow: Handler = async ({ payload }, { sleep }) => {
      await sleep('month', 30 * DAY);
      return String(payload).length;
    };
    await joinFleet({ id: 'ada', tasks: { flow } });
    const fleet = await connectFleet();
    const task = await fleet.submit({
      type: 'flow',
      payload: 'x'.repeat(300_000),
      runTimeoutMs: SECOND,
      keepMs: DAY,
    });
    expect(await task.outcome()).toMatchObject({ result: 300_000, attempt: 2 });
    for (let day = 0; day < 20 && world.ledger('default').values.bytes > 0; day += 1) await pass(DAY);
    expect(world.ledger('default').values.bytes).toBe(0);
  });

  test('is whole in `task`, and a preview in lists and events', async () => {
    const { fleet, pass } = await valueFleet();
    const heard: unknown[] = [];
    fleet.onEvent('task.completed', (event) => heard.push(event));
    const task = await fleet.submit({ type: 'echo', payload: big });
    await task.result();
    await pass(SECOND);
    const whole = await fleet.task(task.id);
    expect(whole).toMatchObject({ payload: big, result: big });
    expect(whole).not.toHaveProperty('resultPreview');
    const hash = createHash('sha256').update(JSON.stringify(big)).digest('base64url');
    const preview = { bytes: bigBytes, hash, text: expect.stringMatching(/^"0·é😀/) };
    const shown = { payload: null, result: null, payloadPreview: preview, resultPreview: preview };
    expect((await fleet.tasks()).tasks).toMatchObject([shown]);
    expect(await fleet.task(task.id, { previews: true })).toMatchObject(shown);
    expect(heard).toMatchObject([{ result: null, resultPreview: preview }]);
    expect((await fleet.tasks({ search: '0·é' })).total).toBe(1);
  });

  test('is stored once for all tasks that hold it, until the last is dropped', async () => {
    const { fleet, state, pass } = await valueFleet({
      ids: ['ada', 'bo'],
      settings: { endedTasksMs: 2 * SECOND },
    });
    const waiting = await fleet.submit({ type: 'length', payload: big, delayMs: 40 * SECOND });
    const each = await fleet.submitToEach({ type: 'echo', payload: big });
    for (const task of each) expect(await task.result()).toBe(big);
    expect(state.liveValueBytes).toBe(bigBytes);
    await pass(30 * SECOND);
    expect((await fleet.tasks()).total).toBe(1);
    expect(await waiting.result()).toBe(big.length);
  });

  test('goes beside small ones in one submit, and is what the caller gave at the call', async () => {
    const { fleet, events } = await valueFleet();
    for (const bytes of [10_000, 100_000]) {
      const payload = [textOf(bytes, 'a')];
      const submitted = fleet.submitMany([payload, 7].map((each) => ({ type: 'echo', payload: each })));
      payload[0] = 'changed';
      const results = [];
      for (const task of await submitted) results.push(await task.result());
      expect(results).toEqual([[textOf(bytes, 'a')], 7]);
    }
    expect(events('task.submitted').map(({ task }) => typeof task.payload)).toEqual([
      'object',
      'string',
      'object',
      'string',
    ]);
  });

  test('is compared by content under an idempotency key', async () => {
    const { fleet } = await valueFleet();
    const submit = (payload: string) => fleet.submit({ type: 'length', payload, idempotencyKey: 'k' });
    expect((await submit(big)).id).toBe((await submit(big)).id);
    await expect(submit(`${big}!`)).rejects.toMatchObject({ code: 'CONFLICT' });
  });

  test('is fetched again by each attempt of a workflow, and after a manual retry', async () => {
    let runs = 0;
    const { fleet } = await valueFleet({
      tasks: {
        flow: async ({ payload }, { sleep }) => {
          await sleep('pause', SECOND);
          if ((runs += 1) === 1) throw new Error('not yet');
          return payload;
        },
      },
    });
    const task = await fleet.submit({ type: 'flow', payload: big, maxRetries: 0 });
    expect(await task.outcome()).toMatchObject({ status: 'failed' });
    await fleet.retry(task.id);
    expect(await task.result()).toBe(big);
  });

  test('of a successor is the result under the first id', async () => {
    const { fleet } = await valueFleet({
      tasks: { loop: ({ payload }, { continueAsNew }) => (payload === 0 ? big : continueAsNew(0)) },
    });
    expect(await (await fleet.submit({ type: 'loop', payload: big })).result()).toBe(big);
  });

  test('is not mistaken for data that looks like a reference', async () => {
    const { fleet, shelf } = await valueFleet();
    const payload = { hash: 'x', bytes: 9, preview: '', stream: 's', records: [] };
    expect(await (await fleet.submit({ type: 'echo', payload })).result()).toEqual(payload);
    expect(shelf.contents).toBeNull();
  });

  test('that a client is reading is not dropped by retention', async () => {
    const { fleet } = await valueFleet({ settings: { endedTasksMs: 1 } });
    expect(await (await fleet.submit({ type: 'make', payload: 250_000, delayMs: 100 })).result()).toBe(
      textOf(250_000, 'made'),
    );
  });
});

describe('limits', () => {
  test('above `valueBytesMax`, a payload is refused and a result fails its task', async () => {
    const { fleet, shelf } = await valueFleet();
    await expect(fleet.submit({ type: 'echo', payload: textOf(310_000) })).rejects.toMatchObject({
      code: 'TOO_LARGE',
      message: expect.stringContaining('the limit is 300000'),
    });
    const outcome = await (await fleet.submit({ type: 'make', payload: 310_000 })).outcome();
    expect(outcome).toMatchObject({ status: 'failed', attempt: 1, error: { code: 'TOO_LARGE' } });
    expect(shelf.contents).toBeNull();
  });

  test.each([
    [
      'a `payloadBytesMax` that was set remains the maximum',
      { valueBytesMax: undefined },
      'the limit is 8000',
    ],
    ['a value has at most a fifth of the stream', { valueStreamBytesMax: 400_000 }, 'the limit is 80000'],
  ])('%s', async (_, settings, text) => {
    const { fleet } = await valueFleet({ settings });
    await expect(fleet.submit({ type: 'echo', payload: big })).rejects.toMatchObject({
      code: 'TOO_LARGE',
      message: expect.stringContaining(text),
    });
    const outcome = await (await fleet.submit({ type: 'make', payload: 100_000 })).outcome();
    expect(outcome.error).toMatchObject({ code: 'TOO_LARGE' });
  });
});

describe('the protocol', () => {
  const text = Buffer.from(JSON.stringify('x'.repeat(9_000)));
  const whole = { upload: 'upload-1', bytes: text.length, offset: 0, data: text.toString('base64') };

  test('uploads in parts, ignores a repeated part, and reads by task and field', async () => {
    const { ask, fleet } = await valueFleet();
    const part = (from: number, to: number) =>
      ask('api.submit', { ...whole, offset: from, data: text.toString('base64', from, to) }, upload);
    const submit = () => ask('api.submit', { type: 'echo', payloadUpload: whole.upload });
    expect(await part(0, 4_000)).toMatchObject({ received: 4_000 });
    expect(await part(0, 4_000)).toMatchObject({ received: 4_000 });
    expect(await part(5_000, 6_000)).toMatchObject({ received: 4_000 });
    expect(await submit()).toMatchObject({ code: 'NOT_FOUND', fields: [{ field: 'upload' }] });
    expect(await part(4_000, text.length)).toMatchObject({ received: text.length });
    const { id } = await submit();
    expect(await fleet.handle(id).result()).toBe('x'.repeat(9_000));
    const { data } = await ask('api.task', { task: id, field: 'result', offset: 2 }, read);
    expect(data).toBe(text.toString('base64', 2));
    expect(await ask('api.task', { task: id, field: 'result', offset: text.length }, read)).toMatchObject({
      code: 'INVALID',
      fields: [{ field: 'offset' }],
    });
  });

  test.each([
    ['data', { data: '!!not base64!!' }],
    ['data', { offset: 1 }],
    ['bytes', { bytes: 10 }],
    ['upload', { upload: 'a b' }],
  ])('names the field %s of a bad part', async (field, change) => {
    const { ask } = await valueFleet();
    expect(await ask('api.submit', { ...whole, ...change }, upload)).toMatchObject({
      code: 'INVALID',
      fields: [{ field }],
    });
  });

  test('only its uploader can use an upload', async () => {
    const { ask } = await valueFleet();
    await ask('api.submit', whole, { ...upload, 'Conclave-Caller': 'alice' });
    const submitAs = (name: string) =>
      ask('api.submit', { type: 'echo', payloadUpload: whole.upload }, { 'Conclave-Caller': name });
    expect(await submitAs('bob')).toMatchObject({ code: 'NOT_FOUND' });
    expect(await submitAs('alice')).toHaveProperty('id');
  });

  test('an agent reads and uploads only for its current attempts', async () => {
    const { ask, fleet, state, pass } = await valueFleet({
      tasks: { hang: () => new Promise(() => undefined) },
    });
    const { id } = await fleet.submit({ type: 'hang', payload: big });
    const other = await fleet.submit({ type: 'unhandled', payload: big });
    await pass(SECOND);
    const attempt = { id, attempt: 1, incarnation: [...state.members.values()][0]!.incarnation };
    const readAs = (agent: string, task: string) =>
      ask(`agent.report.${agent}`, { task, field: 'payload', offset: 0, attempt }, read);
    expect(await readAs('ada', id)).toHaveProperty('data');
    expect(await readAs('bo', id)).toMatchObject({ code: 'CONFLICT' });
    expect(await readAs('ada', other.id)).toMatchObject({ code: 'CONFLICT' });
    expect(await ask('agent.report.bo', { ...whole, attempt }, upload)).toMatchObject({ code: 'CONFLICT' });
  });

  test('a plain client is told that a task with a large result has completed, and gets a preview', async () => {
    const { ask, fleet } = await valueFleet();
    const { id } = await fleet.submit({ type: 'make', payload: 20_000, delayMs: SECOND });
    const outcomes = [{ status: 'completed', result: null, resultPreview: { hash: expect.any(String) } }];
    // The first waits for the outcome, and the others find it.
    for (const wait of [{ waitMs: 3_000 }, { waitMs: 3_000 }, {}])
      expect(await ask('api.outcomes', { ids: [id], ...wait })).toMatchObject({ outcomes });
  });

  test('an agent that has not announced the feature gets no large payload', async () => {
    const { ask, fleet, pass } = await valueFleet();
    const profile = {
      capabilities: [],
      priority: 0,
      slots: 1,
      electable: false,
      labels: {},
      handles: ['old'],
    };
    await ask('agent.join.old', { kind: 'join', incarnation: 'one', profile });
    const { id } = await fleet.submit({ type: 'old', payload: big });
    await pass(500);
    expect(await fleet.task(id, { previews: true })).toMatchObject({ status: 'pending', attempt: 0 });
    const small = await fleet.submit({ type: 'old' });
    expect(await small.assigned()).toMatchObject({ agent: 'old' });
  });
});
