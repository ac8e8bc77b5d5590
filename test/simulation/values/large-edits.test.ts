/** A change of a state that is a large value costs what it changes, and nobody can tell. Here, a state of 8 KB is large. */
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { assign, createMachine } from 'xstate';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { valueBytes } from '../../../src/domain/base/value-bytes.ts';
import { editedStateOf } from '../../../src/domain/cold/merged-edits.ts';
import { defineActor } from '../../../src/index.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import { ReportOutbox } from '../../../src/runtime/agent/reports/report-outbox.ts';
import { SavedCache } from '../../../src/runtime/agent/workflows/saved-values.ts';
import { encode } from '../../../src/wire/encoding/codec.ts';
import { times } from '../support/request-fleet.ts';
import { MINUTE, SECOND, textOf, valueFleet } from '../support/value-fleet.ts';

const COLD_MS = 2 * SECOND;
/** About 100 KB, which is four records. */
const history = (name: string) => times(100).map((i) => textOf(1_000, `${name}${i}`));

const room = defineActor('room', {
  state: (name) => ({ said: 0, lines: history(name) }),
  methods: {
    say: ({ state }, line) => void (state.said = state.lines.push(line)),
    replace: ({ state }, { from, count, lines }) => void state.lines.splice(from, count, ...lines),
    async sayLater({ state, step, sleep }, line) {
      await sleep('wait', 101);
      state.said = state.lines.push(await step('filter', () => line));
    },
    sayAndRemind({ state, reminders }, line) {
      state.said = state.lines.push(line);
      reminders.set('look', { delayMs: 60 * MINUTE });
    },
    look: ({ state }) => state.lines.length,
  },
});

const log = defineMachine(
  'log',
  createMachine({
    context: () => ({ lines: history('log') }),
    on: { say: { actions: assign({ lines: ({ context, event }) => [...context.lines, event.line] }) } },
  }),
);

async function roomFleet(settings = {}) {
  const all = await valueFleet({
    machines: [room.handle(), log.handle()],
    settings: { formatDelayMs: 1, coldAfterMs: COLD_MS, warmBytes: 1, ...settings },
  });
  const { fleet, pass, state, entries, shelf } = all;
  await pass(SECOND);
  const lobby = fleet.actor(room, 'lobby');
  await lobby.call('look');
  const id = (await lobby.current()).id as TaskId;
  const lines = history('lobby');
  const say = (line: string, method = 'say') => (lines.push(line), lobby.call(method, line));
  /** What the ledger and the stream take. */
  const written = async (act: () => Promise<unknown>) => {
    const [count, last] = [entries.length, shelf.contents!.last];
    await act();
    const messages = [...shelf.contents!.messages].filter(([sequence]) => sequence > last);
    const events = entries.slice(count).flatMap((entry) => entry.events);
    return encode(events, 'msgpack').length + messages.reduce((sum, [, { length }]) => sum + length, 0);
  };
  const cool = async (task = id) => {
    await pass(COLD_MS + 2 * SECOND);
    expect(state.tasks.peek(task)!.cold).toBeDefined();
  };
  const expectLines = async () => expect((await lobby.state()).lines).toEqual(lines);
  const edited = () => editedStateOf(state.tasks.peek(id));
  return { ...all, lobby, id, lines, say, written, cool, expectLines, edited };
}

