/** Only live bytes make the fleet drop what it keeps in the value stream, and it is degraded beforehand. */
import { describe, expect, test } from 'vitest';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { defineActor, type Handler, type JoinOptions } from '../../../src/index.ts';
import { VALUE_HEADER } from '../../../src/wire/messages/values.ts';
import { MINUTE, SECOND, STREAM_BYTES, textOf, valueFleet } from '../support/value-fleet.ts';

const HOUR = 60 * MINUTE;
const room = defineActor('room', {
  state: () => ({ text: '', views: 0 }),
  methods: {
    write: ({ state }, text: string) => void (state.text = text),
    /** A change of the whole text cannot be stored as an edit. */
    rewrite: ({ state }, bytes: number) => ((state.text = textOf(bytes, (state.views += 1))), state.views),
    view: ({ state }, _by: string) => (state.views += 1),
  },
});

/** An ended order with `once` holds 3 % of the stream, and a quiet actor has a history. */
async function start(settings: JoinOptions['settings'] = {}) {
  let charges = 0;
  const order: Handler = (_, { step }) => step('charge', () => (charges += 1));
  const all = await valueFleet({
    tasks: { order },
    machines: [room.handle()],
    settings: { coldAfterMs: SECOND, warmBytes: 1, ...settings },
  });
  const { fleet, pass, state, events } = all;
  const submitOrder = () =>
    fleet.submit({ type: 'order', name: 'order-17', once: true, payload: textOf(60_000) });
  const first = await submitOrder();
  await first.result();
  const quiet = fleet.actor(room, 'quiet');
  for (let i = 0; i < 8; i += 1) await quiet.call('view', textOf(1_000, i));
  await pass(6 * SECOND);
  const history = await quiet.history({ limit: 100 });
  let salt = 0;
  /** Open tasks that hold these shares of the stream. */
  const hold = async (...shares: number[]): Promise<string[]> => {
    const ids = [];
    for (const share of shares) {
      const payload = textOf(share * STREAM_BYTES, ++salt);
      ids.push((await fleet.submit({ type: 'length', payload, delayMs: 24 * HOUR })).id);
    }
    return ids;
  };
  const expectAllKept = async (): Promise<void> => {
    expect((await quiet.history({ limit: 100 })).entries).toEqual(history.entries);
    expect(events('tasks.dropped')).toEqual([]);
    expect([(await submitOrder()).id, charges]).toEqual([first.id, 1]);
  };
  const isOrderKept = (): boolean => state.tasks.has(first.id as TaskId);
  return { ...all, hold, expectAllKept, isOrderKept };
}

describe('the rate of writing drops nothing:', () => {
  test('a busy actor with a large state costs its neighbours nothing', async () => {
    const { fleet, pass, reasons, expectAllKept, shelf, state } = await start();
    const busy = fleet.actor(room, 'busy');
    // A fifth of the stream in each grace, for five graces.
    for (let i = 0; i < 50; i += 1) {
      await busy.call('rewrite', 40_000);
      await pass(2 * SECOND);
      expect(await reasons()).toBe('');
    }
    expect(shelf.bytes - state.liveValueBytes).toBeGreaterThan(0.15 * STREAM_BYTES);
    await expectAllKept();
  });

  test('in a stream full of garbage a call waits, and the fleet names the writer by its id', async () => {
    const { fleet, pass, reasons, expectAllKept, state } = await start({ valueGraceMs: MINUTE });
    const busy = fleet.actor(room, 'ann@example.com');
    await busy.call('write', textOf(200_000));
    const views = (async () => {
      for (let i = 1; i < 12; i += 1) await busy.call('rewrite', 200_000, { timeoutMs: HOUR });
      return busy.call('rewrite', 200_000, { timeoutMs: HOUR });
    })();
    await pass(10 * SECOND);
    const id = [...state.tasks.keys()].at(-1);
    const text = await reasons();
    expect(text).toContain('written faster than garbage is removed');
    expect(text).toMatch(
      new RegExp(
        `Most is written by tasks of type \`room\` \\(9\\d %\\)[^;]*; among single tasks, by ${id} `,
      ),
    );
    expect(text).not.toContain('ann@example.com');
    await pass(4 * MINUTE);
    expect(await views).toBe(12);
    await expectAllKept();
  });

  test('a burst of uploads that never finish drops nothing', async () => {
    const { ask, pass, expectAllKept } = await start();
    const begin = (i: number, bytes: number) =>
      ask('api.submit', { upload: `upload-${i}`, bytes }, { [VALUE_HEADER]: 'upload' });
    for (let round = 0; round < 5; round += 1) {
      for (let i = 0; i < 4; i += 1) await begin(i, 280_000);
      expect(JSON.stringify(await begin(4, 130_000))).toContain('LIMIT_REACHED');
      await pass(4 * SECOND);
    }
    await pass(20 * SECOND);
    await expectAllKept();
  });
});

