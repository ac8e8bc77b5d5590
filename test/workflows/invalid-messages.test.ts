/** A message that its schema refuses is kept as a failed task, and the wait goes on. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { REFUSED_KEPT_MAX } from '../../src/domain/base/workflow-bounds.ts';
import { defineWorkflow, RetryLater } from '../../src/index.ts';
import { workflowOf } from '../../src/runtime/agent/workflows/workflow-attempt.ts';
import { MINUTE, SECOND, textOf, valueFleet } from '../simulation/support/value-fleet.ts';

const bad = { type: 'paid', amount: 'five' };
const good = { type: 'paid', amount: 5 };
const pay = (_, { receive }) => receive('payment', { type: 'paid' });

/** An order that waits for its payment. `code.accepts` stands for the deployed schema. */
async function order(flow = pay, settings = {}) {
  const code = { accepts: (amount: unknown): boolean => typeof amount === 'number' };
  const messages = z.looseObject({
    type: z.string(),
    amount: z.unknown().refine((each) => code.accepts(each)),
  });
  const type = defineWorkflow('order', { messages, cleanup: false, defaults: { maxRetries: 1 } });
  const caught: unknown[] = [];
  const handler = type.handle((task, context) =>
    flow(task, context).catch((error: Error) => (caught.push(error), Promise.reject(error))),
  );
  const all = await valueFleet({ machines: [handler], settings });
  const task = await all.fleet.submit(type, null, { name: 'one' });
  await all.pass(SECOND);
  const send = async (...list) => {
    for (const message of list) await all.fleet.send(task.id, message);
    await all.pass(SECOND);
  };
  const kept = async () => (await all.fleet.tasks({ type: 'order:refused', status: 'failed' })).tasks;
  const correct = () => (code.accepts = () => true);
  return { ...all, type, task, code, caught, send, kept, correct };
}

test('the handler gets the next valid message, and the invalid one is listed under failures', async () => {
  const { fleet, task, send, caught } = await order();
  await send(bad);
  expect(await task.status()).toBe('suspended');
  for (const filter of [{}, { type: 'order' }, { type: 'order:refused' }])
    expect((await fleet.failures(filter)).groups).toMatchObject([
      {
        type: 'order:refused',
        count: 1,
        rootCause: { code: 'INVALID' },
        example: { payload: bad, target: task.id },
      },
    ]);
  await send(good);
  expect([await task.outcome(), caught]).toEqual([expect.objectContaining({ result: good }), []]);
  expect(await task.outcome()).not.toHaveProperty('unread');
});

test('the sender of a request gets the error, and a retry warns of that', async () => {
  const { fleet, task, kept, correct } = await order();
  await expect(fleet.request(task.id, bad)).rejects.toMatchObject({ code: 'INVALID' });
  correct();
  const warnings: string[] = [];
  await fleet.retry((await kept())[0].id, { onWarning: (each) => warnings.push(each) });
  expect([await task.result(), warnings.length]).toEqual([bad, 1]);
});

test('the wait keeps its deadline', async () => {
  const { task, send, pass } = await order((_, { receive }) => receive('payment', { timeoutMs: MINUTE }));
  await pass(50 * SECOND);
  await send(bad);
  await pass(10 * SECOND);
  expect([await task.status(), await task.result()]).toEqual(['completed', null]);
});

test('an invalid message wins no race, and a replay does not take it after the schema has changed', async () => {
  const { task, send, pass, correct } = await order(async (_, { receive, sleep }) => {
    const stop = new AbortController();
    const first = await Promise.race([
      receive('payment', { signal: stop.signal }),
      sleep('patience', 10 * SECOND).then(() => 'late'),
    ]);
    stop.abort();
    await sleep('replay', 5 * MINUTE);
    return first;
  });
  await send(bad);
  await pass(MINUTE);
  correct();
  expect(await task.result()).toBe('late');
});

const retries = {
  'of the kept message': ({ fleet }, id) => fleet.retry(id),
  'of the recipient': ({ fleet, task }) => fleet.retry(task.id),
  'of the type': ({ fleet }) => fleet.retryMany({ type: 'order' }),
  'of the cause': async ({ fleet }) => fleet.retryMany({ cause: (await fleet.failures()).groups[0].cause }),
};

