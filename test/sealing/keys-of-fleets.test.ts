/** Turning sealing on and off, rotating keys, and doing without one, in the simulation. */
import { describe, expect, test } from 'vitest';
import { defineActor, defineTask, type JoinOptions } from '../../src/index.ts';
import { Rejections } from '../../src/runtime/messaging/rejections.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { Caller } from '../../src/sdk/requests/caller.ts';
import { Keyring } from '../../src/sealing/keys.ts';
import { sealPorts } from '../../src/sealing/ports.ts';
import { simulateFleet } from '../../src/simulation/index.ts';
import { encodeEntry, newerEntry } from '../../src/wire/encoding/entry.ts';
import { readSnapshot } from '../../src/runtime/ledger/snapshot-loader.ts';
import { NewerFormat } from '../../src/domain/formats/format.ts';
import { subjectsOf } from '../../src/wire/subjects.ts';
import { idOf, keysStored, NEW, OLD } from './support.ts';
import { skipIdleTime } from '../simulation/support/idle.ts';
import { eager } from '../archive/support/eager.ts';

const subjects = subjectsOf('default');
const large = 'x'.repeat(300_000);
const notes = Array.from({ length: 2_000 }, (_, i) => i * i).join();
const tally = defineActor('tally', {
  state: () => ({ seen: [] as number[] }),
  methods: { add: ({ state }, n: number) => state.seen.push(n) },
});

function stage(seed = 1, more: JoinOptions['settings'] = {}) {
  const sim = simulateFleet({ seed, patienceMs: 600_000 });
  const errors: string[] = [];
  const log = { ...silentLog, error: (_: object, message: string) => errors.push(message) };
  const settings = { snapshotEntries: 50, snapshotLookMs: 1_000, valueGraceMs: 20_000, ...more };
  const tasks = [tally.handle(), defineTask('length').handle(({ payload }) => String(payload).length)];
  const join = (id: string, keys: readonly string[] | undefined, options: Partial<JoinOptions> = {}) =>
    sim.joinFleet({ id, encryptionKeys: keys, settings, tasks, log, ...options });
  let operators = 0;
  const operator = (keys: readonly string[]) => {
    const ports = sim.world.host(`operator-${(operators += 1)}`).ports('default');
    const { bus } = sealPorts(ports, subjects, new Keyring(keys));
    const rejections = new Rejections(ports.clock, silentLog);
    return new Caller({
      ports: { ...ports, bus },
      subjects,
      rejections,
      timeoutMs: 60_000,
      wait: sim.settled,
    });
  };
  const acceptLoss = async (keys: readonly string[], lostKeys?: string[]) => {
    const [caller, body] = [
      operator(keys),
      { lostValues: true, scan: `scan-of-${operators}`, ...(lostKeys && { lostKeys }) } as const,
    ];
    for (;;) {
      const reply = await caller.call('acceptLoss', body);
      if (reply.scanning === undefined) return reply;
      await sim.pass(250);
    }
  };
  const stored = () => keysStored(sim.world);
  return { ...sim, join, operator, acceptLoss, stored, errors };
}

const seeds = Array.from({ length: Number(process.env['SEEDS'] ?? 1) }, (_, i) => i + 1);

