/** A fleet that is restored with a hold starts nothing and fires no timer, and what it is told meanwhile is dated at the backup. */
import { describe, expect, onTestFinished, test } from 'vitest';
import { createMachine } from 'xstate';
import { defineActor, defineTask, defineWorkflow } from '../../src/index.ts';
import { defineMachine } from '../../src/machines/index.ts';
import { restoreMarkIn, withRestoreMark } from '../../src/nats/streams/restore-mark.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { decodeEntry } from '../../src/wire/encoding/entry.ts';
import { subjectsOf } from '../../src/wire/subjects.ts';
import { lenient } from '../support/lenient.ts';

const MINUTE = 60_000;
const HOUR = 60 * MINUTE;
const START = Date.UTC(2030, 0, 1);

async function siteOf(options = {}) {
  const sim = simulateFleet({ seed: 1, wallStartMs: START, patienceMs: 100 * HOUR });
  onTestFinished(() => expect(sim.report().problems).toEqual([]));
  const ledger = sim.world.ledger('default');
  const running = new Set();
  const site = {
    ...sim,
    ledger,
    fleet: null,
    join(id, more = {}) {
      running.add(id);
      return sim.joinFleet({ id, slots: 8, ...options, ...more });
    },
    /** Kills every agent, and starts another one after `meanwhile`. */
    async restart(meanwhile = () => Promise.resolve(), more = {}) {
      await site.fleet?.close();
      for (const id of running) sim.hostOf(id).crash();
      running.clear();
      await meanwhile();
      await site.join(`agent-${Math.floor(sim.world.now)}`, more);
      site.fleet = await sim.connectFleet();
    },
    /** Backs up now, and restores ten hours later. Returns the time and the last sequence of the backup. */
    async restore({ hold = true, ...more } = {}) {
      await sim.pass(1_000);
      const backup = ledger.backUp();
      const taken = { at: Math.floor(START + sim.world.now), last: ledger.last };
      await site.restart(async () => {
        await sim.pass(10 * HOUR);
        backup.restore({ hold });
      }, more);
      await sim.pass(20_000);
      return taken;
    },
    /** The types of the events in each entry after this one. */
    typesAfter: (last) =>
      ledger.entries
        .filter(({ sequence }) => sequence > last)
        .map(({ data }) => decodeEntry(data).events.map(({ type }) => type)),
    resume: () => site.fleet.resume('*'),
  };
  await site.restart();
  return site;
}

test('a daemon starts again only when the hold ends', async () => {
  let starts = 0;
  const site = await siteOf({ tasks: { watch: () => new Promise(() => (starts += 1)) } });
  await site.fleet.submit({ type: 'watch', daemon: true });
  await site.restore();
  expect(starts).toBe(1);
  await site.resume();
  await site.pass(5_000);
  expect(starts).toBe(2);
});

describe('cancelling a run that has begun', () => {
  async function restoredOrder() {
    const refunds = [];
    const refunding = (type, wait) =>
      defineWorkflow(type).handle(async (_, context) => {
        await context.step('charge', () => 'charged');
        try {
          await wait(context);
        } catch (error) {
          await context.step('refund', () => void refunds.push(type));
          throw error;
        }
      });
    const tasks = [
      refunding('order', ({ call }) => call('parcel', { type: 'parcel' })),
      refunding('parcel', ({ call }) => call('label', { type: 'label' })),
      refunding('label', ({ receive }) => receive('printed')),
    ];
    const site = await siteOf({ tasks });
    const { id } = await site.fleet.submit({ type: 'order' });
    await site.restore();
    return { site, id, refunds };
  }

  test('is refused without a choice, also in bulk, while one that has not begun needs none', async () => {
    const { site, id } = await restoredOrder();
    const fresh = await site.fleet.submit({ type: 'order' });
    const refusal = { code: 'CONFLICT', message: expect.stringMatching(/`force`.*`cleanup`/) };
    await expect(site.fleet.cancel(id)).rejects.toMatchObject(refusal);
    for (const dryRun of [true, false])
      await expect(site.fleet.cancelMany({ type: 'order' }, { dryRun })).rejects.toMatchObject(refusal);
    await expect(site.fleet.cancel(id, { force: true, cleanup: true })).rejects.toThrow('cannot be combined');
    expect(await fresh.cancel()).toBe('cancelled');
    await site.resume();
    expect(await site.fleet.cancel(id)).toBe('cancelling');
  });

  test.each([
    ['force', 'one', []],
    ['force', 'many', []],
    ['cleanup', 'one', ['label', 'parcel', 'order']],
    ['cleanup', 'many', ['label', 'parcel', 'order']],
  ])('with %s, of %s, refunds %j', async (option, how, expected) => {
    const { site, id, refunds } = await restoredOrder();
    const options = { [option]: true };
    await (how === 'one'
      ? site.fleet.cancel(id, options)
      : site.fleet.cancelMany({ type: 'order' }, options));
    await site.resume();
    await site.pass(HOUR);
    expect([refunds, (await site.fleet.tasks({ status: 'cancelled' })).total]).toEqual([expected, 3]);
  });
});

