/**
 * The store and the backup of release 0.10.0 open without loss, under their own stored settings. Their work repeats nothing, and steps get
 * the keys that 0.10.0 gave them in a copy of the store.
 */
import { hash } from 'node:crypto';
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { startHttpServer, verifyLedger, type Fleet } from '../../src/index.ts';
import { probingSettings } from '../support/patient-settings.ts';
import { PATIENCE_MS } from '../support/until.ts';
import { continuedFleet, snapshotSettings } from './continued-fleet.ts';
import { withStore } from './old-store.ts';
import { DATE, FAR_MS, notesOf, userCode } from './store-0-10-code.mjs';
import { mapSome, shownBy } from './store-0-10-views.mjs';
import { DAY_MS, YEAR_MS } from './store-0-4-values.mjs';
import { upTo } from './store-0-6-values.mjs';

const CONTINUED = ['made', 'opened'];
/** The store's votes, and the cleanups of `guarded`, last a year from its making. Around that day, they may end either way. */
const isYoung = Date.now() < Date.parse('2027-01-09T09:57Z') + YEAR_MS - DAY_MS;
/** None of these is among the stored settings. */
const settings = { ...snapshotSettings, leaderSilenceMs: probingSettings.leaderSilenceMs };

const archives = { store: withStore('dc0e3f78'), backup: withStore('dc0e3f78', 'backup') };

/** Approves over HTTP as a verified member of the team `oncall`, and returns whether the ballot was accepted. */
async function approve(address, name: string, proposal: string): Promise<boolean> {
  const token = `conclave_${name.padEnd(43, '0')}`;
  const tokens = [{ name, sha256: hash('sha256', token), scopes: ['read', 'operate'], teams: ['oncall'] }];
  const server = await startHttpServer({ ...address, port: 0, timeoutMs: PATIENCE_MS, tokens });
  const response = await fetch(`${server.url}/coordination/consensus/proposals/${proposal}/ballots`, {
    method: 'POST',
    headers: { authorization: `Bearer ${token}`, 'content-type': 'application/json' },
    body: JSON.stringify({ decision: 'approve' }),
  }).finally(() => server.close());
  return response.ok;
}