describe.each([
  ['turning it on', 'unsealed', NEW],
  ['a rotation', OLD, NEW],
  ['turning it off', OLD, 'unsealed'],
])('%s', (_, from, to) => {
  test.each(seeds)(
    'loses and repeats nothing under load, with kills at each stage: seed %i',
    async (seed) => {
      const { join, connectFleet, hostOf, agentOf, pass, settled, operator, stored, report } = stage(seed);
      const ids = ['ada', 'bob', 'cy'];
      const listOf = (...keys: string[]) => (keys.join() === 'unsealed' ? undefined : keys);
      for (const id of ids) await join(id, listOf(from));
      let client = await connectFleet({ encryptionKeys: listOf(from), timeoutMs: 100_000 });
      const held = await client.submit({ type: 'later', payload: large });
      const calls: Promise<unknown>[] = [];
      const work = async () => {
        for (let i = 0; i < 5; i += 1) {
          calls.push(client.actor(tally, 'all').call('add', calls.length));
          await pass(100);
        }
      };
      const deploy = async (keys: string[], inBetween = async () => undefined) => {
        for (const id of ids) {
          await work();
          hostOf(id).crash();
          await work();
          await join(id, listOf(...keys));
          await inBetween();
        }
        await settled(Promise.all(calls));
        await client.close();
        client = await connectFleet({ encryptionKeys: listOf(...keys), timeoutMs: 100_000 });
        await work();
      };
      const storing = async () =>
        (await operator([from, to]).call('encryption', { encryption: true })).storingKey;

      await deploy([from, to]);
      expect(await storing()).toBe(idOf(from));
      let deployed = 0;
      await deploy([to, from], async () => {
        await pass(2_000);
        expect(await storing()).toBe(idOf((deployed += 1) < ids.length ? from : to));
      });

      const stale = join('dan', listOf(from), { priority: 100, joinTimeoutMs: 20_000 }).catch(
        (error: unknown) => error,
      );
      await pass(3_000);
      const leader = ids.find((id) => agentOf(id).isLeader)!;
      await operator([to]).call('rewrite', { rewrite: true, key: 'rewrite-1' });
      hostOf(leader).crash();
      await work();
      await join(leader, [to, from]);
      expect(await settled(stale)).toMatchObject({ code: 'NO_KEY' });
      await pass(40_000);
      const only = [idOf(to)];
      expect(stored()).toEqual({ entries: only, snapshots: only, values: only });

      await deploy([to]);
      await settled(Promise.all(calls));
      const { seen } = await client.actor(tally, 'all').state();
      expect(seen.toSorted((a, b) => a - b)).toEqual([...calls.keys()]);
      expect((await client.task(held.id)).payload === large).toBe(true);
      expect(report()).toMatchObject({ ok: true, problems: [] });
    },
  );
});

test.each(seeds)(
  'a sealed fleet loses and repeats nothing under faults of every kind: seed %i',
  async (seed) => {
    const { join, connectFleet, trouble, settled, sleep, report } = stage(seed);
    for (const id of ['ada', 'bob', 'cy']) await join(id, [OLD]);
    const actor = (await connectFleet({ encryptionKeys: OLD, timeoutMs: 100_000 })).actor(tally, 'all');
    const calls = Array.from({ length: 40 }, (_, i) => sleep(500 * i).then(() => actor.call('add', i)));
    await trouble({ forMs: 20_000 });
    await settled(Promise.all(calls));
    expect((await actor.state()).seen.toSorted((a, b) => a - b)).toEqual([...calls.keys()]);
    expect(report()).toMatchObject({ ok: true, problems: [] });
  },
);

test('a new fleet is sealed from its first entry on, and an older release takes that for the data of a newer one', async () => {
  const { join, world, pass, stored } = stage(1, { snapshotEntries: 2 });
  const { fleet } = await join('ada', [OLD, 'unsealed']);
  await (await fleet.submit({ type: 'length', payload: large })).result();
  await pass(3_000);
  const only = [idOf(OLD)];
  expect(stored()).toEqual({ entries: only, snapshots: only, values: only });
  const { entries, snapshots } = world.ledger('default');
  const [snapshot] = snapshots.complete;
  expect(newerEntry(1, entries[0]!.data)).toBeInstanceOf(NewerFormat);
  expect(
    readSnapshot(snapshots.part({ name: snapshot!.name, chunk: 0 })!.data, snapshot!, silentLog),
  ).toBeInstanceOf(NewerFormat);
});

