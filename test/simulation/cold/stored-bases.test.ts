/** A long payload or state stays in the value stream when its task wakes, and nobody can tell. */
import { describe, expect, test } from 'vitest';
import { assign, createMachine } from 'xstate';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import { defineMachine } from '../../../src/machines/index.ts';
import { encode } from '../../../src/wire/encoding/codec.ts';
import { sample } from '../../support/sample.ts';
import { MINUTE, SECOND, textOf, valueFleet } from '../support/value-fleet.ts';

const COLD_MS = 2 * SECOND;
const INPUT = textOf(5_000, 'input');

interface Cart {
  text: string;
  views: number;
  items: string[];
}

const cart = defineMachine(
  'cart',
  createMachine({
    context: ({ input }): Cart => ({ text: input as string, views: 0, items: [] }),
    initial: 'open',
    states: {
      open: {
        on: {
          VIEW: { actions: assign({ views: ({ context }) => context.views + 1 }) },
          ADD: { actions: assign({ items: ({ context, event }) => [...context.items, event.item] }) },
          SET: { actions: assign({ text: ({ event }) => event.text }) },
          CLOSE: 'closed',
        },
      },
      closed: { type: 'final' },
    },
    output: ({ context }) => context,
  }),
);

async function coldCart({ settings, ...options }: Parameters<typeof valueFleet>[0] = {}) {
  const simulation = await valueFleet({
    ...options,
    ids: [],
    machines: [cart.handle()],
    settings: { formatDelayMs: 1, cacheBytesMax: 1, coldAfterMs: COLD_MS, warmBytes: 1, ...settings },
  });
  const { fleet, pass, state, entries, shelf } = simulation;
  const ada = await simulation.join('ada');
  const instance = fleet.named(cart, 'a');
  await instance.request({ type: 'VIEW' }, { orStart: INPUT });
  const { id } = await instance.snapshot();
  const stored = () => state.tasks.get(id as TaskId)!;
  const cool = async () => {
    await pass(COLD_MS + 2 * SECOND);
    expect(stored().cold).toBeDefined();
  };
  await cool();
  /** What the ledger and the stream take until the instance is cold again. */
  const written = async (act: () => Promise<unknown>) => {
    const [count, last] = [entries.length, shelf.contents!.last];
    await act();
    await cool();
    const ledger = entries.slice(count).flatMap(({ events }) => events);
    const messages = [...shelf.contents!.messages].filter(([sequence]) => sequence > last);
    return encode(ledger, 'msgpack').length + messages.reduce((sum, [, { length }]) => sum + length, 0);
  };
  const base = () => stored().segments!.find(({ kind }) => kind === 'state')!.parts[0]!.hash;
  return { ...simulation, ada, instance, id, stored, cool, written, base };
}