describe.each([
  ['whole', 'store'],
  ['purged', 'store'],
  ['purged', 'backup'],
])('fleet %s of the %s', (fleetName, kind) => {
  const archive = archives[kind];
  /** A backup lacks the user's streams. */
  const hasSource = kind === 'store';
  const { address, startLeader, startSuccessor, startWorker, leave } = continuedFleet(
    archive,
    fleetName,
    settings,
  );
  const ran = [];
  const { types, handlers, source } = userCode(fleetName, (effect) => ran.push(effect));
  let was;
  let fleet: Fleet;
  const effectsOf = (name) => ran.filter(({ who }) => who === name).map(({ what }) => what);
  const task = (name) => fleet.handle(was.ids[name], types[was.shown.tasks[was.ids[name]].type]);
  const account = (name) => fleet.actor(types.account, name);
  const expectResult = async (name, result, effects = []) =>
    expect([await task(name).result(), effectsOf(name)], name).toEqual([result, effects]);
  const expectCleanup = async (name, effects) =>
    expect([(await task(name).outcome()).status, effectsOf(name)], name).toEqual(['cancelled', effects]);
  const expectTrail = (name, trail) =>
    expect.poll(async () => (await account(name).state()).trail).toEqual(trail);
  const expectSameViews = async () => expect(await shownBy(fleet, types, was.shown)).toMatchObject(was.shown);

  beforeAll(async () => {
    was = archive.expectedOf(fleetName);
    if (kind === 'backup') await archive.restore(fleetName, '--no-hold');
  });

  test('verifies, and a leader without handlers shows and finds what that release did', async () => {
    expect((await verifyLedger(address())).problems).toEqual([]);
    fleet = await startLeader();
    await expectSameViews();
  });

  test('so does a successor that starts from a snapshot of this release', async () => {
    fleet = await startSuccessor(fleet);
    await expectSameViews();
  });

  describe('with a worker', () => {
    beforeAll(async () => {
      await startWorker(hasSource ? [...handlers, source] : handlers, { id: 'ada', slots: 64 });
      for (const type of ['order', 'crop']) await fleet.resume(`type:${type}`);
    });

    test('a type without agents gives its defaults, and a task gets the computed ones that it awaits', async () => {
      const { id } = await fleet.submit({ type: 'resize', payload: { width: 1 } });
      expect(await fleet.task(id)).toMatchObject({ priority: 9, tags: ['images'] });
      await expectResult('crop', [7, 'opened']);
    });

    test('a refused message is delivered by a retry', async () => {
      await fleet.retry(was.ids.refused);
      await expectResult('form', 'five');
    });

    test('work between default tries survives a further failure', async () => {
      const haveTriedTwice = async () => {
        await fleet.retryMany({ all: true }, { now: true });
        return ['step', 'child', 'start', 'call', 'promise'].every(
          (what) => effectsOf(`patient ${what}`).length >= 2,
        );
      };
      await expect.poll(haveTriedTwice, { interval: 500 }).toBe(true);
      await expectResult('patient step', CONTINUED, ['b', 'b']);
      await expectResult('parent', 'opened');
      await expectResult('patient start', 'opened', ['runs', 'runs']);
      await expectTrail('patient', ['sync opened', 'behind opened']);
      await fleet.named(types.device, 'patient').waitFor({ link: 'sent' });
    });

    test('a cleanup that was paused continues, and a failed one is retried', async () => {
      await expectCleanup('order paused', ['refund']);
      await fleet.retry(was.ids['order fails']);
      await expectCleanup('order fails', ['refund']);
    });

    test.runIf(isYoung)('a killed and a suspended cleanup continue', async () => {
      await task('order waits').send({ type: 'return' });
      for (const name of ['order hangs', 'order waits']) await expectCleanup(name, ['refund']);
    });

    test('a cancellation runs the catch of a waiting run', async () => {
      await task('order').cancel();
      await expectCleanup('order', ['release', 'refund']);
    });

    test('a successor continues', async () => {
      await fleet.send(was.ids.chain, { type: 'go' });
      await expectResult('chain', 3, ['turn 3']);
    });

    test.each([
      ['parts', 8],
      ['parts due', 6],
    ])(
      'each of the nine open waits of %s wakes it, by a message, a timeout or a child',
      async (name, sent) => {
        await expect.poll(() => effectsOf(name)).toHaveLength(8 - sent);
        for (const n of upTo(sent).reverse()) {
          await task(name).send({ type: `part-${n}`, n });
          await expect.poll(() => effectsOf(name)).toContain(`after ${n}`);
        }
        await task(`${name} order`).send({ type: 'go' });
        expect(await task(name).result()).toEqual([...upTo(8).map((n) => (n < sent ? n : null)), CONTINUED]);
      },
    );

    test.runIf(isYoung)(
      "a team's vote keeps its ballot, and a verified submitter cannot approve alone",
      async () => {
        await approve(address(), 'alice', was.votes.wipe);
        expect((await fleet.proposal(was.votes.wipe)).status).toBe('open');
        for (const proposal of Object.values(was.votes))
          expect(await approve(address(), 'carol', proposal)).toBe(true);
        const alice = { name: 'alice', isVerified: true };
        await expectResult('wipe', alice, ['runs']);
        await expectResult('contain', ['made', 'approved', alice]);
      },
    );

    test("a method's message leaves once with its state, and not if the method throws", async () => {
      await expectTrail('payer', ['transfer']);
      for (const name of ['declined', 'payee of declined']) {
        await account(name).call('note', 'next');
        await expectTrail(name, ['next opened']);
      }
      await expectTrail('payee of payer', ['credit opened']);
    });

    test('stored errors keep their class and fields, without credentials', async () => {
      const declined = [true, 17, DATE, 'https://bank.example/charges', false];
      await task('caught').send({ type: 'go' });
      await expectResult('caught', [declined, declined]);
    });

    test('failed tasks are retried with their payloads', async () => {
      await fleet.retryMany({ tag: 'failure' });
      const notes = notesOf(2).repeat(250);
      await mapSome(upTo(30), (n) =>
        expectResult(`fragile ${n}`, ['opened', { n, at: DATE, notes }], ['runs']),
      );
      await expectResult('failed run', CONTINUED, ['b']);
    });

    test('names with once keep their runs and results', async () => {
      await mapSome(upTo(100), async (n) => {
        const run = await fleet.submit(types.receipt, 'again', { name: `receipt ${n}`, once: true });
        expect([run.id, await run.result()]).toEqual([was.ids[`receipt ${n}`], [n, 'made']]);
      });
    });

    if (hasSource)
      test('a source reads on from its position', () =>
        expectTrail('meter', ['1 made', '2 made', '3 opened']));

    test('idle actors keep their state, their reminders and the replies to their calls', async () => {
      await mapSome(upTo(150), async (n) => {
        const name = `account ${n}`;
        const trail = ['open made', 'first made', ...([1, 2].includes(n % 4) ? ['reminded opened'] : [])];
        await expectTrail(name, trail);
        expect(await account(name).call('open', { n, ms: was.soonMs }, { idempotencyKey: 'open' })).toEqual([
          1,
          n,
          DATE,
        ]);
        await account(name).call('note', 'last');
        expect(await account(name).state()).toEqual({
          since: DATE,
          notes: notesOf(n),
          seen: new Set([n]),
          trail: [...trail, 'last opened'],
        });
        const { first } = await fleet.reminders(was.ids[name]);
        expect(first.map(({ everyMs }) => everyMs ?? null)).toEqual([[], [], [FAR_MS], [null]][n % 4]);
      });
    });

    test('idle machines keep their context, regions, history state and timer', async () => {
      await mapSome(upTo(150), async (n) => {
        const device = fleet.named(types.device, `device ${n}`);
        const isDue = n % 3 === 2;
        if (isDue) await device.waitFor({ link: 'lost' });
        const { value, context, timers } = await device.request({ type: 'on' });
        expect(value).toEqual({ power: { on: n % 2 ? 'high' : 'low' }, link: isDue ? 'lost' : 'up' });
        expect(timers).toHaveLength(isDue ? 0 : 1);
        expect(context).toMatchObject({ n, notes: notesOf(n), trail: isDue ? ['lost opened'] : [] });
      });
    });

    test('sleeping workflows and their children wake, or clean up from the inside out', async () => {
      await mapSome(upTo(12), async (n) => {
        const [name, nap] = [`trip ${n}`, `trip ${n} nap`];
        if (n % 2 === 0)
          await expectResult(
            name,
            [
              [name, 'made'],
              [[DATE, 'made'], 'opened'],
            ],
            ['close'],
          );
        else
          await task(name)
            .cancel()
            .then(() => expectCleanup(name, ['close']));
        expect(ran.map(({ who }) => who).filter((who) => who === name || who === nap)).toEqual([nap, name]);
      });
    });
  });

  test('no saved step or ended task has run again, and every other once, with the key that 0.10.0 gives it', async () => {
    await leave();
    const keysIn = (effects) => effects.map(({ who, what, key = null }) => [`${who}: ${what}`, key]);
    const now = Object.fromEntries(keysIn(ran));
    expect(now).toEqual(
      Object.fromEntries(Object.entries(was.future).filter(([step]) => isYoung || step in now)),
    );
    const steps = keysIn(ran).flatMap(([step]) => (step.startsWith('patient ') ? [] : step));
    const begun = new Map(keysIn(was.ran));
    const isRepeat = (step, i) => steps.indexOf(step) < i || (begun.has(step) && !was.unsaved.includes(step));
    expect(steps.filter(isRepeat)).toEqual([]);
  });

  test('the ledger and the value stream are sound afterwards', async () => {
    expect((await verifyLedger(address())).problems).toEqual([]);
  });
});

// Ledger time never goes back, so these keys stay two hours old: beyond `idempotencyWindowMs`, and within their three days.
describe('a fleet whose ledger time is 40 years ahead', () => {
  const { address, startLeader } = continuedFleet(archives.store, 'ahead', settings);

  test('keeps the archived keys of its submits', async () => {
    expect((await verifyLedger(address())).problems).toEqual([]);
    const fleet = await startLeader();
    const { keyed } = JSON.parse(readFileSync(archives.store.pathOf('expected.json'), 'utf8')).ahead;
    const again = await mapSome(upTo(120), (n) =>
      fleet.submit({ type: 'job', payload: n, idempotencyKey: `key ${n}` }),
    );
    expect(again.map(({ id }) => id)).toEqual(keyed);
  });
});