const workflowOf = (replay, run) => defineWorkflow('order', replay === 'strict' ? {} : lenient).handle(run);
const withTimeout = async (_, { receive }) =>
  (await receive('payment', { timeoutMs: HOUR })) === null ? 'cancelled' : 'shipped';
const withRace = (_, { receive, sleep }) =>
  Promise.race([sleep('limit', HOUR).then(() => 'cancelled'), receive('payment').then(() => 'shipped')]);
const machine = createMachine({
  initial: 'unpaid',
  states: {
    unpaid: { on: { paid: 'shipped' }, after: { [HOUR]: 'cancelled' } },
    shipped: { type: 'final', output: 'shipped' },
    cancelled: { type: 'final', output: 'cancelled' },
  },
  output: ({ event }) => event.output,
});
const orders = {
  'a strict timeout': workflowOf('strict', withTimeout),
  'a lenient timeout': workflowOf('lenient', withTimeout),
  'a strict race': workflowOf('strict', withRace),
  'a lenient race': workflowOf('lenient', withRace),
  "a machine's delay": defineMachine('order', machine).handle(),
};
const order = orders['a strict timeout'];
const echo = defineTask('echo').handle(({ payload }) => payload);

/** Two orders, of which `pay` pays the first. `finish` resumes the fleet, and expects that only the second one has timed out. */
async function shopOf(options = {}) {
  const site = await siteOf({ tasks: [order], ...options });
  const [paid, unpaid] = await site.fleet.submitMany([{ type: 'order' }, { type: 'order' }]);
  await site.pass(5 * MINUTE);
  return Object.assign(site, {
    paid: paid.id,
    pay: () => site.fleet.send(paid.id, { type: 'paid' }),
    async finish() {
      expect(await site.fleet.handle(unpaid.id).status()).toBe('suspended');
      await site.resume();
      expect(await site.fleet.handle(paid.id).result()).toBe('shipped');
      expect(await site.fleet.handle(unpaid.id).result()).toBe('cancelled');
    },
  });
}

describe('what arrives during a hold', () => {
  test.each(Object.keys(orders))('a message beats %s', async (kind) => {
    const shop = await shopOf({ tasks: [orders[kind]] });
    await shop.restore();
    await shop.pay();
    await shop.finish();
  });

  test('a message beats the timeout of a cold task', async () => {
    const shop = await shopOf({ settings: { warmBytes: 1 } });
    expect(shop.typesAfter(0).flat()).toContain('segments.written');
    await shop.restore();
    await shop.pay();
    await shop.finish();
  });

  test.each([5 * HOUR, -5 * HOUR])(
    'a message wins if the clock of the backup was off by %i ms',
    async (ms) => {
      const shop = await shopOf();
      shop.ledger.skewClock(ms);
      await shop.restore();
      expect((await shop.fleet.status()).hold.datedAt).toBeGreaterThanOrEqual(START);
      await shop.pay();
      await shop.finish();
    },
  );

  test('the end of a cancelled child beats a timeout', async () => {
    const parent = workflowOf('strict', async (_, { call, sleep }) => {
      const child = call('quote', { type: 'quote' }).catch(() => 'no quote');
      return Promise.race([sleep('limit', HOUR).then(() => 'too late'), child]);
    });
    const site = await siteOf({ tasks: [parent] });
    const { id } = await site.fleet.submit({ type: 'order' });
    await site.restore();
    await site.fleet.cancelMany({ type: 'quote' });
    await site.resume();
    expect(await site.fleet.handle(id).result()).toBe('no quote');
  });

  test('a ballot beats its deadline', async () => {
    const site = await shopOf();
    const asked = { type: 'refund', timeoutMs: HOUR, people: ['olga', 'pia', 'sam'] };
    const [answered, ignored] = [await site.fleet.openProposal(asked), await site.fleet.openProposal(asked)];
    await site.restore();
    for (const person of asked.people)
      if ((await site.fleet.proposal(answered)).status === 'open')
        await site.fleet.vote({ proposal: answered, person, decision: 'approve' });
    expect((await site.fleet.proposal(answered)).status).toBe('approved');
    expect((await site.fleet.proposal(ignored)).status).toBe('open');
    await site.resume();
    await site.fleet.decision(ignored);
    expect((await site.fleet.proposal(ignored)).status).toBe('expired');
  });

  test.each(['strict', 'lenient'])(
    'a cancellation beats a timeout, and has its time to clean up (%s)',
    async (replay) => {
      const effects = [];
      const trial = defineWorkflow('trial', { replay, cleanupMs: MINUTE }).handle(
        async (_, { sleep, step }) => {
          const outcome = await sleep('trial', HOUR).then(
            () => 'ran out',
            () => 'cancelled',
          );
          await step('close', () => void effects.push(outcome), { cancellable: false });
        },
      );
      const site = await siteOf({ tasks: [trial] });
      const { id } = await site.fleet.submit({ type: 'trial' });
      await site.restore();
      await site.fleet.cancel(id, { cleanup: true });
      await site.pass(HOUR);
      await site.resume();
      expect((await site.fleet.handle(id).outcome()).status).toBe('cancelled');
      expect(effects).toEqual(['cancelled']);
    },
  );

  test('a key that was live at the backup answers until the hold ends', async () => {
    const site = await shopOf({ tasks: [order, echo], settings: { idempotencyWindowMs: HOUR } });
    const submit = async () => (await site.fleet.submit({ type: 'echo', idempotencyKey: 'event-1' })).id;
    const first = await submit();
    await site.restore();
    expect(await submit()).toBe(first);
    await site.resume();
    expect(await submit()).not.toBe(first);
  });
});

