/** How answers are kept and delivered: to their callers alone, after their commit, through faults, and within bounds. */
import { describe, expect, test, vi } from 'vitest';
import { canonical } from '../../../src/domain/checks/state-hash.ts';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { seedsOf } from '../../support/sample.ts';
import { add, desk, deskHandler, outcomesOf, requestFleet, times } from '../support/request-fleet.ts';
import { MINUTE, SECOND, textOf, throughPages } from '../support/value-fleet.ts';

const keyed = (idempotencyKey: unknown) => ({ idempotencyKey: String(idempotencyKey) });
const gone = { code: 'NOT_FOUND', message: expect.stringContaining('no longer kept') };

/** Records every message as text, and loses the pushes of answers while `losesAnswers` is set. */
function tap({ broker }) {
  const network = { losesAnswers: false, messages: [] };
  const route = broker.publish.bind(broker);
  vi.spyOn(broker, 'publish').mockImplementation((link, message) => {
    const text = Buffer.from(message.data).toString();
    network.messages.push({ subject: message.subject, text });
    if (!network.losesAnswers || !text.includes('replied')) route(link, message);
  });
  return network;
}

describe('delivery', () => {
  test('neither a ticket nor an answer is on a public subject, or in a view', async () => {
    const { fleet, one, world, events, task, pass } = await requestFleet();
    const { messages } = tap(world);
    await fleet.named(desk, 'two').request(add, { orStart: 987_654_320, ...keyed('a') });
    await Promise.allSettled([one.request({ type: 'refuse' })]);
    await pass(SECOND);
    const published = messages.filter(({ subject }) => subject.includes('.event.'));
    const shown = JSON.stringify([published, await fleet.workflow(task.id)]);
    expect(shown).toContain('task.messaged');
    for (const secret of [
      '987654321',
      'it is packed',
      ...events('task.messaged').map(({ request }) => request.ticket),
    ])
      expect(shown).not.toContain(secret);
  });

  test('no answer leaves before its entry is committed', async () => {
    const held = async (_, { accept }) => {
      const { reply } = await accept('only');
      ledger.holdNextAppend('ada');
      await reply(1);
    };
    const { fleet, ledger, pass } = await requestFleet({ tasks: { held } });
    const answers = [];
    const answered = fleet
      .named('held', 'x')
      .request(1, { orStart: null })
      .then((each) => answers.push(each));
    await pass(200);
    expect(answers).toEqual([]);
    ledger.releaseHeld();
    await answered;
  });

  test('the next leader gives an answer whose push was lost, although its task is no longer kept', async () => {
    const { fleet, world, pass, state } = await requestFleet({ ids: ['ada', 'bob'] });
    const network = Object.assign(tap(world), { losesAnswers: true });
    const task = await fleet.submit(desk, 4, { keepMs: 1 });
    const answer = fleet.request(task.id, add);
    await task.send({ type: 'end' });
    await pass(MINUTE);
    expect(state.tasks.has(task.id)).toBe(false);
    await fleet.elect();
    network.losesAnswers = false;
    expect(await answer).toBe(5);
  });

  test('an answer outlasts an outage that is longer than its time', async () => {
    const { one, world, pass, hostOf, join } = await requestFleet();
    const network = Object.assign(tap(world), { losesAnswers: true });
    const answer = one.request(add);
    await pass(SECOND);
    hostOf('ada').crash();
    network.losesAnswers = false;
    await pass(5 * MINUTE);
    await join('bob');
    expect(await answer).toBe(1);
  });

  test('a client in JSON gets the answer of its own ticket, which no other request can use', async () => {
    const { ask, task } = await requestFleet();
    const request = { id: task.id, message: add, ticket: 'a-ticket-of-my-own' };
    const wait = (ticket: string) =>
      ask('api.send', { session: ticket, request: 1, numbers: [1], waits: [{ ticket }] });
    expect(await ask('api.send', request)).toEqual({ id: task.id, number: 1, isStarted: false });
    expect((await wait(request.ticket)).results).toEqual([{ id: task.id, status: 'replied', value: 1 }]);
    expect((await wait('some-other-ticket')).refusals).toMatchObject([gone]);
    expect(await ask('api.send', request)).toMatchObject({ code: 'CONFLICT' });
    const twin = { ...request, ticket: 'twice-in-one-list' };
    expect(await ask('api.send', { messages: [twin, twin] })).toMatchObject({ code: 'CONFLICT' });
    expect(await ask('api.send', { ...request, ticket: 'short' })).toMatchObject({
      fields: [{ field: 'ticket' }],
    });
  });

  test.each(seedsOf({ large: 40, small: 3 }))(
    'every request is taken once and gets its own answer, under all faults (seed %i)',
    async (seed) => {
      const { joinFleet, connectFleet, trouble, sleep, settled, report } = simulateFleet({
        seed,
        crashes: 0.02,
      });
      for (const id of ['a', 'b', 'c']) await joinFleet({ id, slots: 2, tasks: [deskHandler()] });
      const fleet = await connectFleet({ timeoutMs: 110 * SECOND });
      await fleet.submit(desk, 0, { name: 'one', maxRetries: 100 });
      const one = fleet.named(desk, 'one');
      const lanes = times(4).map(async (lane) => {
        const counts = [];
        for (const i of times(8)) {
          const options = lane % 2 === 0 ? keyed([lane, i]) : {};
          counts.push(await one.request(add, options));
          if (i === lane) await one.send({ type: 'continue' });
          await sleep(SECOND);
          if (lane === 0) expect(await one.request(add, options)).toBe(counts[i]);
        }
        expect(counts).toEqual(counts.toSorted((a, b) => a - b));
        return counts;
      });
      await trouble({ forMs: 20 * SECOND });
      const all = (await settled(Promise.all(lanes))).flat();
      expect(all.toSorted((a, b) => a - b)).toEqual(times(32).map((i) => i + 1));
      expect(report().problems).toEqual([]);
    },
  );
});

