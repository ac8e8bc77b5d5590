/**
 * The store of release 0.4.0 opens without loss. Its workflows, machines and chat continue, and repeat nothing. Its timers were due
 * within minutes of its making, or are due in 60 years.
 */
import { beforeAll, describe, expect, test } from 'vitest';
import { replayLedger, verifyLedger, type Fleet } from '../../src/index.ts';
import { continuedFleet } from './continued-fleet.ts';
import { withStore } from './old-store.ts';
import { machinesFor, storedRich } from './store-0-4-machines.mjs';
import { DAY_MS, DECLINED, hashOf, large, PARTS, VALUES } from './store-0-4-values.mjs';
import { comparable, historyOf, replayedOf, screenOf, shownBy } from './store-0-4-views.mjs';
import { workflowsFor } from './store-0-4-workflows.mjs';

interface Expected {
  /** Ids of tasks and votes, by their role in the store. An instance's role is its name. */
  ids: Record<string, string>;
  /** The type of each instance. */
  instances: Record<string, keyof ReturnType<typeof machinesFor>>;
  /** What had run: steps as `TASK NAME` with their latest key, and actions, actors, model calls and tool calls. */
  ran: Record<string, string | null>;
  receipt: object;
  cursor: string;
  verify: object;
  replayed: {
    status: { tasks: { byType: Record<string, number> } };
    tasks: Record<string, { waiting: { wakeAt: number } }>;
  };
  shown: {
    instances: Record<
      string,
      { context: { trail: unknown[] }; history: { total: number; entries: object[] } }
    >;
    outputs: Record<string, { value?: { type?: string; approvalId?: string } }[]>;
  };
}

const GO = { type: 'go' };

const store = withStore('b85c1ef0');

