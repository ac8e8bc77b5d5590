/** `fleet.check` replays the open workflows on new code, has no effect, and says what the deployment will do. */
import { describe, expect, test } from 'vitest';
import { createMachine } from 'xstate';
import { z } from 'zod';
import { defineActor, defineTask, defineWorkflow, RetryLater } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { DEFAULT_FLEET } from '../../src/sdk/options/defaults.ts';
import { recordOf } from '../../src/wire/encoding/entry.ts';
import { DAY, HOUR, MINUTE, stage } from '../simulation/support/workflow-stage.ts';
import { lenient } from '../support/lenient.ts';

const none = { follows: 0, adds: 0, diverges: 0, refused: 0, undecided: 0 };
const never = () => new Promise(() => undefined);

/** Runs tasks of `work` with these payloads until they wait. `code` gives the handler after a deployment, in which `isNew` is true. */
async function opened(work, { payloads = [null], before = {}, ...staged } = {}) {
  const effects = [];
  const simulation = await stage({ child: (_, { sleep }) => sleep('work', 2 * MINUTE) }, staged);
  const { fleet, worker, pass, sleep: io } = simulation;
  const code = (options = {}, isNew = true) =>
    defineWorkflow('order', { ...lenient, ...options }).handle((task, context) => {
      const act = (name) => context.step(name, () => (effects.push(name), name));
      const wait = () => context.receive('go', { type: 'go' });
      return work(Object.assign(Object.create(context), { act, wait, io, isNew, task }));
    });
  const agent = await worker('old', [code(before, false)]);
  const tasks = await fleet.submitMany(
    payloads.map((payload) => ({ type: 'order', payload, maxRetries: 0 })),
  );
  await pass(10 * MINUTE);
  effects.length = 0;
  return { ...simulation, agent, tasks, effects, code };
}

/** The types of the events that are appended from now on. */
async function appended({ world, pass }) {
  const types = [];
  world.ledger(DEFAULT_FLEET).stream.consume(1, {
    hear: ({ sequence, data }) =>
      types.push(...(recordOf(sequence, data).entry?.events ?? []).map(({ type }) => type)),
    gone: () => undefined,
  });
  await pass(1_000);
  types.length = 0;
  return types;
}

const withAudit = async ({ act, wait, isNew }) => {
  if (isNew) await act('audit');
  await act('pay');
  await wait();
};

/** Each with the verdict, the place, the handler, and the options of the new type. */
const deployments = {
  'unchanged code': ['follows', null, ({ act, wait }) => act('pay').then(wait)],
  'a step after the open wait': [
    'follows',
    null,
    ({ act, wait, isNew }) => wait().then(() => isNew && act('mail')),
  ],
  'a step beside the open wait': [
    'follows',
    null,
    ({ act, wait, isNew }) => Promise.all([isNew && act('mail'), wait()]),
  ],
  'plain I/O before a record': [
    'follows',
    null,
    ({ act, wait, io }) => Promise.all([wait(), io(0).then(() => act('pay'))]),
  ],
  'children, a caught failure and a timeout': [
    'follows',
    null,
    async ({ call, step, receive, wait }) => {
      await call('parts', [{ type: 'child' }, { type: 'child' }]);
      await step('try', () => Promise.reject(new Error('no'))).catch(() => null);
      await receive('approval', { type: 'yes', timeoutMs: 1_000 });
      await wait();
    },
  ],
  'an added step': ['diverges', 'pay', withAudit],
  'an added step that is listed': ['adds', 'audit', withAudit, { changed: ['audit'] }],
  'a removed step': [
    'diverges',
    'mail',
    async ({ act, wait, isNew }) => (isNew || (await act('mail')), wait()),
  ],
  'a removed step that is listed': [
    'follows',
    null,
    async ({ act, wait, isNew }) => (isNew || (await act('mail')), wait()),
    { changed: ['mail'] },
  ],
  'a guarded step': [
    'follows',
    null,
    ({ act, wait, task }) => withAudit({ act, wait, isNew: task.startVersion >= 2 }),
    { version: 2 },
  ],
  'a way around the open wait': ['diverges', 'go', ({ act, wait, isNew }) => (isNew ? act('ship') : wait())],
  'an early return': ['diverges', 'pay', ({ act, wait, isNew }) => (isNew ? null : act('pay').then(wait))],
  'an error': [
    'diverges',
    'go',
    ({ act, wait, isNew }) => act('pay').then((paid) => (isNew ? paid.card.id : wait())),
  ],
  'another recipient': [
    'diverges',
    'tell',
    ({ send, wait, isNew }) =>
      send('tell', { type: 'child', name: isNew ? 'b' : 'a', orStart: 0 }, 1).then(wait),
  ],
  'a schema that refuses the last record': [
    'diverges',
    'price',
    ({ step, wait, isNew }) =>
      Promise.all([wait(), step('price', () => 12, { schema: isNew ? z.string() : z.number() })]),
  ],
  'a name that is used twice': [
    'refused',
    null,
    async ({ act, wait, isNew }) => (await act('pay'), isNew && (await act('pay')), wait()),
  ],
};