describe('an idempotency key', () => {
  test('gives every client the first answer for as long as it lives', async () => {
    const { one, connectFleet, pass, keptAnswers } = await requestFleet({
      settings: { idempotencyWindowMs: 2 * MINUTE },
    });
    const other = (await connectFleet()).named(desk, 'one');
    expect(await Promise.all([one, other].map((each) => each.request(add, keyed('a'))))).toEqual([1, 1]);
    await one.send({ type: 'continue' });
    await pass(3 * MINUTE);
    await one.send({ type: 'end' });
    expect([await one.result(), await other.request(add, keyed('a'))]).toEqual([1, 1]);
    await pass(3 * MINUTE);
    await one.send(add, { orStart: 0 });
    await pass(SECOND);
    expect(keptAnswers()).toBe(0);
  });

  test('gives no answer to another message, or to a plain one', async () => {
    const { one, task } = await requestFleet();
    await one.request(add, keyed('asked'));
    await one.send(add, keyed('sent'));
    expect(await one.send(add, keyed('asked'))).toEqual({ id: task.id, number: 1, isStarted: false });
    await expect(one.request({ type: 'echo' }, keyed('asked'))).rejects.toThrow('with a different request');
    await expect(one.request(add, keyed('sent'))).rejects.toThrow('a message that has no answer');
  });

  test.each([
    ['memory', 7_000],
    ['the value stream', 15_000],
  ])('whose answer has given way in %s gets an error, and no second call', async (_, bytes) => {
    const { one, events } = await requestFleet({ settings: { keptBytesMax: 1_000_000, coldAfterMs: 0 } });
    const make = (i: number) => one.request({ type: 'make', bytes }, keyed(i));
    for (const i of times(20)) await make(i);
    await expect(make(0)).rejects.toMatchObject(gone);
    expect([await make(18), events('task.messaged').length]).toEqual([textOf(bytes, 18), 20]);
  });
});