describe('the notice', () => {
  test('begins above half of the stream, names who holds and writes most, and ends with a larger stream', async () => {
    const { fleet, hold, pass, reasons, shelf, expectAllKept } = await start({ valueGraceMs: HOUR });
    const [, largest] = await hold(0.1, 0.14, 0.1, 0.1);
    expect(await reasons()).toBe('');
    await hold(0.04);
    const text = await reasons();
    expect((await fleet.status()).health).toBe('degraded');
    expect(text).toContain('is too small: tasks need 51 % of its 1.9 MiB');
    for (const verb of ['held', 'written'])
      expect(text).toMatch(
        new RegExp(`Most is ${verb} by tasks of type \`length\` [^;]*; among single tasks, by ${largest} `),
      );
    expect(text).toContain('`nats stream edit CONCLAVE-VALUES_default --max-bytes`');
    await pass(MINUTE);
    await expectAllKept();
    shelf.contents!.bytesMax *= 2;
    await pass(6 * SECOND);
    expect(await reasons()).toBe('');
  });

  test('comes 30 s before the first drop, although one value passes all thresholds', async () => {
    const { hold, pass, reasons, expectAllKept, isOrderKept, events } = await start();
    await hold(0.14, 0.14, 0.14, 0.14);
    expect(await reasons()).toContain('is too small');
    await pass(28 * SECOND);
    expect([isOrderKept(), events('logs.shortened')]).toEqual([true, []]);
    await expectAllKept();
    await pass(10 * SECOND);
    expect(isOrderKept()).toBe(false);
    expect(await reasons()).toContain('is too small');
  });

  test('is in a heartbeat before the first drop, however rare those are', async () => {
    const { hold, pass, world, isOrderKept } = await start({ heartbeatIntervalMs: MINUTE });
    let wasKeptAtNotice = null;
    const { bus } = world.host('listener').ports('default');
    bus.subscribe('conclave.default.agent.heartbeat.*', ({ data }) => {
      if (Buffer.from(data).includes('value_stream_too_small')) wasKeptAtNotice ??= isOrderKept();
    });
    await hold(0.14, 0.14, 0.14, 0.14);
    await pass(3 * MINUTE);
    expect([wasKeptAtNotice, isOrderKept()]).toEqual([true, false]);
  });

  test('is given again by a new leader', async () => {
    const { hold, pass, reasons, join, hostOf, isOrderKept } = await start();
    await join('bob');
    await hold(0.14, 0.14, 0.14, 0.14);
    await pass(20 * SECOND);
    hostOf('ada').crash();
    await pass(25 * SECOND);
    expect(await reasons()).toContain('Most is held by tasks of type `length`');
    expect(isOrderKept()).toBe(true);
    await pass(30 * SECOND);
    expect(isOrderKept()).toBe(false);
  });

  test('outlasts a drop that leaves less than half of the stream live', async () => {
    const { fleet, hold, pass, reasons, state } = await start();
    await (await fleet.submit({ type: 'length', payload: textOf(280_000, 'ended') })).result();
    await hold(0.14, 0.14, 0.11);
    await pass(40 * SECOND);
    expect(state.liveValueBytes).toBeLessThan(STREAM_BYTES / 2);
    expect(await reasons()).toContain('was too small a moment ago');
    await pass(35 * SECOND);
    expect(await reasons()).toBe('');
  });
});

describe('while garbage keeps everything in memory, a quiet actor keeps its history', () => {
  async function stalled() {
    const all = await start({
      keptBytesMax: 300_000,
      entryBytesMax: 16_000,
      valueGraceMs: HOUR,
      requestWindowMs: 5 * SECOND,
    });
    const { fleet, shelf, pass } = all;
    const stall = async (): Promise<void> => {
      const contents = shelf.contents!;
      contents.messages.set((contents.last += 1), new Uint8Array(0.93 * contents.bytesMax - shelf.bytes));
      await pass(6 * SECOND);
      await fleet.actor(room, 'quiet').call('view', 'the latest');
    };
    const latest = async (): Promise<string> =>
      JSON.stringify((await fleet.actor(room, 'quiet').history({ order: 'newest', limit: 1 })).entries);
    return { ...all, stall, latest };
  }

  test('beside a busy one', async () => {
    const { fleet, stall, latest, events } = await stalled();
    await stall();
    for (let i = 0; i < 80; i += 1) await fleet.actor(room, 'busy').call('view', textOf(5_000, i));
    expect(events('logs.shortened')).not.toEqual([]);
    expect(await latest()).toContain('the latest');
  });

  test('beside many that wake, whose callers wait', async () => {
    const { fleet, pass, stall, latest, events } = await stalled();
    const view = (i: number, bytes: number) =>
      fleet.actor(room, `room-${i}`).call('view', textOf(bytes, i), { timeoutMs: SECOND });
    for (let i = 0; i < 40; i += 1) await view(i, 1);
    await pass(6 * SECOND);
    await stall();
    const viewAll = async (): Promise<void> => {
      for (let i = 0; i < 40; i += 1) await view(i, 7_000);
    };
    await expect(viewAll()).rejects.toMatchObject({ code: 'TIMEOUT' });
    expect(events('logs.shortened')).toEqual([]);
    expect(await latest()).toContain('the latest');
  });
});