describe('a small change of a large state', () => {
  test.each(['say', 'sayLater', 'sayAndRemind'])('by %s writes little', async (method) => {
    const { say, written, expectLines } = await roomFleet();
    for (const i of times(5)) expect(await written(() => say(`é😀"${i}`, method))).toBeLessThan(4_000);
    await expectLines();
  });

  test('writes little when the actor is cold and its agent keeps nothing, however large the edit has grown', async () => {
    const { say, written, cool, expectLines } = await roomFleet({ cacheBytesMax: 1 });
    for (const i of times(3)) await say(textOf(5_000, i));
    await cool();
    for (const i of times(3)) {
      expect(await written(() => say(`line ${i}`).then(() => cool()))).toBeLessThan(12_000);
      await expectLines();
    }
  });

  test('writes little for a machine, whose senders and subscribers get each state', async () => {
    const { fleet, written, cool, pass } = await roomFleet();
    const [instance, lines, seen] = [fleet.named(log, 'a'), [...history('log'), 'first'], [] as number[]];
    await instance.request({ type: 'say', line: 'first' }, { orStart: null });
    const { id } = await instance.snapshot();
    const subscription = instance.subscribe(({ context }) => void seen.push(context.lines.length));
    await pass(SECOND);
    for (const line of ['a', 'é😀', 'c']) {
      lines.push(line);
      await cool(id as TaskId);
      const say = async () =>
        expect((await instance.request({ type: 'say', line })).context).toEqual({ lines });
      expect(await written(say)).toBeLessThan(4_000);
    }
    await pass(SECOND);
    subscription.unsubscribe();
    expect(seen).toEqual([101, 102, 103, 104]);
  });

  test('writes little under a new leader and on another agent', async () => {
    const { say, written, join, hostOf, pass, expectLines } = await roomFleet({ coldAfterMs: 0 });
    await say('before');
    await join('bob');
    hostOf('ada').crash();
    await pass(30 * SECOND);
    expect(await written(() => say('after'))).toBeLessThan(4_000);
    await expectLines();
  });

  test('survives the compaction of its base', async () => {
    const { fleet, say, written, state, pass, edited, expectLines } = await roomFleet();
    await say('before');
    const records = () => state.values.get(edited()!.edit.base.hash)!.records;
    const first = records();
    for (const i of times(12)) {
      await fleet.actor(room, 'other').call('replace', { from: 0, count: 100, lines: history(`x${i}`) });
      await pass(10 * SECOND);
    }
    await pass(MINUTE);
    expect(records()).not.toEqual(first);
    await expectLines();
    expect(await written(() => say('after'))).toBeLessThan(4_000);
    await expectLines();
  });
});

test('a state that is too long to share a write, and still text, is saved as an edit', async () => {
  const { lobby, lines, say, written, expectLines } = await roomFleet({ payloadBytesMax: 30_000 });
  await lobby.call('replace', { from: 0, count: 80, lines: [] });
  lines.splice(0, 80);
  expect(await written(() => say('hello'))).toBeLessThan(4_000);
  await expectLines();
});

test('changes anywhere in a large state read back exactly, from a few uploads', async () => {
  const { lobby, lines, expectLines, events, state } = await roomFleet({ cacheBytesMax: 1 });
  for (const i of times(40)) {
    const change = {
      from: (i * 37) % lines.length,
      count: i % 3,
      lines: times(i % 4).map((k) => textOf(700, `${i}.${k}`)),
    };
    lines.splice(change.from, change.count, ...change.lines);
    await lobby.call('replace', change);
    await expectLines();
  }
  expect(events('value.stored').length).toBeOneOf([2, 3, 4, 5]);
  expect(state.values.size).toBe(1);
});

test('a state that shrinks gives its room in the stream back, and one that changes back needs no edit', async () => {
  const { lobby, lines, state, edited, expectLines } = await roomFleet({ coldAfterMs: 0 });
  await lobby.call('replace', { from: 50, count: 0, lines: ['new'] });
  await lobby.call('replace', { from: 50, count: 1, lines: [] });
  expect(edited()).toBeUndefined();
  await lobby.call('replace', { from: 0, count: 80, lines: [] });
  lines.splice(0, 80);
  expect(state.liveValueBytes).toBeLessThan(30_000);
  await expectLines();
});

test('edits do not take a state beyond the size that can be uploaded', async () => {
  const { lobby, say, expectLines } = await roomFleet({ valueStreamBytesMax: 5 * 110_000 });
  await say('first');
  await expect(lobby.call('say', textOf(15_000))).rejects.toMatchObject({ code: 'TOO_LARGE' });
  await expectLines();
});

test('an edit of another text than the stored one is refused, and the whole state is uploaded', async () => {
  const { say, written, expectLines } = await roomFleet();
  const { take } = Object.getOwnPropertyDescriptors(SavedCache.prototype);
  const spy = vi.spyOn(SavedCache.prototype, 'take').mockImplementation(function (
    this: SavedCache,
    ...given
  ) {
    const records = take.value!.apply(this, given)!;
    const record = records.byName.get('machine')!;
    // The method gets the true state, but the edit is made from a text of the same length that differs from it.
    record.copy();
    record.stored = (record.stored as string).replace('"said":0', '"said":1');
    return records;
  });
  onTestFinished(() => spy.mockRestore());
  expect(await written(() => say('hello'))).toBeGreaterThan(100_000);
  await expectLines();
});