describe('what waits during a hold', () => {
  test('no timer, tick or expiry fires until the resume', async () => {
    const cart = defineActor('cart', { state: () => ({}), idleMs: HOUR, methods: { touch: () => null } });
    let leads = 0;
    const site = await shopOf({ tasks: [order, echo, cart.handle()], whileLeading: () => (leads += 1) });
    await site.fleet.actor(cart, 'idle').call('touch');
    await site.fleet.actor(cart, 'reminded').send('touch', undefined, { delayMs: HOUR });
    await site.fleet.submitMany([
      { type: 'echo', delayMs: HOUR },
      { type: 'echo', keepMs: HOUR },
      { type: 'unhandled', expiresMs: HOUR },
    ]);
    await site.fleet.openProposal({ type: 'refund', timeoutMs: HOUR, people: ['olga', 'pia'] });
    await site.fleet.schedule('hourly', { everyMs: HOUR, task: { type: 'echo' } });
    await site.fleet.schedule('cron', { cron: '0 * * * *', task: { type: 'echo' } });
    const { last } = await site.restore();
    await site.fleet.schedule('hourly', { everyMs: HOUR, task: { type: 'echo', payload: 'changed' } });
    await site.fleet.submit({ type: 'echo' });
    await site.fleet.pause('type:other');
    await site.fleet.resume('type:other');
    await site.pass(2 * HOUR);
    const fired = [
      'task.assigned',
      'task.woken',
      'task.due',
      'task.failed',
      'task.completed',
      'tasks.dropped',
      'message.released',
      'proposal.decided',
      'schedule.ticked',
      'schedule.skipped',
    ];
    const seen = () => fired.filter((type) => site.typesAfter(last).flat().includes(type));
    expect([seen(), leads]).toEqual([[], 1]);
    expect((await site.fleet.status()).reasons.join()).not.toContain('schedule');
    await site.resume();
    await site.pass(5_000);
    expect([seen(), leads]).toEqual([fired, 2]);
  });

  test('an attempt that was running at the backup runs again only after the resume', async () => {
    let runs = 0;
    const slow = defineTask('slow').handle(() => (++runs === 1 ? site.sleep(MINUTE) : 'done'));
    const site = await shopOf({ tasks: [order, slow] });
    const { id } = await site.fleet.submit({ type: 'slow', runTimeoutMs: HOUR });
    await site.restore();
    expect(runs).toBe(1);
    await site.resume();
    expect(await site.fleet.handle(id).result()).toBe('done');
  });

  test('an assignment in the backup is not sent to an agent that has outlived the restore', async () => {
    let runs = 0;
    const site = await siteOf({ tasks: [] });
    const settings = { heartbeatIntervalMs: 10_000 };
    await site.restart(undefined, { settings });
    await site.joinFleet({ id: 'worker', electable: false, settings, tasks: { count: () => (runs += 1) } });
    const inbox = subjectsOf('default').inbox('worker');
    site.world.broker.mute('worker', inbox, 'lost');
    const { id } = await site.fleet.submit({ type: 'count' });
    const backup = site.ledger.backUp();
    await site.restart(async () => {
      await site.pass(1_000);
      backup.restore({ hold: true });
      site.world.broker.mute('worker', inbox, null);
    });
    await site.pass(MINUTE);
    expect(runs).toBe(0);
    await site.resume();
    expect(await site.fleet.handle(id).result()).toBe(1);
  });
});