test.each(Object.entries(deployments))(
  'the check agrees with the deployment of %s',
  async (_name, [verdict, place, work, options]) => {
    const { fleet, agent, worker, pass, tasks, effects, code } = await opened(work, {
      before: { replay: 'strict' },
    });
    const handler = code(Object.assign({ replay: 'strict' }, options));
    const { ok, counts, groups } = await fleet.check(handler);
    expect({ ok, counts, effects }).toEqual({
      ok: verdict === 'follows' || verdict === 'adds',
      counts: { ...none, [verdict]: 1 },
      effects: [],
    });
    const [{ expected, instead, reason }] = groups;
    expect((expected ?? instead)?.name ?? null).toBe(place);

    await agent.leave();
    await worker('new', [handler]);
    await tasks[0].send({ type: 'go' });
    await pass(5 * MINUTE);
    const { status, diverged, error } = await fleet.task(tasks[0].id);
    expect(status).toBe({ diverges: 'suspended', refused: 'failed' }[verdict] ?? 'completed');
    if (!ok) expect([(diverged ?? error).message.startsWith(reason), effects]).toEqual([true, []]);
    if (verdict === 'adds') expect(effects[0]).toBe(place);
  },
);

test('a type without the option is checked by the strict rule, and equal places form one group', async () => {
  const { fleet, tasks, code } = await opened(
    async ({ act, wait, isNew, task: { payload } }) => {
      await act(isNew && payload > 0 ? `bill-${payload}` : `charge-${payload}`);
      await wait();
    },
    { payloads: [0, 1, 2, 3, 4, 5, 6, 7] },
  );
  const { groups } = await fleet.check(code());
  expect(groups).toMatchObject([
    { type: 'order', version: 1, isStrict: false, verdict: 'diverges', count: 7, examples: { length: 5 } },
    { verdict: 'follows', count: 1, reason: null, examples: [{ id: tasks[0].id, name: null }] },
  ]);
  expect(groups[0].reason).toMatch(/^the handler begins step bill-(\d) without reaching step charge-\1$/);
});

test('it writes nothing, wakes nothing, and delivers no end once every record has been begun', async () => {
  const reached = [];
  const simulation = await opened(async (context) => {
    const { act, wait, isNew, sleep } = context;
    if (isNew) {
      context.write('out');
      context.log('line');
      context.tag('checked:yes');
      context.progress(0.5);
      void context.save('status', 'new');
    }
    const paid = act('pay').then(() => isNew && reached.push('pay'));
    const waits = [wait(), sleep('limit', HOUR)].map((each) => each.then(() => reached.push('wait')));
    if (isNew) {
      void act('mail');
      void context.send('tell', { type: 'child', name: 'a', orStart: 0 }, 1);
      void context.start('other', { type: 'child' });
      void context.call('part', { type: 'child' });
    }
    await Promise.all([paid, ...waits]);
  });
  const { fleet, agent, tasks, effects, code, pass } = simulation;
  await agent.leave();
  await tasks[0].send({ type: 'go' });
  await pass(2 * HOUR);
  const events = await appended(simulation);
  expect((await fleet.check(code())).counts).toEqual({ ...none, follows: 1 });
  await pass(MINUTE);
  expect([events.filter((type) => type.startsWith('task.')), effects, reached]).toEqual([[], [], []]);
});

test('it skips and counts tasks with checkpoints, or without a recorded step or wait', async () => {
  const ran = [];
  const { fleet, code } = await opened(
    async ({ act, wait, save, saved, isNew, task: { payload } }) => {
      if (isNew) ran.push(payload);
      if (payload === 'plain') return never();
      if (payload === 'saves') await save('done', 1);
      if (payload !== 'reads' || saved.pay === undefined) await act('pay');
      return wait();
    },
    { payloads: ['plain', 'saves', 'reads'] },
  );
  await fleet.submit({ type: 'order', payload: 'later', delayMs: DAY });
  expect(await fleet.check(code())).toMatchObject({
    ok: true,
    counts: none,
    skipped: { checkpoints: 2, withoutSteps: 2 },
  });
  expect(ran).toEqual(['reads']);
});