describe('a cold instance with a long state', () => {
  test('writes neither its state nor its input again for a small event, however many it has had', async () => {
    const { instance, written, base } = await coldCart({ settings: { valueGraceMs: 60 * MINUTE } });
    const first = base();
    const sizes: number[] = [];
    for (let views = 2; views < 16; views += 1)
      sizes.push(
        await written(async () => {
          const { context } = await instance.request({ type: 'VIEW' });
          expect(context).toEqual({ text: INPUT, views, items: [] });
        }),
      );
    expect(base()).toBe(first);
    expect(sizes.toSorted((a, b) => a - b)[sizes.length / 2]).toBeLessThan(3_500);
  });

  test('looks the same to every reader, awake or cold', async () => {
    const { fleet, instance, id, cool } = await coldCart();
    for (const item of ['a', 'é😀', 'c']) await instance.request({ type: 'ADD', item });
    const views = async () => ({
      context: (await instance.snapshot()).context,
      task: await fleet.task(id),
      workflow: await fleet.workflow(id),
      found: (await fleet.tasks({ search: 'input·é' })).total,
    });
    const awake = await views();
    expect(awake).toMatchObject({
      context: { text: INPUT, items: ['a', 'é😀', 'c'] },
      task: { payload: INPUT },
      found: 1,
    });
    await cool();
    expect(await views()).toEqual(awake);
    await instance.send({ type: 'CLOSE' });
    expect(await instance.result()).toEqual(awake.context);
  });

  test('gets a new base once its edit has cost as much, or most of it is replaced', async () => {
    const { instance, cool, base, stored } = await coldCart();
    const items: string[] = [];
    const bases = new Set([base()]);
    for (let i = 0; i < 12; i += 1) {
      items.push(textOf(150, i));
      expect((await instance.request({ type: 'ADD', item: items.at(-1) })).context.items).toEqual(items);
      await cool();
      bases.add(base());
    }
    expect(bases.size).toBeGreaterThan(1);
    expect(bases.size).toBeLessThan(5);
    await instance.request({ type: 'SET', text: textOf(4_000, 'other') });
    await cool();
    expect(bases).not.toContain(base());
    expect(stored().segments!.filter(({ kind }) => kind === 'state')).toHaveLength(1);
    expect((await instance.snapshot()).context).toEqual({ text: textOf(4_000, 'other'), views: 1, items });
  });

  test('that gets an event while its new base is being written keeps that event', async () => {
    const { instance, shelf, pass, cool } = await coldCart();
    const text = textOf(4_000, 'other');
    await instance.request({ type: 'SET', text });
    const write = shelf.write.bind(shelf);
    const held: Parameters<typeof write>[] = [];
    shelf.write = (...request) => void held.push(request);
    while (held.length === 0) await pass(50);
    await instance.request({ type: 'VIEW' });
    shelf.write = write;
    for (const request of held) write(...request);
    await cool();
    expect((await instance.snapshot()).context).toEqual({ text, views: 2, items: [] });
  });

  test('goes on under a leader that has not read its bases', async () => {
    const { instance, join, ada, pass, stored } = await coldCart();
    await instance.request({ type: 'VIEW' });
    await join('bob');
    await ada.leave();
    await pass(100);
    expect(stored().cold).toBeUndefined();
    expect((await instance.request({ type: 'VIEW' })).context).toEqual({ text: INPUT, views: 3, items: [] });
  });
});

const seeds = Number(process.env['CONCLAVE_VALUE_SEEDS'] ?? sample({ large: 3, small: 1 }));

test.each(Array.from({ length: seeds }, (_, i) => i + 1))(
  'under all faults, with compaction running, every answer has the whole state: seed %i',
  async (seed) => {
    const settings = {
      maxRetries: 100,
      formatDelayMs: 1,
      coldAfterMs: 200,
      warmBytes: 1,
      valueGraceMs: 30 * SECOND,
      snapshotLookMs: SECOND,
      snapshotEntries: 100,
    };
    const { connectFleet, trouble, sleep, settled, events } = await valueFleet({
      seed,
      ids: ['ada', 'bo', 'cy'],
      machines: [cart.handle()],
      settings,
    });
    const fleet = await connectFleet({ timeoutMs: 200 * SECOND });
    const shop = async (name: string) => {
      const expected: Cart = { text: textOf(3_000, name), views: 0, items: [] };
      const options = { orStart: expected.text };
      for (let turn = 0; turn < 12; turn += 1) {
        const [item, text] = [textOf(100, turn), textOf(3_000, turn)];
        if (turn === 6) expected.text = text;
        else expected.items.push(item);
        const event = turn === 6 ? { type: 'SET', text } : { type: 'ADD', item };
        expect((await fleet.named(cart, name).request(event, options)).context).toEqual(expected);
        await sleep((turn % 3) * 5 * SECOND);
      }
    };
    const all = Promise.all(['a', 'b', 'c', 'd'].map(shop));
    await trouble({ forMs: 80 * SECOND });
    await settled(all);
    const saved = events('task.saved').flatMap(({ values = [] }) => values);
    expect(saved.filter((each) => 'bytes' in each).length).toBeGreaterThan(10);
  },
);