test('sealing raises the format, and waits for an agent that cannot', async () => {
  const { join, pass, operator, hostOf } = stage();
  const older = { settings: { formatMax: 10 } };
  await (await join('ada', undefined, older)).leave();
  await join('ada', ['unsealed', OLD], older);
  await join('bob', [OLD, 'unsealed']).catch(() => undefined);
  await pass(5_000);
  const view = () => operator(['unsealed']).call('encryption', { encryption: true });
  expect(await view()).toMatchObject({ storingKey: 'unsealed' });
  hostOf('ada').crash();
  await pass(40_000);
  expect(await view()).toMatchObject({ storingKey: idOf(OLD) });
});

test('erasure replaces what a former key has sealed', async () => {
  const { join, pass, stored, world } = stage();
  skipIdleTime({ world });
  const first = await join('ada', [OLD]);
  await first.fleet.submit({ type: 'later', payload: large });
  await first.leave();
  await join('ada', [NEW, OLD]);
  await pass(49 * 3_600_000);
  const only = [idOf(NEW)];
  expect(stored()).toEqual({ entries: only, snapshots: only, values: only });
});

test('a rewrite keeps old values for their grace, and is refused until the key has changed', async () => {
  const { join, pass, stored, operator } = stage();
  const first = await join('ada', [OLD]);
  await first.fleet.submit({ type: 'later', payload: large });
  const late = await join('bob', [OLD, NEW], { electable: false });
  await first.leave();
  await join('ada', [NEW, OLD]);
  const rewrite = (key: string) => operator([NEW]).call('rewrite', { rewrite: true, key });
  await expect(rewrite('first-try')).rejects.toMatchObject({ code: 'CONFLICT' });
  expect(await operator([NEW]).call('encryption', { encryption: true })).toMatchObject({
    change: { to: idOf(NEW), waitsFor: ['bob'] },
  });
  await late.leave();
  await pass(2_000);
  await rewrite('second-try');
  await pass(10_000);
  expect(stored()).toMatchObject({ entries: [idOf(NEW)], values: [idOf(OLD), idOf(NEW)] });
  await pass(20_000);
  expect(stored().values).toEqual([idOf(NEW)]);
});

test('a client without keys is refused, and the status reports its requests for a while', async () => {
  const { join, connectFleet, pass } = stage();
  const { fleet } = await join('ada', [OLD]);
  const client = await connectFleet();
  await expect(client.submit({ type: 'length' })).rejects.toMatchObject({
    code: 'NO_KEY',
    message: expect.stringContaining(idOf(OLD)),
  });
  await pass(2_000);
  expect(await fleet.status()).toMatchObject({
    health: 'degraded',
    reasons: [expect.stringContaining('in clear')],
  });
  await pass(601_000);
  expect(await fleet.status()).toMatchObject({ reasons: [], tasks: { total: 0 } });
});

test('a client with a key is refused by a fleet without one', async () => {
  const { join, connectFleet } = stage();
  await join('ada', undefined);
  const client = await connectFleet({ encryptionKeys: [OLD, 'unsealed'] });
  await expect(client.submit({ type: 'length' })).rejects.toMatchObject({ code: 'NO_KEY' });
});