describe('the edits in memory', () => {
  const KEPT_BYTES = 1_200_000;
  const names = times(8).map((i) => `room${i}`);
  const editBytes = (state) =>
    [...state.tasks.values()].reduce((sum, task) => sum + valueBytes(editedStateOf(task)?.edit), 0);
  const crowded = () => roomFleet({ keptBytesMax: KEPT_BYTES, valueStreamBytesMax: 20_000_000 });

  test('count against the memory of the fleet', async () => {
    const { say, cool, state } = await roomFleet();
    await cool();
    const before = state.bytes.kept;
    for (const i of times(4)) await say(textOf(5_000, i));
    await cool();
    expect(state.bytes.kept - before).toBeGreaterThan(20_000);
  });

  test.each([false, true])(
    'of idle states are merged when they take too much; new leader: %s',
    async (elects) => {
      const { fleet, state, pass, join, hostOf, events } = await crowded();
      await join('bob');
      const said = (name) => times(2).map((i) => textOf(5_000, `${name}.${i}`));
      for (const name of names) await fleet.actor(room, name).call('look');
      for (const name of names)
        for (const line of said(name)) await fleet.actor(room, name).call('say', line);
      expect(editBytes(state)).toBeGreaterThan(80_000);
      if (elects) hostOf('ada').crash();
      await pass(MINUTE);
      expect(editBytes(state)).toBeLessThan(KEPT_BYTES / 16);
      expect(events('edit.merged').length).toBeLessThan(names.length);
      for (const name of names) {
        await fleet.actor(room, name).call('say', 'more');
        expect((await fleet.actor(room, name).state()).lines).toEqual([
          ...history(name),
          ...said(name),
          'more',
        ]);
      }
    },
  );

  test('are not merged into a state that has changed meanwhile', async () => {
    const { fleet, pass, shelf, events, lobby, say, expectLines } = await crowded();
    // Its edit is the oldest and the largest, so it is merged first.
    for (const i of times(3)) await say(textOf(6_000, i));
    for (const name of names.slice(0, 7)) {
      await fleet.actor(room, name).call('look');
      await fleet.actor(room, name).call('say', textOf(5_000, name));
    }
    const { term } = await fleet.status();
    const write = shelf.write.bind(shelf);
    const held: (() => void)[] = [];
    shelf.write = (message, answer) =>
      Buffer.from(message.data).includes('lobby0') && held.length === 0
        ? void held.push(() => write(message, answer))
        : write(message, answer);
    while (held.length === 0) await pass(100);
    await say('meanwhile');
    held[0]();
    // Merges run one at a time, so the next one shows that the leader has decided on this one, and still leads.
    while (events('edit.merged').length === 0) await pass(100);
    expect((await fleet.status()).term).toBe(term);
    expect(events('edit.merged').map(({ id }) => id)).not.toContain((await lobby.current()).id);
    await expectLines();
  });

  test('are not merged under a hash that their text does not have', async () => {
    const { fleet, pass, events, state } = await crowded();
    for (const name of names) await fleet.actor(room, name).call('look');
    const { add } = Object.getOwnPropertyDescriptors(ReportOutbox.prototype);
    const spy = vi.spyOn(ReportOutbox.prototype, 'add').mockImplementation(function (
      this: ReportOutbox,
      report,
      type,
    ) {
      const large = report.changes?.values?.[0].edit?.large;
      if (large !== undefined) large.hash = `wrong-${report.id}`;
      add.value!.call(this, report, type);
    });
    onTestFinished(() => spy.mockRestore());
    for (const name of names) await fleet.actor(room, name).call('say', textOf(7_000, name));
    await pass(20 * SECOND);
    expect(editBytes(state)).toBeGreaterThan(KEPT_BYTES / 16);
    expect(events('edit.merged')).toEqual([]);
  });

  test('of busy states stay within their share', async () => {
    const { fleet, state } = await crowded();
    for (const name of names) await fleet.actor(room, name).call('look');
    for (const i of times(4))
      for (const name of names) {
        await fleet.actor(room, name).call('say', textOf(5_000, `${name}.${i}`));
        expect(editBytes(state)).toBeLessThan(KEPT_BYTES / 8 + 10_000);
      }
  });
});