test('it reads large values and long histories, also of a task that has gone cold', async () => {
  const large = 'x'.repeat(1_500_000);
  const seen = [];
  const simulation = await opened(
    async ({ step, receive, wait, isNew, task }) => {
      let length = task.payload.length + (await step('large', () => `${large}y`)).length;
      for (let i = 0; i < 40; i += 1) length += (await step(`part-${i}`, () => `${i}`.padEnd(30_000))).length;
      length += (await receive('document', { type: 'document' })).text.length;
      if (isNew) seen.push(length);
      await wait();
    },
    { payloads: [large.slice(1_200_000)] },
  );
  const { fleet, tasks, code, pass } = simulation;
  await tasks[0].send({ type: 'document', text: `${large}zz` });
  await tasks[0].send({ type: 'unread', text: `${large}zzz` });
  await pass(DAY);
  const events = await appended(simulation);
  expect((await fleet.check(code())).counts).toEqual({ ...none, follows: 1 });
  expect([seen, events.filter((type) => type.startsWith('task.'))]).toEqual([[4_500_003], []]);
});

test('it pages through many tasks, with a bounded number of replays at once', async () => {
  let [open, most] = [0, 0];
  const { fleet, code } = await opened(
    async ({ act, wait, isNew, signal }) => {
      if (isNew) most = Math.max(most, (open += 1));
      if (isNew) signal.addEventListener('abort', () => (open -= 1));
      await withAudit({ act, wait, isNew });
    },
    { payloads: Array.from({ length: 600 }, () => null), slots: 100 },
  );
  const shown = [];
  const { counts } = await fleet.check(code(), { onProgress: (...progress) => shown.push(progress) });
  expect([counts.diverges, shown.length, shown.at(-1), open]).toEqual([600, 600, [600, 600], 0]);
  expect(most).toBeLessThanOrEqual(200);
});

describe('trouble in one task', () => {
  const troubles = {
    hangs: [never, 'the handler has not reached step pay within 1 min'],
    defers: [
      () => Promise.reject(new RetryLater({ afterMs: 1_000, message: 'busy' })),
      'the handler puts the task off: busy',
    ],
    rejects: [() => void Promise.reject(new Error('lost')), 'the handler leaves an error unhandled: lost'],
  };
  const troubled = (trouble) =>
    opened(
      async ({ act, wait, isNew, task }) => {
        if (isNew && task.payload) await trouble(task);
        await act('pay').then(wait);
      },
      { payloads: [true, false] },
    );

  test.each(Object.entries(troubles))(
    'a handler that %s leaves it undecided',
    async (_name, [trouble, reason]) => {
      const { fleet, code } = await troubled(trouble);
      expect(await fleet.check(code())).toMatchObject({
        ok: true,
        counts: { ...none, follows: 1, undecided: 1 },
        groups: [{ reason }, {}],
      });
    },
  );

  test('a task that ends meanwhile is no finding', async () => {
    const { fleet, code } = await troubled(({ id }) =>
      fleet.cancel(id, { force: true }).then(() => Promise.reject(new Error('no'))),
    );
    expect(await fleet.check(code())).toMatchObject({ ok: true, counts: { ...none, follows: 1 } });
  });

  test('a signal ends a check that waits for it', async () => {
    const controller = new AbortController();
    const { fleet, code } = await troubled(() => (controller.abort('stop'), never()));
    await expect(fleet.check(code(), { signal: controller.signal })).rejects.toBe('stop');
  });
});

test('it picks the handler that the deployment would pick', async () => {
  const { fleet, agent, worker, pass, code } = await opened(withAudit);
  const [first, second] = [code({}, false), code({ version: 2 })];
  await agent.leave();
  await worker('new', [first, second]);
  await fleet.submit({ type: 'order' });
  await pass(MINUTE);
  const found = async (handlers) =>
    (await fleet.check(handlers)).groups.map(({ version, verdict }) => `${version} ${verdict}`).sort();
  expect(await found([second, first])).toEqual(['1 follows', '2 follows']);
  expect(await found(second)).toEqual(['2 diverges', '2 follows']);
  expect(await found({ '*': first.handler })).toEqual(['1 follows', 'null refused']);
  expect((await fleet.check(first)).groups[0].reason).toBe('the task needs version 2');
});