describe('a missing key', () => {
  test.each([
    ['another key', [OLD], [NEW]],
    ['no key', [OLD], undefined],
    ['only a key, on a ledger that is not sealed', ['unsealed'], [NEW]],
  ])(
    'keeps a process with %s from leading or changing anything, and the right one recovers all',
    async (_, right, wrong) => {
      const { join, world, pass, hostOf, errors } = stage(1, { snapshotEntries: 3, ledgerKeptMs: 0 });
      const { fleet } = await join('ada', right);
      const task = await fleet.submit({ type: 'later', payload: large });
      for (let i = 0; i < 4; i += 1) {
        await (await fleet.submit({ type: 'length', payload: i })).result();
        await pass(1_500);
      }
      hostOf('ada').crash();
      await pass(1_000);
      const ledger = world.ledger('default');
      const contents = () => [
        ledger.first,
        ledger.last,
        ledger.snapshots.names,
        ledger.values.contents?.messages.size,
      ];
      const before = contents();
      expect(ledger.first).toBeGreaterThan(1);
      await expect(join('bob', wrong, { joinTimeoutMs: 90_000 })).rejects.toMatchObject({
        isRetryable: true,
        message: expect.stringContaining(idOf(right[0]!)),
      });
      expect(contents()).toEqual(before);
      expect(errors).toContainEqual(expect.stringContaining(idOf(right[0]!)));
      const again = await join('bob', right);
      expect((await again.fleet.task(task.id)).payload === large).toBe(true);
    },
  );

  /** The ledger goes on with the new key and has a snapshot with it. The old key is still needed for one payload, and for one cold task. */
  async function withoutOldKey() {
    const all = stage(1, { snapshotEntries: 5, coldAfterMs: 1, warmBytes: 1 });
    const { join, pass } = all;
    const length = ({ payload }) => String(payload).length;
    const patient = async (_, { step, receive }) => [
      (await step('notes', () => notes)).length,
      await receive('go'),
    ];
    const first = await join('ada', [OLD], { tasks: { length, patient } });
    const { id: idle } = await first.fleet.submit({ type: 'patient' });
    const { id } = await first.fleet.submit({ type: 'later', payload: large });
    for (let i = 0; i < 4; i += 1) await (await first.fleet.submit({ type: 'length' })).result();
    await pass(3_000);
    await first.leave();
    const second = await join('ada', [NEW, OLD]);
    await pass(2_000);
    for (let i = 0; i < 4; i += 1) await (await second.fleet.submit({ type: 'length' })).result();
    await pass(3_000);
    await second.leave();
    const tasks = { later: length, length, patient };
    // No snapshot is kept for the past any more, so each is judged.
    const settings = { snapshotEntries: 5, snapshotLookMs: 1_000, ledgerKeptMs: 0 };
    return { ...all, id, idle, tasks, agent: await join('ada', [NEW], { tasks, settings }) };
  }

  test('makes only the work wait that needs it, deletes no snapshot, and is not taken for a loss', async () => {
    const { agent, id, idle, tasks, join, pass, stored, acceptLoss } = await withoutOldKey();
    await agent.fleet.handle(idle).send('now');
    const { fleet } = agent;
    for (let i = 0; i < 20; i += 1) {
      expect(
        await (await fleet.submit({ type: 'length', payload: i === 0 ? `${large}y` : 'ab' })).result(),
      ).toBeGreaterThan(1);
      await pass(1_000);
    }
    expect((await fleet.status()).reasons).toEqual([expect.stringContaining(`sealed with key ${idOf(OLD)}`)]);
    expect((await fleet.tasks({ type: 'later' })).tasks).toMatchObject([{ status: 'pending' }]);
    expect(stored().snapshots).toContain(idOf(OLD));
    await expect(acceptLoss([NEW])).rejects.toMatchObject({ code: 'CONFLICT' });
    await agent.leave();
    const again = await join('ada', [NEW, OLD], { tasks });
    expect(await again.fleet.handle(id).result()).toBe(large.length);
    expect(await again.fleet.handle(idle).result()).toEqual([notes.length, 'now']);
  });

  test('frees no archived name, and leaves the rest of the archive readable', async () => {
    const { join, pass } = stage(1, { ...eager, snapshotEntries: 5 });
    const once = ({ fleet }, name: string) =>
      fleet.submit({ type: 'length', name, once: true }).then(({ id }) => id);
    const ids: Record<string, string> = {};
    const oldNames = ['a', 'b', 'c', 'd', 'e'];
    for (const [keys, names] of [
      [[OLD], oldNames],
      [
        [NEW, OLD],
        ['x', 'y', 'z'],
      ],
    ] as const) {
      const agent = await join('ada', keys);
      for (const name of names) {
        await pass(6_000);
        ids[name] = await once(agent, name);
      }
      await pass(6_000);
      await agent.leave();
    }
    const lacking = await join('ada', [NEW]);
    expect(await once(lacking, 'x')).toBe(ids['x']);
    await expect(once(lacking, 'a')).rejects.toMatchObject({ isRetryable: true });
    await lacking.leave();
    expect(await once(await join('ada', [NEW, OLD]), 'a')).toBe(ids['a']);
  });

  test('has its values given up by name, unless a member has it', async () => {
    const { agent, id, idle, join, acceptLoss } = await withoutOldKey();
    const holder = await join('bob', [NEW, OLD], { electable: false, tasks: {} });
    await expect(acceptLoss([NEW], [idOf(OLD)])).rejects.toMatchObject({ code: 'CONFLICT' });
    await holder.leave();
    expect(await acceptLoss([NEW], [idOf(OLD)])).toMatchObject({
      holders: expect.arrayContaining([id, idle]),
    });
    expect(await agent.fleet.handle(id).outcome()).toMatchObject({ status: 'failed' });
  });
});

