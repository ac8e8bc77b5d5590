/**
 * The store of release 0.5.0 opens without loss. Its actors, requests, reminders, workflows and chat continue, and repeat nothing. Its
 * timers were due within minutes of its making, or are due in 60 years.
 */
import { beforeAll, describe, expect, test } from 'vitest';
import { replayLedger, verifyLedger, type Fleet } from '../../src/index.ts';
import { continuedFleet } from './continued-fleet.ts';
import { withStore } from './old-store.ts';
import { DAY_MS, hashOf } from './store-0-4-values.mjs';
import { comparable } from './store-0-4-views.mjs';
import { actorsFor } from './store-0-5-actors.mjs';
import { DECLINED, errorShown, GROUP, large, RICH, TAGS, VALUES } from './store-0-5-values.mjs';
import { replayedOf, shownBy, triesOf, writtenBy } from './store-0-5-views.mjs';
import { workflowsFor } from './store-0-5-workflows.mjs';

interface Expected {
  /** Ids of tasks, by their role in the store. An actor's role is its name. */
  ids: Record<string, string>;
  actorTypes: Record<string, 'account' | 'document' | 'rich'>;
  /** The times between which the machine's unread event was sent. */
  sent: [number, number];
  /** What had run: steps as `OWNER NAME` with their latest key, and actions, model calls and tool calls. */
  ran: Record<string, string | null>;
  verify: object;
  replayed: object;
  shown: {
    actors: Record<string, { value: { trail: unknown[] } }>;
    small: { some: { id: string; name: string; result: unknown }[] };
    till: { context: { trail: unknown[] } };
    outputs: { chat: { type: string; approvalId?: string }[] };
  };
}

const GO = { type: 'go' };
const keyed = (idempotencyKey: string) => ({ idempotencyKey });
const thrownBy = (answer: Promise<unknown>) => answer.then(() => 'no error', errorShown);

const store = withStore('dd928f21');

