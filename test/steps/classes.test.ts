/** The class of an error decides how often work is tried. */
import { describe, expect, test } from 'vitest';
import { defineActor, defineTask, defineWorkflow, DoNotRetry } from '../../src/index.ts';
import { HOUR, MINUTE, outage, previousFormat, SECOND } from './outage.ts';

const failure = (fields = {}) => Object.assign(new Error('failed'), fields);
const refused = () => failure({ code: 'ECONNREFUSED' });
const http = (status) => () => failure({ status });
class Declined extends Error {}
const work = defineWorkflow('work', { errors: { Declined } });
const job = defineTask('job', { errors: { Declined } });
const flow = (body) => work.handle((_, context) => body(context));

test("a step's record has the class of its last try, and the worst class of all", async () => {
  const errors = [refused(), failure({ status: 504 })];
  const { fleet, pass } = await outage(() => [
    flow(({ step }) => step('a', () => Promise.reject(errors.shift() ?? refused()))),
  ]);
  const { id } = await fleet.submit(work);
  await pass(10 * MINUTE);
  const { saved } = await fleet.workflow(id, { value: 'a' });
  expect(saved[0].value).toMatchObject({ class: 'notReached', worst: 'outcomeUnknown' });
});

const hosts = {
  step: (fail, options) => [[flow(({ step }) => step('a', fail, options))], { type: 'work' }],
  child: (fail, options) => [
    [flow(({ call }) => call('a', job.task(null, options))), job.handle(fail)],
    { type: 'work' },
  ],
  task: (fail, options) => [[job.handle(fail)], { type: 'job', ...options }],
};

/** Plays work whose try number n throws `errorOf(n)`, until it has failed. */
async function played(host, errorOf, options?, settings?) {
  const site = await outage(() => ({}), settings);
  const times: number[] = [];
  const [tasks, task] = hosts[host](
    () => Promise.reject(errorOf(times.push(site.world.now)) as Error),
    options,
  );
  await site.join('other', tasks);
  const { status } = await (await site.fleet.submit(task)).outcome();
  expect(status).toBe('failed');
  return { tries: times.length, tookMs: times.at(-1) - times[0] };
}

test.each([
  ['step', 'a refused connection', refused],
  ['step', 'HTTP 401', http(401)],
  ['child', 'HTTP 504', http(504)],
  ['task', 'a refused connection', refused],
  ['task', 'HTTP 429', http(429)],
  ['task', 'HTTP 503', http(503)],
  ['step', 'a backoff', failure, { backoff: { firstMs: 10 } }],
  ['child', 'a backoff', failure, { backoff: { firstMs: 10 } }],
  ['task', 'a backoff', refused, { backoff: { firstMs: 10 } }],
])('a %s with %s is tried for an hour', async (host, _, errorOf, options?) => {
  const { tookMs } = await played(host, errorOf, options);
  expect(tookMs).toBeGreaterThanOrEqual(HOUR);
  expect(tookMs).toBeLessThan(2 * HOUR);
});

test.each([
  ['step', 'HTTP 402', 4, http(402)],
  ['child', 'HTTP 402', 4, http(402)],
  ['task', 'HTTP 402', 4, http(402)],
  ['task', 'HTTP 504', 4, http(504)],
  ['task', 'HTTP 404', 4, http(404)],
  ['step', 'a count', 2, http(402), { retries: 1 }],
  ['child', 'a count', 6, http(402), { maxRetries: 5 }],
  ['task', 'a count', 2, refused, { maxRetries: 1 }],
  ['task', 'a count that equals the default', 4, refused, { maxRetries: 3 }],
  ['task', "the fleet's count", 3, refused, {}, { maxRetries: 2 }],
  ['task', 'the previous format', 4, refused, {}, previousFormat],
])('a %s with %s has %i tries within half a minute', async (host, _, count, errorOf, options?, settings?) => {
  const { tries, tookMs } = await played(host, errorOf, options, settings);
  expect(tries).toBe(count);
  expect(tookMs).toBeLessThan(30 * SECOND);
});

test.each([{ maxRetries: 3 }, () => ({ maxRetries: 3 })])(
  "a type's count of 3 wins: %o",
  async (defaults) => {
    let tries = 0;
    const counted = defineTask('job', { defaults }).handle(() => ((tries += 1), Promise.reject(refused())));
    const { fleet } = await outage(() => [counted]);
    await (await fleet.submit({ type: 'job' })).outcome();
    expect(tries).toBe(4);
  },
);