test('it checks the stored states of actors and machines, and replays a call that is in progress', async () => {
  const accountWith = (step, state) =>
    defineActor('account', {
      state: () => state,
      methods: {
        ping: () => null,
        close: (context) => context.step(step, () => 1).then(() => context.sleep('notice', DAY)),
      },
    });
  const gateWith = (state) =>
    defineMachine('gate', createMachine({ initial: state, states: { [state]: {} } }));
  const [account, gate] = [accountWith('pay', {}), gateWith('open')];
  const { fleet, pass } = await stage([account.handle(), gate.handle()]);
  await fleet.submit(gate);
  await fleet.actor(account, 'idle').call('ping');
  await fleet.named('account', 'closing').send({ type: 'close' }, { orStart: null });
  await pass(MINUTE);
  expect(await fleet.check([account.handle(), gate.handle()])).toMatchObject({
    ok: true,
    counts: { ...none, follows: 1 },
    skipped: { checkpoints: 0, withoutSteps: 0 },
    instances: { checked: 3, stuck: 0 },
  });
  expect(await fleet.check(accountWith('refund', {}).handle())).toMatchObject({
    groups: [{ verdict: 'diverges', expected: { name: 'pay' }, examples: [{ name: 'closing' }] }],
  });
  const item = gateWith('closed').handle();
  const handler = (task, context) => item.handler(task, context);
  expect(await fleet.check([{ ...item, handler }])).toMatchObject({
    ok: false,
    instances: { checked: 1, stuck: 1 },
  });
  expect(await fleet.check({ gate: handler })).toMatchObject({ ok: false, counts: { refused: 1 } });
});

test.each([
  [null, {}, 'code'],
  [() => null, {}, 'code'],
  [{ order: 1 }, {}, 'tasks.order'],
  [defineTask('order'), {}, 'type'],
  [{ order: never }, { taskTimeoutMs: 0 }, 'taskTimeoutMs'],
])('bad input %# is refused', async (code, options, field) => {
  const { fleet } = await stage({});
  await expect(fleet.check(code, options)).rejects.toMatchObject({ code: 'INVALID', fields: [{ field }] });
});

test('a simulation does not skip to the end of a task while its replay stalls', async () => {
  const { fleet, code, effects } = await opened(async ({ act, sleep, isNew }) => {
    await act(isNew ? 'capture' : 'charge');
    await sleep('cool off', 10 * DAY);
    await act('ship');
  });
  expect(await fleet.check(code())).toMatchObject({ ok: false, counts: { ...none, diverges: 1 } });
  expect(effects).toEqual([]);
});

describe.each([
  ['its timeout', { type: 'paid', timeoutMs: MINUTE }, { type: 'paid' }, 'has timed out', null],
  ['its message', { type: 'paid' }, { type: 'settled' }, 'has taken a message', { type: 'paid' }],
])('a receive whose new options rule out %s', (_name, first, later, reason, recorded) => {
  const strict = { replay: 'strict' };
  async function received(goOn) {
    const simulation = await opened(
      async (context) => {
        const got = await context.receive('payment', context.isNew ? later : first);
        await goOn(context);
        return got;
      },
      { before: strict },
    );
    await simulation.tasks[0].send({ type: 'paid' });
    await simulation.pass(MINUTE);
    return simulation;
  }

  test('leaves the check undecided, and the running task goes on with the record', async () => {
    const { fleet, code, agent, worker, tasks } = await received(({ wait }) => wait());
    expect((await fleet.check(code(strict, false))).counts).toEqual({ ...none, follows: 1 });
    expect(await fleet.check(code(strict))).toMatchObject({
      ok: true,
      counts: { ...none, undecided: 1 },
      groups: [{ reason: expect.stringContaining(`receive payment ${reason}`) }],
    });
    await agent.leave();
    await worker('new', [code(strict)]);
    await tasks[0].send({ type: 'go' });
    expect(await tasks[0].result()).toEqual(recorded);
  });

  test('does not hide a later divergence', async () => {
    const { fleet, code } = await received(({ act, wait, isNew }) => act(isNew ? 'bill' : 'pay').then(wait));
    expect(await fleet.check(code(strict))).toMatchObject({ ok: false, counts: { ...none, diverges: 1 } });
  });
});

test.each([
  ['lists its types', z.literal('go'), 'follows'],
  ['lists none', z.string().startsWith('go'), 'refused'],
])('an unread message of a removed type, if the schema %s', async (_name, type, verdict) => {
  const { fleet, tasks, code } = await opened(({ wait }) => wait());
  await tasks[0].send({ type: 'removed' });
  const { counts } = await fleet.check([code({ messages: z.object({ type }) })]);
  expect(counts).toEqual({ ...none, [verdict]: 1 });
});