describe('the life of a hold', () => {
  test('a new leader records it in the term-start, although other members are unheard', async () => {
    const shop = await shopOf({ tasks: [orders['a lenient timeout']] });
    await shop.join('standby');
    const { last } = await shop.restore();
    expect(shop.typesAfter(last)[0]).toEqual(['term.started', 'fleet.restored', 'work.paused', 'fleet.held']);
    await shop.restart();
    await shop.pay();
    await shop.finish();
  });

  test('it outlasts elections, snapshots and restarts, and does not return after the resume', async () => {
    const shop = await shopOf({ settings: { snapshotEntries: 5, snapshotLookMs: 500, ledgerKeptMs: 0 } });
    const { last } = await shop.restore();
    const { hold } = await shop.fleet.status();
    await shop.join('standby');
    await shop.fleet.elect();
    while (shop.ledger.first <= last + 1) {
      await shop.fleet.submit({ type: 'filler' });
      await shop.pass(1_000);
    }
    await shop.restart(() => shop.pass(HOUR));
    expect((await shop.fleet.status()).hold).toEqual(hold);
    await shop.pay();
    await shop.finish();
    await shop.restart();
    await shop.pass(MINUTE);
    const status = await shop.fleet.status();
    expect([status.hold, status.pauses]).toEqual([undefined, []]);
  });

  test('one resume also lifts a pause of all work from the backup, and no other pause', async () => {
    const shop = await shopOf();
    for (const name of ['*', 'type:other']) await shop.fleet.pause(name, { reason: 'maintenance' });
    await shop.restore();
    await shop.fleet.pause('*');
    await shop.pay();
    await shop.finish();
    expect((await shop.fleet.status()).pauses).toMatchObject([{ name: 'type:other' }]);
  });

  test.each([true, false])('the backup of a held fleet keeps its hold and date (hold: %s)', async (hold) => {
    const shop = await shopOf();
    await shop.restore();
    await shop.restore({ hold });
    await shop.pay();
    await shop.finish();
  });

  test('a leader that has outlived the restore holds the fleet too', async () => {
    const shop = await shopOf();
    shop.ledger.backUp().restore({ hold: true });
    await shop.pass(MINUTE);
    await shop.pass(2 * HOUR);
    await shop.pay();
    await shop.finish();
  });

  test('a restore without the option holds nothing', async () => {
    const shop = await shopOf();
    await shop.restore({ hold: false });
    expect(await shop.fleet.handle(shop.paid).result()).toBe('cancelled');
  });

  test('the status and the explanation show it', async () => {
    const shop = await shopOf();
    const { at } = await shop.restore();
    const status = await shop.fleet.status();
    expect(status).toMatchObject({ health: 'degraded', hold: { datedAt: at }, pauses: [{ name: '*' }] });
    expect(status.reasons[0]).toContain("conclave resume '*'");
    expect((await shop.fleet.explain(shop.paid)).text).toContain('the fleet is held');
  });

  test('a mark does not inherit the hold of the mark in its backup', () => {
    const mark = { id: 'first', at: 2, backupAt: 1, by: 'olga' };
    const held = withRestoreMark({ metadata: { owner: 'shop' } }, { ...mark, hold: true });
    expect(restoreMarkIn(held)).toEqual({ ...mark, hold: true });
    const again = withRestoreMark(held, { ...mark, id: 'second' });
    expect(restoreMarkIn(again)).toEqual({ ...mark, id: 'second' });
    expect(again.metadata.owner).toBe('shop');
  });
});

test("the approval that a task's type requires is still open after a restore, and still holds the task", async () => {
  const wipe = defineTask('wipe', { approval: { people: ['alice'] } });
  const site = await siteOf({ tasks: [wipe.handle(() => 'wiped')] });
  const { id } = await site.fleet.submit({ type: 'wipe' });
  await site.pass(20_000);
  await site.restore();
  await site.resume();
  await site.pass(5_000);
  const { status, proposal } = await site.fleet.task(id);
  expect(status).toBe('awaiting_approval');
  await site.fleet.vote({ proposal, person: 'alice', decision: 'approve' });
  await site.pass(1_000);
  expect(await site.fleet.task(id)).toMatchObject({ result: 'wiped', proposal });
});