test('retryAfter wins over the class', async () => {
  const retryAfter = ({ status }) => (status === 402 ? SECOND : false);
  expect((await played('step', (n) => http(n < 9 ? 402 : 503)(), { retryAfter })).tries).toBe(9);
});

test.each(['step', 'child'])('another class gives a %s three more retries', async (host) => {
  expect((await played(host, (n) => http(n === 4 ? 503 : 400)())).tries).toBe(8);
});

test("a schedule's task is patient only until the next tick", async () => {
  const { fleet, pass } = await outage(() => [job.handle(() => Promise.reject(refused()))]);
  await fleet.schedule('export', { everyMs: 20 * MINUTE, task: { type: 'job' } });
  await pass(61 * MINUTE);
  const { tasks } = await fleet.tasks({ type: 'job' });
  const failed = tasks.filter(({ status }) => status === 'failed');
  expect([tasks.length, failed.length]).toEqual([3, 2]);
  for (const { attempt } of failed) expect(attempt).toBeGreaterThan(9);
});

describe.each(['step', 'child', 'task'])('in a %s', (host) => {
  const group = (...errors) => new AggregateError(errors);
  test.each([
    ['a cause', () => failure({ cause: failure({ cause: new Declined() }) })],
    ['a cause that forbids retries', () => failure({ cause: new DoNotRetry('no') })],
    ['all members of a group', () => group(new Declined(), new DoNotRetry('no'))],
    ['a suppressed error', () => new SuppressedError(failure(), new Declined())],
    ['a suppressing error', () => new SuppressedError(new Declined(), failure())],
  ])('%s can be an answer', async (_, errorOf) => {
    expect((await played(host, errorOf)).tries).toBe(1);
  });

  test('one member of a group is no answer', async () => {
    const errorOf = (n) => (n === 1 ? group(new Declined(), failure()) : new Declined());
    expect((await played(host, errorOf)).tries).toBe(2);
  });
});

describe("an invalid request in an actor's call", () => {
  async function wallet(body, send = (actor) => actor.send('topUp')) {
    const card = { isExpired: true };
    const charge = () => (card.isExpired ? Promise.reject(http(402)()) : 'charged');
    const type = defineActor('wallet', {
      state: () => ({ balance: 0 }),
      methods: {
        topUp: async (context) => (await body(context, charge), (context.state.balance += 10)),
        remind: ({ reminders }) => reminders.set('topUp', { delayMs: SECOND }),
        balance: ({ state }) => state.balance,
      },
    });
    const { fleet, pass } = await outage(() => [
      type.handle(),
      job.handle(({ payload }) => payload && charge()),
    ]);
    const actor = fleet.actor(type, 'ada');
    await send(actor);
    await pass(MINUTE);
    card.isExpired = false;
    const [{ status }] = (await fleet.tasks({ type: 'wallet' })).tasks;
    return { fleet, actor, status, kept: (await fleet.tasks({ type: 'wallet:refused' })).tasks };
  }
  const inStep = ({ step }, charge) => step('charge', charge);

  test.each([
    ['a step', inStep],
    ['a child', ({ call }) => call('charge', job.task(true))],
    ['a step that nobody awaits', ({ step }, charge) => void step('charge', charge)],
    ['two steps', ({ step }, charge) => Promise.all([step('a', charge), step('b', charge)])],
    ['a reminder', inStep, (actor) => actor.call('remind')],
  ])('in %s leaves the actor running, and a retry delivers the call', async (_, body, send?) => {
    const { fleet, actor, status, kept } = await wallet(body, send);
    expect([status, kept.map((each) => each.status)]).toEqual(['suspended', ['failed']]);
    expect(await actor.call('balance')).toBe(0);
    await fleet.retry(kept[0].id);
    expect(await actor.call('balance')).toBe(10);
  });

  test('reaches a caller that waits, and is not kept', async () => {
    const call = (actor) =>
      expect(actor.call('topUp', undefined, { timeoutMs: MINUTE })).rejects.toMatchObject({ status: 402 });
    expect(await wallet(inStep, call)).toMatchObject({ status: 'suspended', kept: [] });
  });

  test.each([
    ['a completed step', ({ step }, charge) => step('a', () => 1).then(() => step('b', charge))],
    [
      'a step that still runs',
      ({ step }, charge) =>
        Promise.all([
          step('a', () => new Promise(() => undefined), { timeoutMs: 45 * SECOND }),
          step('b', charge),
        ]),
    ],
    ['a completed child', ({ call }) => call('both', [job.task(false), job.task(true)])],
  ])('fails the actor after %s', async (_, body) => {
    expect(await wallet(body)).toMatchObject({ status: 'failed', kept: [] });
  });
});
