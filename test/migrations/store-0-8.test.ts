/**
 * The store of release 0.8.0 opens without loss. Its panels, approvals, daemons, sources and killed steps continue, and repeat nothing.
 * Work that begins after the opening must get the step keys and uuids that 0.8.0 gave it in a copy of the store.
 */
import { readFileSync } from 'node:fs';
import { beforeAll, describe, expect, test } from 'vitest';
import { verifyLedger, type Fleet } from '../../src/index.ts';
import { continuedFleet, frequentSnapshots } from './continued-fleet.ts';
import { withStore } from './old-store.ts';
import { DAY_MS, YEAR_MS } from './store-0-4-values.mjs';
import { sourcesOf, userCode, vote } from './store-0-8-code.mjs';
import { LONG_PAYLOAD, SEATS, times, timesShown } from './store-0-8-values.mjs';

const go = { type: 'go' };
const store = withStore('923738d6');

describe.each(['whole', 'purged'])('fleet %s', (fleetName) => {
  const { address, startLeader, startSuccessor, startWorker, leave } = continuedFleet(store, fleetName);
  /** Lists, so that whatever runs twice shows. */
  const [ran, effects] = [[], []];
  const codeOf = (agent) =>
    userCode({
      noteStep: (step, facts) => ran.push([step, facts]),
      noteEffect: (what, facts) => effects.push({ what, agent, ...facts }),
    });
  const { types, handlers } = codeOf('worker');
  let was;
  let fleet: Fleet;
  const steps = () => ran.map(([step]) => step);
  const effectsLike = (pattern) => effects.map(({ what }) => what).filter((what) => pattern.test(what));
  const expectEffect = (what, facts = {}) =>
    expect.poll(() => effects.find((each) => each.what === what)).toMatchObject(facts);
  const account = (name) => fleet.actor(types.account, name);
  const expectTrail = (name, trail) => expect.poll(() => account(name).state()).toEqual({ trail });
  const result = (type, name = type) => fleet.named(types[type], name).result();
  const resultAfterGo = async (type) => {
    await fleet.named(type, type).send(go);
    return result(type);
  };
  /** A vote lasts at most a year. Around that day, the open ones may end either way. */
  const isYearOld = () => {
    const { madeAt } = JSON.parse(readFileSync(store.pathOf('expected.json'), 'utf8'));
    return Date.now() > Date.parse(madeAt) + YEAR_MS - DAY_MS;
  };
  const expectSameViews = async () => {
    const read = (names, view) => Promise.all(names.map((name) => view(was.ids[name])));
    const shown = {
      proposals: await read(['chosen', 'split', 'expired', 'plain'], (id) => fleet.proposal(id)),
      daemons: await read(['running', 'backing off', 'pinned', 'moving'], (id) => fleet.task(id)),
      tasks: await read(['refused', 'rejected'], (id) => fleet.task(id)),
      sources: (await fleet.status()).sources,
    };
    expect(JSON.parse(JSON.stringify(shown))).toMatchObject(was.shown);
  };
  const expectDaemon = async (name, agent) => {
    const [, earlierToken] = was.ran[`${name} watches when made`];
    const attemptToken = expect.toSatisfy((token) => token > earlierToken);
    await expectEffect(`${name} watches`, { agent, frame: name, attemptToken });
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
      await startWorker([...handlers, ...sourcesOf(fleetName, types)], {
        slots: 64,
        capabilities: SEATS,
        vote,
      });
      for (const name of was.paused) await fleet.resume(name);
    });

    test('open panels keep their ballots and errors, and only their open seats are asked', async () => {
      const { status, choice, proposal } = await fleet.decision(was.ids.open);
      const choices = await resultAfterGo('incident');
      await result('chart');
      expect(choices[0]).toBe('isolate');
      expect(proposal.panel.seats.slice(0, 2)).toMatchObject([
        { agent: 'ada' },
        { error: { agent: 'ada', message: 'the feed is down' } },
      ]);
      if (isYearOld()) return;
      expect([status, choice, choices[1]]).toEqual(['approved', 'watch', 'watch']);
      expect(proposal.panel.seats.slice(1)).toMatchObject([
        { agent: 'worker' },
        { agent: 'worker', error: null },
      ]);
      expect(effectsLike(/^chart/)).toEqual(['chart chose watch']);
    });

    test("a type's approval is neither asked again nor skipped", async () => {
      await fleet.retry(was.ids.failed);
      await expect(fleet.retry(was.ids.rejected)).rejects.toMatchObject({ code: 'CONFLICT' });
      for (const name of ['failed', 'killed', 'approved']) expect(await result('wipe', name)).toBe('opened');
      expect(effectsLike(/^(waiting|rejected) wipes/)).toEqual([]);
      if (isYearOld()) return;
      await fleet.vote({ proposal: was.ids.waiting, person: 'alice', decision: 'approve' });
      await expectEffect('waiting wipes');
    });

    test('daemons continue from their saved values with higher tokens, and a cancelled one ends', async () => {
      for (const name of ['running', 'backing off', 'moving']) await expectDaemon(name, 'worker');
      expect((await fleet.handle(was.ids.stopping).outcome()).status).toBe('cancelled');
      expect(effectsLike(/^stopping/)).toEqual([]);
      expect((await fleet.submit(types.watch, null, { name: 'running', daemon: true })).id).toBe(
        was.ids.running,
      );
    });

    test('placed work waits for its place', async () => {
      await fleet.named(types.gateway, 'idle').send(go);
      expect(effectsLike(/^pinned|reboots/)).toEqual([]);
      await startWorker(codeOf('bob').handlers, { id: 'bob', capabilities: ['site-c'] });
      await expectDaemon('pinned', 'bob');
      for (const name of ['idle', 'killed']) await expectEffect(`${name} reboots`, { agent: 'bob' });
    });

    test('one source passes its gaps, and the other continues in a further copy of its stream', async () => {
      await expectTrail('latest', ['1', '4', '6']);
      await expectTrail('copy', ['1', '2', '3', '4']);
      await fleet.retry(was.ids.refused);
      await expectTrail('copy', ['1', '2', '3', '4', 'no number']);
      const { sources } = await fleet.status();
      expect(sources.find(({ name }) => name === 'latest')).toMatchObject({ position: 6, skipped: 3 });
    });

    test('Temporal keeps its classes', async () => {
      const { kept } = await account('keeper').state();
      expect([...(await resultAfterGo('times')), timesShown(kept)]).toEqual(
        ['sent', 'made', 'unread', 'kept'].map((when) => timesShown(times(when))),
      );
    });

    test('a hook keeps its version, and knows that its task was retried', async () => {
      await expect.poll(steps).toContain('fragile:failed refund 2 6');
      expect(await fleet.retryMany({ tag: 'outdated' })).toMatchObject({ count: 0, skippedHooks: 1 });
    });

    test('a long payload keeps its key', async () => {
      const again = await fleet.submit({ type: 'nobody', payload: LONG_PAYLOAD, idempotencyKey: 'long' });
      expect(again.id).toBe(was.ids.long);
    });

    const series = ['made', 280_000, 'made', 'opened', 'opened'];

    test.each([
      ['series', series],
      ['guarded', series],
      ['lenient', series],
      ['nested', ['made', 'made', 'opened']],
      ['tried', ['made', 2]],
      ['sender', ['made', 'opened', 'opened']],
      ['parallel', ['made,made', 'made,opened', 'made,made', 'made,opened']],
      ['saga', ['made', 'declined when made', 'made', 'opened']],
    ])('%s continues from the step in which it was killed', async (type, expected) => {
      expect(await result(type)).toEqual(expected);
    });

    test('so does a call, and the calls behind it keep their order', async () => {
      expect(await account('busy').call('series', 'call', { idempotencyKey: 'call' })).toEqual(series);
      await expectTrail('busy', ['begun', 'one', 'two']);
      await expectTrail('payee', ['sent']);
    });
  });

  test('each step has run once, with the key, uuid and tenant that 0.8.0 gives it', async () => {
    await expect.poll(steps).toEqual(expect.arrayContaining(Object.keys(was.future)));
    await leave();
    expect(steps().sort()).toEqual(Object.keys(was.future).sort());
    expect(Object.fromEntries(ran)).toEqual(was.future);
  });

  test('only the steps that were cut off have run again, and with the same keys', () => {
    const cutOff = [
      'busy call d',
      'guarded d',
      'lenient d',
      'nested c',
      'nested outer',
      'parallel 1 b',
      'parallel 3 b',
      'saga mail',
      'sender b',
      'series d',
      'tried b',
    ];
    expect(new Map(ran.filter(([step]) => step in was.ran))).toEqual(
      new Map(cutOff.map((step) => [step, was.ran[step]])),
    );
  });

  test('the ledger and the value stream are sound afterwards', async () => {
    expect((await verifyLedger(address())).problems).toEqual([]);
  });
});