describe.each(['whole', 'whole-cold', 'purged', 'purged-cold'])('fleet %s', (name) => {
  const { address, ran, noteRun, startLeader, startWorker, leave, isYearOld, unlessYearOld } = continuedFleet(
    store,
    name,
  );
  const machines = machinesFor(noteRun);
  let was: Expected;
  let fleet: Fleet;
  const id = (role: string) => was.ids[role]!;
  const result = (role: string) => fleet.handle(id(role)).result();
  const resultAfter = async (role: string, ...messages: object[]) => {
    for (const message of messages) await fleet.send(id(role), message);
    return result(role);
  };
  const instance = (role: string) => fleet.named(machines[was.instances[role]!], role);
  const storedKey = (role: string, step: string) => was.ran[`${id(role)} ${step}`];
  const written = async (role: string, more = {}) =>
    (await screenOf(fleet.handle(id(role)), more))
      .filter(({ kind }) => kind !== 'log')
      .map(({ kind, value }) => value ?? kind);

  beforeAll(() => {
    was = store.expectedOf(name);
  });

  test('verifies, and replays to what that release showed', async () => {
    expect(await verifyLedger(address())).toMatchObject({ ...was.verify, problems: [] });
    const replayed = replayedOf(await replayLedger(address()), was);
    expect(comparable(replayed, was.replayed)).toEqual(was.replayed);
  });

  test('has a new leader, which shows its tasks, steps, states, histories, output and lists', async () => {
    fleet = await startLeader();
    const shown = await shownBy(fleet, { ...machines, rich: storedRich }, was);
    expect(comparable(shown, was.shown)).toEqual(was.shown);
    expect(await result('largeEcho')).toEqual({ text: large('echo'), values: VALUES });
    expect(await fleet.check(machines.rich)).toMatchObject({ checked: 1, stuck: 0 });
  });

  test('does not bring back what was deleted or not to be kept', async () => {
    await expect(fleet.task(id('deleted'))).rejects.toMatchObject({ code: 'NOT_FOUND' });
    expect((await fleet.tasks({ name: 'deleted' })).total).toBe(0);
    // It has a `keepMs` of an hour.
    await expect
      .poll(() => fleet.task(id('brief')).catch((error: unknown) => error))
      .toMatchObject({ code: 'NOT_FOUND' });
    // Both have written output, and only the first has `keepOutput: false`.
    expect(await fleet.task(id('secret'))).not.toHaveProperty('storedOutput');
    expect(await fleet.task(id('early'))).toHaveProperty('storedOutput');
  });

  test('knows its names, message keys and cursors', async () => {
    const again = fleet.named('waiter', 'once').send(GO, { orStart: null, once: true });
    await expect(again).rejects.toMatchObject({ code: 'ALREADY_ENDED' });
    const receipt = await fleet.send(id('secret'), { type: 'note' }, { idempotencyKey: 'note-1' });
    expect(receipt).toMatchObject(was.receipt);
    const last = was.shown.outputs['talker']!.slice(-3);
    expect(comparable(await screenOf(fleet.handle(id('talker')), { after: was.cursor }), last)).toEqual(last);
  });

  test('continues waiting workflows once an agent has their handlers', async () => {
    const tasks = [...workflowsFor(noteRun), ...Object.values(machines).map((each) => each.handle())];
    await startWorker(tasks);
    const payloads = {
      olderWaiter: 'of format 3',
      early: { needle: VALUES },
      behind: large('behind'),
      secret: 'secret',
    };
    for (const [role, payload] of Object.entries(payloads))
      expect(await resultAfter(role, GO)).toEqual([payload, 'made', 1, GO]);
  });

  test('does not repeat a start or a send', async () => {
    const started = (await resultAfter('starter', GO)) as string;
    const summoned = (await fleet.named('waiter', 'summoned').current()).id;
    for (const [task, payload] of [
      [started, 'started'],
      [summoned, large('summoned')],
    ]) {
      await fleet.send(task, GO);
      expect(await fleet.handle(task).outcome()).toMatchObject({
        result: [payload, 'made', 1, GO],
        unread: 1,
      });
    }
    expect((await fleet.tasks({ type: 'waiter', preview: 0 })).total).toBe(
      was.replayed.status.tasks.byType['waiter'],
    );
  });

  test('replays saved values and stored failures', async () => {
    expect(await resultAfter('saga', GO)).toEqual(['made', DECLINED, 'made']);
    expect(await resultAfter('keeper', GO)).toEqual({
      kept: VALUES,
      returned: DECLINED,
      parsed: 0,
      late: 'TIMEOUT',
      outer: ['made', 'made'],
      again: [1, 'made'],
      ballots: ['ada', 'bob'].map((voter) => [voter, 'approve', 'made']),
    });
  });

  test('repairs a saga from its step, and retries a child in place', async () => {
    await expect(fleet.retry(id('undone'))).rejects.toMatchObject({ code: 'CONFLICT' });
    await fleet.retry(id('undone'), { from: 'ship' });
    expect(await result('undone')).toEqual(['made', 'opened']);
    expect(ran.get(`${id('undone')} ship`)).not.toBe(storedKey('undone', 'ship'));
    expect(await resultAfter('repaired', GO)).toEqual(['made', storedKey('repaired', 'two'), GO, 'opened']);
    await fleet.retry(id('parent'));
    expect(await result('parent')).toEqual(['made', 'made', 'opened']);
    expect((await fleet.tasks({ parent: id('parent') })).total).toBe(2);
  });

  test('keeps the winners of races, and the waits of branches', async () => {
    const races = [['fast made', 'slow made'], ['slept', 'long made'], { type: 'stop' }];
    expect(await resultAfter('racer', GO)).toEqual([...races, 'loser']);
    const ballot = { proposal: id('brancherVote'), person: 'auth0|abc123', decision: 'approve' } as const;
    await fleet.vote(ballot).catch(unlessYearOld);
    const vote = isYearOld() ? (await fleet.decision(ballot.proposal)).status : 'approved';
    const [c, y] = [{ type: 'c' }, { type: 'y' }];
    expect(await resultAfter('brancher', c, y, { type: 'a' })).toEqual([
      ...[['a', 'opened'], ['b', 'made'], 'not needed', 'branch', vote],
      ...[y, c],
    ]);
  });

  test('reads large values, and more than a thousand steps', async () => {
    const others = ['payload', 'saved', 'read', 'done', 'waiting', 'child', 'unread'].map((tag) =>
      large(tag),
    );
    expect(await result('bulky')).toEqual(
      [large('payload'), large('step made', 1_500_000), ...others].map(hashOf),
    );
    // Compaction has moved this payload.
    expect(await result('backlog')).toBe(large('backlog'));
    expect(await (await fleet.runSchedule('nightly.backup')).result()).toBe(large('schedule'));
    expect(await resultAfter('long', GO)).toEqual([PARTS, large('made', 2_000)]);
  });

  test('finishes the cleanups that had begun, and begins others', async () => {
    const released = async (role: string) => {
      await fleet.send(id(role), { type: 'released' }).catch(unlessYearOld);
      return fleet.handle(id(role)).outcome();
    };
    const destroyed = async (role: string) =>
      (await fleet.workflow(id(role), { value: 'destroy' })).saved[0]?.value;
    expect(await released('cleaning')).toMatchObject({ status: 'cancelled' });
    expect(await released('expiring')).toMatchObject({ status: 'failed', error: { code: 'EXPIRED' } });
    expect(await released('releasing')).toMatchObject({ status: 'cancelled' });
    if (!isYearOld()) {
      expect(await destroyed('cleaning')).toEqual(['made', 'made', true, false]);
      expect(await destroyed('expiring')).toEqual(['made', 'made', true, true]);
      expect([...ran.keys()]).toContain('releasing released');
    }
    for (const role of ['rented', 'rental']) {
      expect(await fleet.cancel(id(role))).toBe('cancelling');
      expect(await released(role)).toMatchObject({ status: 'cancelled' });
    }
    expect(await destroyed('rented')).toEqual(['made', 'opened', true, false]);
    expect([...ran.keys()]).toEqual(expect.arrayContaining(['rental releasing', 'rental released']));
  });

  test('addresses a chain by its first id, and keeps its messages, output and parent', async () => {
    const last = { type: 'next', isLast: true };
    expect(await resultAfter('chain', { type: 'next' }, last)).toEqual([
      4,
      hashOf(large('chain')),
      { type: 'carried' },
    ]);
    expect(await written('chain', { chain: true })).toEqual([
      'turn 1 made',
      'turn 2 made',
      'turn 3 made',
      'turn 4 opened',
    ]);
    await resultAfter('childChain', last, GO);
    expect(await result('elder')).toEqual([2, hashOf('small'), GO]);
  });

  test('keeps the versions of tasks', async () => {
    expect(await resultAfter('guarded', GO)).toEqual([2, 'made', null, GO]);
    expect(await fleet.task(id('tooNew'))).toMatchObject({ status: 'pending', attempt: 0, version: 4 });
    await fleet.lowerVersion('guarded', 3);
    expect(await resultAfter('tooNew', GO)).toEqual([3, 'opened', 'opened', GO]);
  });

  test('appends to stored output', async () => {
    await resultAfter('talker', GO);
    const pieces = [1, 2, 3].map((n) => large(`piece ${n}`, 60_000));
    expect(await written('talker')).toEqual(['hel', { values: VALUES }, 'try 2', ...pieces, 'last opened']);
  });

  test('continues a chat from the approval that its page was shown', async () => {
    const request = was.shown.outputs['chat']!.find(({ value }) => value?.type === 'tool-approval-request');
    const approval = { type: request!.value!.approvalId, approved: true };
    const question = { type: 'question', id: 'q3', parts: [{ type: 'text', text: 'find' }] };
    const seenByModel = [
      ['find', { order: 1 }, ['made', 'string'], 'made ["find'],
      [
        'find refund',
        'receipt.txt',
        { order: 2 },
        { order: 2 },
        ['made', 'string'],
        ['opened', 'string'],
        'opened ["fi',
      ],
      ['find', { order: 3 }, ['opened', 'object']],
    ].flat();
    expect(await resultAfter('chat', approval, question)).toBe(`opened ${JSON.stringify(seenByModel)}`);
    const chunks = await written('chat', { chain: true });
    const countOf = (kind: string) => chunks.filter(({ type }) => type === kind).length;
    expect(['data-question', 'tool-output-available', 'finish'].map(countOf)).toEqual([3, 4, 3]);
    // In the turn that was interrupted, the model got the saved result of a tool with its Date.
    const withDates = expect.stringContaining('["made","object"],["opened","object"]');
    expect(chunks).toContainEqual(expect.objectContaining({ delta: withDates }));
  });

  test('restores values that JSON lacks, through a migration', async () => {
    expect(await resultAfter('rich', { type: 'close' })).toEqual({
      date: DAY_MS,
      map: true,
      error: DECLINED,
      builtIn: true,
      pattern: 'Aa giu',
      url: '?b',
      bytes: [1, 200],
      big: String(2n ** 70n + 1n),
      infinite: '-Infinity',
      none: true,
      values: VALUES,
      from: 1,
    });
  });

  test.each([
    { role: 'edited', bytes: 40_000, words: ['one', 'two', 'three', 'four', 'five', 'last'] },
    { role: 'huge', bytes: 280_000, words: ['one', 'two', 'three', 'last'] },
  ])('continues an edited state of $bytes bytes', async ({ role, bytes, words }) => {
    await instance(role).request({ type: 'edit', word: 'last' });
    expect(await resultAfter(role, { type: 'close' })).toEqual({
      head: words.toReversed(),
      text: large('document', bytes),
      tail: words.map((word) => `${word} 👋`),
    });
  });

  test.each(['counter', 'older', 'private'])(
    'continues the instance %s, and its history if it keeps one',
    async (role) => {
      const { context, history } = was.shown.instances[role]!;
      const events = [{ type: 'add', value: 'last' }, { type: 'close' }];
      const closed = await resultAfter(role, ...events);
      expect(closed).toEqual({ ...context, trail: [...context.trail, 'last'] });
      const added = events.map(({ type }, i) => ({ number: history.total + 1 + i, type }));
      const entries = role === 'private' ? [] : [...history.entries, ...added];
      expect(comparable((await historyOf(instance(role))).entries, entries)).toEqual(entries);
    },
  );

  test('delivers delayed messages in their order', async () => {
    await fleet.resume('held:mailbox');
    const letters = [1, 2, 3, 4, 5].map((n) => hashOf(large(`letter ${n}`, 240_000)));
    await expect
      .poll(async () => (await instance('mailbox').snapshot()).context.trail)
      .toEqual(['counting made', ...letters]);
  });

  test('continues steps with their tries and keys', async () => {
    // A pause of `retryAfter` uses no try.
    for (const [role, attempt] of Object.entries({ backoff: 2, retryAfter: 1 })) {
      expect(await result(role)).toEqual(['made', [attempt, storedKey(role, 'flaky')]]);
      expect((await fleet.task(id(role))).endedAt).toBeGreaterThanOrEqual(
        was.replayed.tasks[id(role)]!.waiting.wakeAt,
      );
    }
    expect(await result('killed')).toEqual(['made', ['made', storedKey('killed', 'charge')]]);
    expect(await written('killed')).toEqual(['before made']);
  });

  test('continues a tree of actors, and restarts only those that were running', async () => {
    const tree = instance('tree');
    for (const event of [{ type: 'ping' }, { type: 'count' }, { type: 'say', word: 'second' }])
      await tree.send(event);
    await expect
      .poll(async () => (await tree.request({ type: 'look' })).context)
      .toMatchObject({ sum: 121, heard: expect.arrayContaining(['echo second opened']) });
    const { heard, ...output } = (await resultAfter('tree', { type: 'finish' })) as { heard: string[] };
    expect(output).toEqual({
      trail: was.shown.instances['tree']!.context.trail,
      sum: 121,
      quick: ['made', true],
      slow: ['opened', 0],
      deputy: ['idle made', 'pinged made', 'pinged opened'],
    });
    // A callback that is restarted may get an event again.
    const once = heard.filter((each) => each !== 'echo first opened').sort();
    expect(once).toEqual(['echo first made', 'echo second opened', 'pong made', 'pong opened']);
  });

  test('has run nothing again but what had not ended', () => {
    const steps = [
      ['undone', 'ship'],
      ['backoff', 'flaky'],
      ['retryAfter', 'flaky'],
      ['killed', 'outer'],
      ['killed', 'charge'],
    ].map(([role, step]) => `${id(role!)} ${step}`);
    // The deputy was pinged a second time.
    const others = ['promise slow', 'callback', 'deputy pinged'];
    expect([...ran.keys()].filter((what) => what in was.ran).sort()).toEqual([...steps, ...others].sort());
  });

  test('has a sound ledger and value stream afterwards', async () => {
    await leave();
    expect((await verifyLedger(address())).problems).toEqual([]);
  });
});