describe('storage', () => {
  test('an answer goes with the next request of its caller, or after two minutes', async () => {
    const { one, pass, keptAnswers } = await requestFleet();
    await Promise.all(times(5).map(() => one.request(add)));
    await pass(MINUTE);
    await one.request(add);
    await pass(2 * MINUTE - SECOND);
    expect(keptAnswers()).toBe(1);
    await pass(15 * SECOND);
    expect(keptAnswers()).toBe(0);
  });

  test('requests and answers may be large values, and survive a snapshot', async () => {
    const { one, pass, state, task } = await requestFleet();
    const message = { type: 'echo', text: textOf(100_000) };
    const held = outcomesOf([one.request({ type: 'hold' })]);
    expect(await one.request(message, keyed('a'))).toEqual(message);
    expect(await one.request({ type: 'make', bytes: 200_000 })).toBe(textOf(200_000, 2));
    await pass(SECOND);
    const { openRequests, dueAnswers, keyedAnswers, bytes } = state;
    expect([openRequests, dueAnswers, keyedAnswers].map(({ byTicket }) => byTicket.size)).toEqual([1, 1, 1]);
    expect(throughPages(state)).toMatchObject({ openRequests, dueAnswers, keyedAnswers, bytes });
    await pass(3 * MINUTE);
    expect([state.values.size, await one.request(message, keyed('a'))]).toEqual([1, message]);
    await task.cancel();
    await held;
  });

  test('an answer above the limit fails the task with its size', async () => {
    const { one, task } = await requestFleet();
    expect(await outcomesOf([one.request({ type: 'make', bytes: 400_000 })])).toEqual(['failed']);
    expect((await task.outcome()).error).toMatchObject({
      code: 'TOO_LARGE',
      message: expect.stringContaining('the answer has'),
    });
  });

  test('deleting a task removes its open requests, and the answers of its whole chain', async () => {
    const { fleet, one, task, state, pass } = await requestFleet();
    await one.request({ type: 'echo', text: 'personal' }, keyed('a'));
    await outcomesOf(['continue', 'make', 'break'].map((type) => one.request({ type, bytes: 50_000 })));
    await fleet.delete(task.id);
    await pass(SECOND);
    expect(canonical(state)).not.toContain('personal');
    expect([state.values.size, state.openRequests.byTicket.size]).toEqual([0, 0]);
    await expect(one.request({ type: 'echo', text: 'personal' }, keyed('a'))).rejects.toMatchObject(gone);
  });

  test('a cold task takes a request, and answers one that it had accepted', async () => {
    const pair = async (_, { accept }) => {
      const [first, second] = [await accept('first'), await accept('second')];
      await Promise.all([first.reply(second.message), second.reply(first.message)]);
    };
    const { fleet, pass, state } = await requestFleet({
      tasks: { pair },
      settings: { coldAfterMs: SECOND, warmBytes: 1 },
    });
    const { id } = await fleet.submit({ type: 'pair' });
    const first = fleet.request(id, textOf(3_000));
    await pass(30 * SECOND);
    expect(state.tasks.get(id).cold).toBeDefined();
    expect([await fleet.request(id, 'b'), await first]).toEqual([textOf(3_000), 'b']);
  });

  test('answers that fill the fleet are not dropped early, and work goes on when they have expired', async () => {
    const { one, fleet, pass, state } = await requestFleet({ settings: { keptBytesMax: 400_000 } });
    const all = Promise.all(times(100).map(() => one.request({ type: 'make', bytes: 7_000 })));
    await pass(30 * SECOND);
    await expect(fleet.submit({ type: 'echo' })).rejects.toMatchObject({ code: 'LIMIT_REACHED' });
    expect(await all).toEqual(times(100).map((i) => textOf(7_000, i)));
    await pass(3 * MINUTE);
    expect([
      state.dueAnswers.bytes,
      await (await fleet.submit({ type: 'echo', payload: 1 })).result(),
    ]).toEqual([0, 1]);
  });
});