test.each([
  ['an altered entry', (data: Uint8Array) => data.with(-1, data.at(-1)! ^ 1)],
  ['an entry from another sequence', (data: Uint8Array) => data],
  ['bytes that are no entry', () => encodeEntry({ events: [] } as never)],
])('%s is damage', async (_, change) => {
  const { join, world, settled, hostOf } = stage();
  await join('ada', [OLD]);
  hostOf('ada').crash();
  const ledger = world.ledger('default');
  const append = { data: change(ledger.entries.at(-1)!.data), expectedLast: ledger.last, timeoutMs: 1_000 };
  const writer = world.host('writer').ports('default').ledger;
  await settled(
    new Promise((resolve) => writer.connect((opened) => opened.connection.append(append, resolve))),
  );
  await expect(join('bob', [OLD])).rejects.toMatchObject({ code: 'LEDGER_BROKEN' });
});

describe('names of types and tasks', () => {
  const van = defineActor('van', {
    state: () => ({ site: 'depot' }),
    methods: { drive: ({ state }, site) => void (state.site = site) },
    index: { site: ({ site }) => site },
    publish: true,
  });

  test('an agent with a key refuses a type with publish', async () => {
    const { join } = stage();
    for (const keys of [[OLD], ['unsealed', OLD]])
      await expect(join('ada', keys, { tasks: [van.handle()] })).rejects.toMatchObject({
        code: 'INVALID',
        fields: [{ field: 'tasks' }],
      });
  });

  test('a process with a key shows none in subjects or statistics, even for an agent without one', async () => {
    const { join, world, pass } = stage();
    const { fleet } = await join('ada', ['unsealed', OLD]);
    await join('bob', ['unsealed'], { electable: false, tasks: [van.handle()] });
    const { bus } = world.host('stranger').ports('default');
    const [seen, heard] = [[], []];
    bus.subscribe('conclave.default.event.task.transitioned.>', ({ subject }) => seen.push(subject));
    fleet.onEvent('task.transitioned', ({ name }) => heard.push(name));
    await fleet.actor(van, 'alice').call('drive', 'north');
    await fleet.actor(tally, 'one').call('add', 1);
    const asked = {
      subject: '$SRV.STATS.conclave-agent-default.ada',
      data: new Uint8Array(),
      timeoutMs: 1_000,
    };
    const replies = [];
    bus.request(asked, (reply) => replies.push(reply));
    await pass(1_000);
    expect([seen, heard]).toEqual([[], ['alice', 'alice']]);
    expect(JSON.parse(Buffer.from(replies[0].data).toString()).endpoints).toMatchObject([
      { name: 'status' },
      { name: 'all', num_requests: 1 },
    ]);
  });
});
