/**
 * The store of release 0.7.0 opens without loss. Its archive, source, failure hooks and held restore continue, and repeat nothing.
 *
 * Work that begins after the opening must get the step keys and uuids that 0.7.0 gave it in a copy of the store. A backup may be
 * restored under a later release, and the work that it lacks is then repeated with the same keys.
 */
import { beforeAll, describe, expect, onTestFinished, test } from 'vitest';
import { verifyLedger, type Fleet } from '../../src/index.ts';
import { continuedFleet, frequentSnapshots } from './continued-fleet.ts';
import { withStore } from './old-store.ts';
import { comparable } from './store-0-4-views.mjs';
import { upTo } from './store-0-6-values.mjs';
import { sourceOf, userCode } from './store-0-7-code.mjs';
import { arrays, arraysShown, CALLS, FAILURES, RUNS, smallRun } from './store-0-7-values.mjs';
import { shownBy } from './store-0-7-views.mjs';

const go = { type: 'go' };
/** The last step of the failure hook of the task `name`. */
const told = (name, era = 'made', payload = 5) =>
  `${name}:failed tell DECLINED declined when ${era} ${payload}`;

const store = withStore('774067ed');

describe.each(['whole', 'purged', 'held', 'full'])('fleet %s', (fleetName) => {
  const hasAllWork = ['whole', 'purged'].includes(fleetName);
  const { address, startLeader, startSuccessor, startWorker, leave } = continuedFleet(store, fleetName);
  /** A list, so that a step which runs twice shows. */
  const ran = [];
  const { types, handlers } = userCode((step, facts) => ran.push([step, facts]));
  let was;
  let fleet: Fleet;
  const steps = () => ran.map(([step]) => step);
  const untilRun = (...awaited) =>
    expect.poll(() => awaited.filter((step) => !steps().includes(step))).toEqual([]);
  const account = (name) => fleet.actor(types.account, name);
  const result = (type, name = type) => fleet.named(types[type], name).result();
  const resultAfterGo = async (type, name = type) => {
    await fleet.named(type, name).send(go);
    return result(type, name);
  };
  const expectSameViews = async () => {
    expect((await fleet.status()).hold).toEqual(was.hold && expect.objectContaining(was.hold));
    if (hasAllWork) expect(comparable(await shownBy(fleet, types, was), was.shown)).toEqual(was.shown);
  };

  beforeAll(() => {
    was = store.expectedOf(fleetName);
  });

  test('verifies, and a new leader shows what that release showed', async () => {
    expect((await verifyLedger(address())).problems).toEqual([]);
    fleet = await startLeader(frequentSnapshots);
    await expectSameViews();
  });

  test('so does a successor that starts from a snapshot of this release', async () => {
    fleet = await startSuccessor(fleet);
    await expectSameViews();
  });

  describe('with a worker', () => {
    beforeAll(async () => {
      await startWorker(hasAllWork ? [...handlers, sourceOf(fleetName, types).handle()] : handlers);
      for (const name of was.paused) await fleet.resume(name);
    });

    if (fleetName === 'held')
      test('it is still held, and a message comes before the overdue timeout', async () => {
        await fleet.named('order', 'paid').send({ type: 'paid' });
        expect((await fleet.status()).hold).toMatchObject(was.hold);
        await fleet.resume('*');
        const results = ['paid', 'paid in the hold', 'unpaid'].map((name) => result('order', name));
        expect(await Promise.all(results)).toEqual(['paid', 'paid', 'timed out']);
      });

    if (fleetName === 'full')
      test('each failure gets its hook, also if that was only due', async () => {
        await untilRun(...upTo(FAILURES).map((n) => told(`doomed-${n}`, 'made', n)));
      });

    if (!hasAllWork) return;

    test('archived runs keep their names, keys and results, and can be deleted', async () => {
      // Every tenth run was deleted before the store was closed.
      const kept = upTo(RUNS).filter((n) => n % 10 !== 0);
      const again = await Promise.all(kept.map((n) => fleet.submit(smallRun(types, n))));
      expect(again.map(({ id }) => id)).toEqual(kept.map((n) => was.runs[n]));
      expect(await result('small', 'small-3')).toStrictEqual(['made 3', new Date(3)]);
      expect(await result('chain')).toBe('made');
      expect((await fleet.deleteMany({ tag: 'shelf:4' })).count).toBe(RUNS / 10);
      for (const n of [10, 14])
        await expect(fleet.task(was.runs[n])).rejects.toMatchObject({ code: 'NOT_FOUND' });
    });

    test('archived keys of calls keep their answers', async () => {
      const counter = fleet.actor(types.counter, 'counter');
      const answers = upTo(CALLS + 1).map((n) => counter.call('add', null, { idempotencyKey: `add ${n}` }));
      expect(await Promise.all(answers)).toStrictEqual(upTo(CALLS + 1).map((n) => new Date(n + 1)));
    });

    test('the source continues from its position, and its refused message can be retried', async () => {
      await untilRun('meter 6 pay');
      await fleet.retry(was.ids.refused);
      await expect.poll(() => account('meter').state()).toEqual({ trail: [1, 2, 4, 5, 6, 3] });
    });

    test('open and waiting hooks end, and a retried task follows its hook', async () => {
      await untilRun(told('open'), told('waiting'));
      expect(await result('fragile', 'retried')).toBe('opened');
      expect(steps().filter((step) => /^(retried|ended)/.test(step))).toEqual([
        'retried:failed mark',
        told('retried'),
        'retried ship',
      ]);
      await fleet.retry(was.ids.twice);
      await untilRun(told('twice', 'opened'));
    });

    test('a step with atMostOnce does not begin again, nor does a stopped one', async () => {
      expect(await result('wire')).toEqual(['made', '503 when made', 'wire was cut off']);
      expect(await account('wiring').call('wire', 'out', { idempotencyKey: 'wire' })).toBe(
        'wire was cut off',
      );
      expect(await resultAfterGo('stopped')).toEqual(['enough', 'go']);
    });

    test('payloads are migrated from their versions', async () => {
      expect(await resultAfterGo('price', 'begun')).toEqual([500, { amount: 5_000, from: null }]);
      expect(await resultAfterGo('price', 'untyped')).toEqual([6_000, { amount: 6_000, from: null }]);
      expect(await resultAfterGo('price', 'typed')).toEqual([7_000, { amount: 7_000, from: 2 }]);
    });

    test('arrays keep their fields, and states their typed arrays and lone surrogates', async () => {
      const { kept } = await account('keeper').state();
      expect([...(await resultAfterGo('arrays')), arraysShown(kept)]).toStrictEqual(
        ['sent', 'made', 'unread', 'kept'].map((when) => arraysShown(arrays(when))),
      );
      expect(await fleet.actor(types.note, 'note').call('code')).toBe(0xd83d);
    });

    test('children, starts, messages, requests, reminders and ticks continue', async () => {
      await Promise.all([resultAfterGo('causes', 'top'), resultAfterGo('causes', 'kid'), result('root')]);
      await fleet.named(types.chart, 'chart').send(go);
      await account('busy').call('nested', 'a client', { idempotencyKey: 'repeated after the restore' });
      expect(await result('starter')).toEqual(['made', 'opened']);
      expect(await account('busy').state()).toEqual({ trail: ['queued'] });
      expect(await result('order', 'paid in the hold')).toBe('paid');
      await untilRun('round opened pay', 'reminded due pay', 'tick pay');
    });

    test.each([
      ['discarded', ['missed', 'two', 'three']],
      ['two', ['three']],
    ])('after the past restore, a listener whose last event was "%s" hears %j', async (last, expected) => {
      const heard = [];
      const options = { after: was.events[last], onMissed: () => heard.push('missed') };
      const stop = fleet.actor(types.room, 'lobby').on((text) => heard.push(text), options);
      onTestFinished(() => stop());
      await expect.poll(() => heard).toEqual(expected);
    });
  });

  test('each step has run once, with the key, uuid and tenant that 0.7.0 gives it', async () => {
    await untilRun(...Object.keys(was.future));
    await leave();
    expect(steps().sort()).toEqual(Object.keys(was.future).sort());
    expect(Object.fromEntries(ran)).toEqual(was.future);
  });

  test('only the steps that were cut off have run again, and with the same keys', () => {
    // The second failure of `twice` has a hook of its own.
    const again = ran.filter(([step]) => step in was.ran && !step.startsWith('twice'));
    const cutOff = hasAllWork ? ['busy on bank', 'killed bank', told('open')] : [];
    expect(new Map(again)).toEqual(new Map(cutOff.map((step) => [step, was.ran[step]])));
  });

  test('the ledger and the value stream are sound afterwards', async () => {
    expect((await verifyLedger(address())).problems).toEqual([]);
  });
});