test.for(Object.keys(retries))('a retry %s delivers it once, also to a cold task', async (name) => {
  const all = await order(
    async (_, { receive }) => [await receive('first'), await receive('second', { timeoutMs: MINUTE })],
    { coldAfterMs: SECOND, warmBytes: 1 },
  );
  const long = { ...bad, note: textOf(6_000) };
  await all.send(long);
  await all.pass(2 * MINUTE);
  expect(all.state.tasks.peek(all.task.id).cold).toBeDefined();
  const [{ id }] = await all.kept();
  all.correct();
  await retries[name](all, id);
  await expect(all.fleet.retry(id)).rejects.toMatchObject({ code: 'CONFLICT' });
  expect(await all.task.result()).toEqual([long, null]);
  expect([await all.fleet.handle(id).status(), (await all.fleet.failures()).total]).toEqual(['completed', 0]);
});

test('a retry before the correction keeps the message again', async () => {
  const { fleet, send, kept, pass } = await order();
  await send(bad);
  expect(await fleet.retryMany({ type: 'order:refused' })).toMatchObject({ count: 1 });
  await pass(SECOND);
  expect(await kept()).toMatchObject([{ payload: bad }]);
});

test('large and exact values come back as they were sent', async () => {
  const { fleet, type, task, code, pass, correct } = await order();
  const message = { ...good, at: new Date(5), note: textOf(100_000) };
  // The sender's schema accepts what the agent's then refuses.
  let checks = 0;
  code.accepts = () => (checks += 1) === 1;
  await fleet.named(type, 'one').send(message);
  await pass(5 * MINUTE);
  correct();
  await fleet.retry(task.id);
  expect(await task.result()).toEqual(message);
});

test('a retry reaches the successor, and is refused once the recipient has ended', async () => {
  const { fleet, task, send, kept, correct, pass } = await order(async ({ payload }, context) => {
    const message = await context.receive('payment');
    return payload === null ? context.continueAsNew('next') : message;
  });
  await send(bad, bad, good);
  const [first, second] = await kept();
  correct();
  await fleet.retry(first.id);
  await pass(SECOND);
  expect(await task.result()).toEqual(bad);
  await expect(fleet.retry(second.id)).rejects.toMatchObject({ code: 'CONFLICT' });
  expect(await fleet.retryMany({ type: 'order' })).toMatchObject({ count: 0 });
  await fleet.delete(task.id);
  expect((await fleet.tasks()).tasks).toEqual([]);
});

test('a flood neither blocks the valid message nor grows without limit', async () => {
  const { fleet, task, send, pass } = await order();
  for (let round = 0; round < 3; round += 1) {
    await Promise.all(Array.from({ length: 400 }, () => fleet.send(task.id, bad)));
    await pass(SECOND);
  }
  await send(good);
  expect([await task.result(), (await fleet.failures()).total]).toEqual([good, REFUSED_KEPT_MAX]);
});

test('a schema that meets an outage makes the task wait, and refuses nothing', async () => {
  const { task, code, send, kept, caught, pass, correct } = await order();
  code.accepts = () => {
    throw new RetryLater({ afterMs: SECOND });
  };
  await send(good);
  await pass(MINUTE);
  correct();
  expect([await task.result(), await kept(), caught]).toEqual([good, [], []]);
});

test('a schema that throws fails the task outside the handler, and skip drops the message', async () => {
  const { fleet, task, code, send, kept, caught } = await order();
  code.accepts = (amount) => (amount as number).toFixed() !== '';
  await send(bad, good);
  expect([await task.outcome(), await kept(), caught]).toMatchObject([
    { error: { name: 'TypeError' } },
    [],
    [],
  ]);
  await fleet.retry(task.id, { skip: true });
  expect(await task.result()).toEqual(good);
});

test('a stored run that has caught a refusal gets that error again, although the schema now accepts the message', async () => {
  const { task, send, correct, pass } = await order(async (_, context) => {
    const attempt = workflowOf(context);
    if (attempt.saved.size === 0) {
      const [sent] = attempt.messages;
      if (sent === undefined) return await attempt.suspend({}, {});
      const message = { number: sent.number, at: sent.at, type: sent.type };
      const journal = { after: 0, order: 1, startedAt: sent.at, message, mark: 'refused' };
      const record = { name: 'payment', kind: 'receive', value: bad, tookMs: 0, journal };
      await attempt.suspend({ values: [record], read: [sent.number] }, { at: sent.at + MINUTE });
    }
    return await context.receive('payment').catch(({ code }) => code);
  });
  await send(bad);
  correct();
  await pass(MINUTE);
  expect(await task.result()).toBe('INVALID');
});

test('the explanations of the run and of the kept message tell of each other', async () => {
  const { fleet, task, send, kept } = await order();
  await send(bad, bad);
  expect((await fleet.explain(task.id)).text).toContain('has refused 2 messages');
  expect((await fleet.explain((await kept())[0].id)).text).toContain(`keeps a message that task ${task.id}`);
});