describe.each(['whole', 'whole-cold', 'purged', 'purged-cold'])('fleet %s', (name) => {
  const { address, ran, noteRun, startLeader, startWorker, leave, isYearOld, unlessYearOld } = continuedFleet(
    store,
    name,
  );
  const types = actorsFor(noteRun);
  let was: Expected;
  let fleet: Fleet;
  const id = (role: string) => was.ids[role]!;
  const result = (role: string) => fleet.handle(id(role)).result();
  const resultAfter = (role: string, message: object) =>
    fleet.send(id(role), message).then(() => result(role));
  const actor = (role: string) => fleet.actor(types[was.actorTypes[role] ?? 'account'], role);
  const trailOf = async (role: string) => (await actor(role).state()).trail;
  const desk = () => fleet.named('desk', 'desk');
  const storedKey = (role: string, step: string) => was.ran[`${id(role)} ${step}`];

  beforeAll(() => {
    was = store.expectedOf(name);
  });

  test('verifies, and replays to the tasks that release showed', async () => {
    expect(await verifyLedger(address())).toMatchObject({ ...was.verify, problems: [] });
    const replayed = replayedOf(await replayLedger(address()), was);
    expect(comparable(replayed, was.replayed)).toEqual(was.replayed);
  });

  test('has a new leader, which shows its tasks, actors, steps, small runs, tries, output and lists', async () => {
    fleet = await startLeader();
    expect(comparable(await shownBy(fleet, types, was), was.shown)).toEqual(was.shown);
  });

  test('gives a repeated key its answer, although no agent has the handler', async () => {
    const alice = actor('alice');
    expect(await alice.call('add', VALUES, keyed('values'))).toEqual([1, 'made']);
    const together = await Promise.all(
      [1, 2, 3].map((n) => alice.call('add', 'together', keyed(`together ${n}`))),
    );
    expect(new Set(together.map(([count]) => count))).toEqual(new Set([2, 3, 4]));
    expect(await thrownBy(alice.call('refuse', undefined, keyed('refused')))).toEqual(DECLINED);
    expect(await alice.call('large', 'alice', keyed('large'))).toBe(large('alice made'));
    expect(await alice.call('pay', { label: 'ended' }, keyed('paid'))).toEqual([
      'made',
      was.ran['alice ended bank'],
    ]);
    expect(await alice.call('add', 'after the snapshot', keyed('after'))).toEqual([6, 'made']);

    const ask = (type: string) => desk().request({ type }, keyed(type));
    expect(await Promise.all(['values', 'large', 'plain'].map(ask))).toEqual([
      [VALUES, 'made'],
      large('answer made'),
      null,
    ]);
    expect(await thrownBy(ask('refused'))).toEqual(DECLINED);
  });

  test('does not bring back what was deleted, has ended or has failed', async () => {
    expect((await fleet.tasks({ tag: 'shelf:0' })).total).toBe(0);
    expect(await actor('closed').state()).toEqual({ trail: [] });
    await expect(actor('failed').call('add', 'refused')).rejects.toMatchObject({ code: 'CONFLICT' });
    const ended = was.shown.small.some[0]!;
    const again = await fleet.submit({ type: 'small', name: ended.name, once: true, payload: -1 });
    expect([again.id, await again.result()]).toEqual([ended.id, ended.result]);
  });

  test('continues methods from their steps once an agent has them, and the calls behind them in order', async () => {
    await startWorker([...workflowsFor(noteRun), ...Object.values(types).map((each) => each.handle())]);
    const busy = actor('busy');
    expect(await busy.call('order', { label: 'order' }, keyed('order'))).toEqual([DECLINED, 'ordered']);
    expect(await busy.call('add', 'behind', keyed('behind'))).toEqual([3, 'opened']);
    const transfer = { label: 'transfer', to: 'busy' };
    expect(await actor('payer').call('transfer', transfer, keyed('transfer'))).toEqual([5, 'opened']);
    // The method `order` has cancelled the reminder `stale`, which was due behind it.
    expect(await trailOf('busy')).toEqual([
      ...['made', 'opened'],
      ...[
        ['behind', 'opened'],
        ['rang', 'due', 'opened'],
        ['transferred', 'opened'],
      ],
    ]);
    expect(await trailOf('payer')).toEqual(['made']);
    expect(await actor('napper').call('nap', { label: 'nap' }, keyed('nap'))).toBe(1);
  });

  test('gives the step of a method that was cut off its key again', async () => {
    const killed = actor('killed');
    const paid = await killed.call('pay', { label: 'cut', isCutOff: true }, keyed('cut'));
    expect(paid).toEqual(['made', was.ran['killed cut bank']]);
    expect(await killed.call('add', 'last')).toEqual([3, 'opened']);
    expect(await writtenBy(killed)).toEqual(['debit made']);
  });

  test('continues idle actors from their states, output and tags', async () => {
    for (const role of ['alice', 'reborn', 'told']) {
      const { trail } = was.shown.actors[role]!.value;
      expect(await actor(role).call('add', 'last')).toEqual([trail.length + 1, 'opened']);
      expect(await trailOf(role)).toEqual([...trail, ['last', 'opened']]);
    }
    const [, key] = await actor('alice').call('pay', { label: 'new' });
    expect(key).not.toBe(was.ran['alice ended bank']);
    const talker = actor('talker');
    await talker.call('talk', 'again');
    await expect.poll(() => writtenBy(talker)).toEqual(['hello made', 'again opened']);
    const { tags } = await fleet.task((await talker.current()).id);
    expect(new Set(tags)).toEqual(new Set(['said:again', 'said:hello']));
  });

  test.each([
    { bytes: 40_000, words: ['one', 'two', 'three', 'four', 'five', 'last'] },
    { bytes: 280_000, words: ['one', 'two', 'three', 'last'] },
  ])("continues an actor's edited state of $bytes bytes", async ({ bytes, words }) => {
    const document = actor(String(bytes));
    expect(await document.call('edit', 'last')).toBe(words.length);
    const { head, text, tail } = await document.state();
    expect([head, text, tail]).toEqual([
      words.toReversed(),
      large('document', bytes),
      words.map((word) => `${word} 👋`),
    ]);
  });

  test('continues a workflow of format 4 whose payload is in the value stream', async () => {
    const words = ['in format 4', ...Array.from({ length: 12 }, (_, i) => `round ${i + 1}`), 'last'];
    expect(await resultAfter('rounds', { word: 'last' })).toEqual([
      hashOf(large('payload', 20_000)),
      words,
      'opened',
    ]);
  });

  test.each([
    { role: 'failed', skip: false, effects: ['made'] },
    { role: 'skipped', skip: true, effects: [] },
  ])('retries a failed actor, with skip: $skip', async ({ role, skip, effects }) => {
    await fleet.retry(id(role), { skip, onWarning() {} });
    await actor(role).call('add', 'last');
    expect(await trailOf(role)).toEqual([
      ['before', 'made'],
      ...effects,
      ['behind', 'opened'],
      ['last', 'opened'],
    ]);
  });

  test("restores values that JSON lacks in an actor's state and waiting call, through a migration", async () => {
    await fleet.resume('type:rich');
    expect(await actor('rich').call('show')).toEqual({
      kept: RICH,
      error: DECLINED,
      big: String(2n ** 70n + 1n),
      got: [RICH, RICH],
      from: 1,
    });
  });

  test("keeps a machine's answers, its input, the values and time of its event, and an imported snapshot", async () => {
    await fleet.resume('held:till');
    const till = fleet.named(types.till, 'till');
    const first = { orStart: null, startOptions: { group: 'held:till' }, ...keyed('one') };
    expect((await till.request({ type: 'add', word: 'one' }, first)).answer).toEqual([1, 'made']);
    expect(await thrownBy(till.request({ type: 'refuse' }, keyed('refused')))).toEqual(DECLINED);
    const whenSent = expect.toSatisfy((at: number) => at >= was.sent[0] && at <= was.sent[1]);
    const { context } = await till.request({ type: 'close' });
    expect(context.trail).toEqual([was.shown.till.context.trail[0], [RICH, whenSent, 'opened']]);
    expect(await resultAfter('unstarted', { type: 'close' })).toEqual({ input: RICH, trail: [] });
    const imported = await fleet.named(types.till, 'moved').request({ type: 'add', word: 'last' });
    expect(imported).toMatchObject({ value: 'open', answer: [2, 'opened'] });
    expect(ran.has('moved entered')).toBe(false);
  });

  test('answers the open requests, and stores none of them twice', async () => {
    const held = desk().request({ type: 'held', from: 'a client' }, keyed('held'));
    await desk().send(GO);
    expect(await held).toEqual(['a client', 'made', 'opened']);
    const text = large('request');
    expect(await desk().request({ type: 'unread', text }, keyed('unread'))).toEqual([hashOf(text), 'opened']);
    expect(await result('asker')).toEqual([
      [1, 'made'],
      DECLINED,
      hashOf(large('asked made')),
      ['a workflow', 'made', 'opened'],
    ]);
    expect(await trailOf('asked')).toEqual([['by a workflow', 'made']]);
    await desk().send({ type: 'close' });
    expect((await desk().outcome()).unread ?? 0).toBe(0);
  });

  test("delivers an actor's due reminders once, and keeps the others", async () => {
    await expect
      .poll(() => trailOf('clock'))
      .toEqual([
        ['rang', DAY_MS, 'opened'],
        ['rang', hashOf(large('reminder')), 'opened'],
      ]);
    const cancelled = ['far', 'unplanned', 'date'].map((reminder) => actor('clock').cancelReminder(reminder));
    expect(await Promise.all(cancelled)).toEqual([true, false, false]);
    expect(await actor('busy').cancelReminder('far')).toBe(true);
  });

  test("keeps a successor's reminders, and a replay neither sets nor cancels one again", async () => {
    const reminded = fleet.named('reminded', 'reminded');
    expect(await reminded.cancelReminder('of a workflow')).toBe(true);
    await resultAfter('reminding', GO);
    const cancelled = ['inherited', 'again', 'cancelled', 'of a workflow'].map((each) =>
      reminded.cancelReminder(each),
    );
    expect(await Promise.all(cancelled)).toEqual([true, true, false, false]);
    const words = ['after the snapshot', hashOf(large('reminder')), 'replacement'];
    expect(await resultAfter('reminded', GO)).toEqual(words.sort());
    expect((await reminded.outcome()).unread ?? 0).toBe(0);
  });

  test('passes the stored tags and group on to a new child', async () => {
    await resultAfter('tagger', GO);
    for (const filter of [...[...TAGS, 'invoice:made'].map((tag) => ({ tag })), { group: GROUP }])
      expect((await fleet.tasks(filter)).total, JSON.stringify(filter)).toBe(3);
  });

  test('counts the tries of a step on from the stored ones', async () => {
    expect(await resultAfter('trier', GO)).toEqual([[3, storedKey('trier', 'flaky'), 'made'], GO]);
    expect(await result('openTrier')).toEqual([3, storedKey('openTrier', 'flaky'), 'opened']);
    await expect
      .poll(() => triesOf(fleet, id('openTrier')))
      .toEqual([
        [1, '503 number 1', ['try 1 made']],
        [2, '503 number 2', ['try 2 opened']],
        [3, null, ['try 3 opened']],
      ]);
  });

  test('ends an open outcome, and does not cancel the next holder of a name', async () => {
    await fleet.send(id('watched'), GO);
    expect(await result('watcher')).toEqual([
      'cancelled',
      'failed',
      'declined when made',
      'completed',
      ['watched', 'made', GO],
    ]);
    expect(await resultAfter('heir', GO)).toEqual(['heir', 'made', GO]);
  });

  test('replays the stored errors of steps and children', async () => {
    expect(await resultAfter('catcher', GO)).toEqual({
      thrown: [true, DECLINED],
      http: [429, '7'],
      zod: ['made'],
      child: [true, DECLINED],
      settled: DECLINED,
      vote: 'approved',
    });
  });

  test('continues inner steps, with a key for each outer step', async () => {
    const keyNow = (step: string) => ran.get(`${id('biller')} ${step}`);
    const charged = (month: string) => [month, 'made', storedKey('biller', `${month} charge`)];
    const months = (await result('biller')) as string[][][];
    expect(months).toEqual([
      [charged('jan'), 'made'],
      [charged('feb'), 'made'],
      [charged('mar'), 'opened'],
      [['apr', 'opened', keyNow('apr charge')], 'opened'],
    ]);
    expect(new Set(months.map(([charge]) => charge![2])).size).toBe(4);
    expect(keyNow('mar mail')).toBe(storedKey('biller', 'mar mail'));
  });

  test('repairs one step, and finishes the repair that had begun', async () => {
    await fleet.retry(id('payouts'), { only: 'bob', onWarning() {} });
    await fleet.resume('type:payouts');
    for (const role of ['payouts', 'repaired']) {
      expect(await resultAfter(role, GO)).toEqual([['made', 'opened', 'made'], GO]);
      expect(ran.get(`${id(role)} bob`)).toBe(storedKey(role, 'bob'));
    }
  });

  test('cleans trees up from the inside out', async () => {
    const saved = async (role: string, step: string) =>
      (await fleet.workflow(id(role), { value: step })).saved[0]?.value;
    await fleet.cancel(id('standing'));
    // The cleanup of `trunk` had begun.
    for (const [role, stopped] of Object.entries({ trunk: 'made', standing: 'opened' })) {
      const leaf = `${role}Leaf`;
      const isInTime = role === 'standing' || !isYearOld();
      if (isInTime) {
        await expect.poll(() => saved(leaf, 'stop b')).toBe(stopped);
        expect(ran.has(`${id(role)} outermost`)).toBe(false);
      }
      await fleet.send(id(leaf), { type: 'released' }).catch(unlessYearOld);
      expect(await fleet.handle(id(role)).outcome()).toMatchObject({ status: 'cancelled' });
      if (isInTime) {
        expect(await saved(leaf, 'destroy')).toEqual([stopped, 'opened']);
        expect(await saved(role, 'outermost')).toEqual([true, 'opened']);
      }
    }
  });

  test('continues a chat from its edits, and lets an old question be edited', async () => {
    const chunks = () => writtenBy(fleet.handle(id('chat')), { chain: true });
    const untilShown = (word: string, seen: string[]) =>
      expect
        .poll(async () => (await chunks()).map(({ delta }) => delta ?? '').join(''))
        .toContain(`${word} opened ${JSON.stringify(seen)}`);
    const parts = (text: string) => [{ type: 'text', text }];
    const earlier = was.shown.outputs.chat;
    const request = earlier.find(({ type }) => type === 'tool-approval-request')!;
    await fleet.send(id('chat'), { type: request.approvalId, approved: true });
    const first = ['one find', 'made', 'one made'];
    await untilShown('six', [
      ...[...first, 'two find', 'made', 'two made', 'fixed', 'fixed made', 'four', 'four made'],
      ...['endless', 'endless made', 'six find refund', 'made', 'opened'],
    ]);
    await expect.poll(chunks).toContainEqual(expect.objectContaining({ toolName: 'clock' }));
    await fleet.send(id('chat'), { type: 'stop-answer', id: 'q7' });
    await fleet.send(id('chat'), { type: 'edit-question', id: 'e3', parts: parts('better'), replaces: 'q2' });
    await untilShown('better', [...first, 'better']);
    const questions = await resultAfter('chat', { type: 'question', id: 'q8', parts: parts('bye') });
    expect(questions).toEqual(['one find', 'better', 'bye']);
    expect(comparable((await chunks()).slice(0, earlier.length), earlier)).toEqual(earlier);
  });

  test('has run again only the steps that were open or repaired', () => {
    const again = [...ran.keys()].filter((what) => what in was.ran);
    expect(new Set(again)).toEqual(
      new Set([
        `${id('openTrier')} flaky`,
        `${id('biller')} mar`,
        `${id('biller')} mar mail`,
        `${id('payouts')} bob`,
        `${id('repaired')} bob`,
        'killed cut bank',
      ]),
    );
  });

  test('has a sound ledger and value stream afterwards', async () => {
    await leave();
    expect((await verifyLedger(address())).problems).toEqual([]);
  });
});
