/** What is evicted when the value stream or the memory is nearly full, and what the fleet says about it. */
import { describe, expect, test } from 'vitest';
import type { TaskId } from '../../../src/domain/base/ids.ts';
import type { Handler } from '../../../src/index.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import { MINUTE, SECOND, STREAM_BYTES, textOf, valueFleet } from '../support/value-fleet.ts';

const HOUR = 60 * MINUTE;

describe('ended tasks in the value stream', () => {
  const order: Handler = async ({ id, payload }, { step }) => {
    await step('charge', () => textOf(5_000, id));
    if (payload === 'fails') throw new Error('declined');
  };
  const fails: Handler = () => Promise.reject(new Error('broken'));

  async function start() {
    const settings = { coldAfterMs: SECOND, warmBytes: 1, valueGraceMs: SECOND, snapshotLookMs: SECOND };
    const warnings: string[] = [];
    const log = {
      ...silentLog,
      warn: (_: unknown, text: string) => {
        if (text.includes('dropped early')) warnings.push(text);
      },
    };
    const all = await valueFleet({ tasks: { order, fails }, settings, log });
    const { fleet, state } = all;
    let salt = 0;
    const ended = async (type: string, payload: unknown): Promise<TaskId> => {
      const task = await fleet.submit({ type, payload, maxRetries: 0 });
      await task.outcome();
      return task.id as TaskId;
    };
    /** An open task that holds this share of the stream. It returns after the notice that a drop needs. */
    const upload = async (share: number): Promise<void> => {
      await fleet.submit({ type: 'length', payload: textOf(share * STREAM_BYTES, ++salt), delayMs: HOUR });
      await all.pass(state.liveValueBytes > STREAM_BYTES / 2 ? 35 * SECOND : SECOND);
    };
    const kept = (ids: readonly TaskId[]): boolean[] => ids.map((id) => all.state.tasks.has(id));
    return { ...all, warnings, ended, upload, kept };
  }

  test('stay up to 55 %, and then go largest first and failed ones last, with a warning beforehand and a count', async () => {
    const { fleet, ended, upload, kept, warnings } = await start();
    const ids = [
      await ended('order', 'fails'),
      await ended('order', 'works'),
      await ended('length', textOf(60_000, 'a')),
      await ended('length', textOf(100_000, 'b')),
      await ended('fails', textOf(140_000, 'c')),
    ];
    for (const share of [0.14, 0.14, 0.05]) await upload(share);
    expect(warnings).toEqual([]);
    await upload(0.04);
    expect(warnings).toEqual([expect.stringContaining('Ended tasks are dropped early above 55 %')]);
    expect(kept(ids)).not.toContain(false);
    await upload(0.04);
    expect(kept(ids)).toEqual([true, true, true, false, true]);
    await upload(0.05);
    expect(kept(ids)).toEqual([true, true, false, false, true]);
    for (const share of [0.04, 0.05]) await upload(share);
    expect(kept(ids)).toEqual([true, true, false, false, false]);
    expect((await fleet.status()).tasks.droppedEarly).toBe(3);
  });

  test('of about one size go oldest first, which frees the start of the stream', async () => {
    const { ended, upload, kept } = await start();
    const ids = [await ended('length', textOf(200_000, 'a')), await ended('length', textOf(200_010, 'b'))];
    for (const share of [0.14, 0.14, 0.1]) await upload(share);
    expect(kept(ids)).toEqual([false, true]);
  });

  test('give way as small runs only until these hold a tenth', async () => {
    const { ended, upload, kept, state, pass } = await start();
    const ids = [await ended('order', 'fails')];
    for (let i = 0; i < 59; i += 1) ids.push(await ended('order', 'works'));
    await pass(10 * SECOND);
    for (const share of [0.14, 0.14, 0.14, 0.04, 0.02]) await upload(share);
    const share = state.liveValueBytes / STREAM_BYTES - 0.48;
    expect(share).toBeGreaterThan(0.095);
    expect(share).toBeLessThan(0.101);
    expect(kept(ids)[0]).toBe(true);
  });

  test('give way below 55 % to a value that is refused, but not to one that would be refused anyway', async () => {
    const { fleet, ended, upload, kept, pass } = await start();
    const ids = [await ended('length', textOf(60_000, 'a'))];
    for (const share of [0.14, 0.14, 0.14, 0.095]) await upload(share);
    await expect(upload(0.145)).rejects.toMatchObject({ code: 'LIMIT_REACHED' });
    await pass(10 * SECOND);
    expect(kept(ids)).toEqual([true]);
    await fleet.submit({ type: 'length', payload: textOf(0.12 * STREAM_BYTES, 'z') }, { timeoutMs: MINUTE });
    expect(kept(ids)).toEqual([false]);
  });
});

describe('in a nearly full fleet', () => {
  const keptBytesMax = 400_000;
  const nap: Handler = async ({ payload }, { sleep }) => {
    await sleep('nap', Number(payload));
    return 'rested';
  };

  const obstacles = {
    paused: { hold: 'tenant:a', explains: 'until tenant:a is resumed' },
    'at its limit': { hold: null, explains: 'until the tasks of `nap` that woke before it have run' },
  };
  test.each(Object.entries(obstacles))(
    "a group that is %s does not hold back another's timers",
    async (_, { hold, explains }) => {
      const settings = { keptBytesMax, coldAfterMs: 100, warmBytes: 1, snapshotLookMs: MINUTE };
      const { fleet, pass, state } = await valueFleet({ slots: 50, tasks: { nap }, settings });
      const submit = (length: number, group: string, payload: number) =>
        fleet.submitMany(Array.from({ length }, () => ({ type: 'nap', payload, group })));
      const held = [];
      while (held.length < 900) {
        held.push(...(await submit(50, 'tenant:a', MINUTE)));
        await pass(1.5 * SECOND);
      }
      const others = await submit(5, 'tenant:b', 70 * SECOND);
      await pass(SECOND);
      if (hold === null) await fleet.limit('tenant:a', { starts: 1, perMs: 24 * HOUR });
      else await fleet.pause(hold);
      await pass(72 * SECOND);
      expect(await Promise.all(others.map((each) => each.status()))).toEqual(Array(5).fill('completed'));
      expect(state.bytes.kept).toBeLessThan(0.8 * keptBytesMax);
      const { text } = await fleet.explain(held.at(-1)?.id ?? '');
      expect(text).toMatch(/its timer has been due for \d+ s/);
      expect(text).toContain(explains);
      if (hold === null) await fleet.limit('tenant:a', null);
      else await fleet.resume(hold);
      await pass(20 * SECOND);
      expect(state.counts.outcomes.completed).toBe(905);
    },
  );

  test('the health names the tasks whose unread messages fill it', async () => {
    const { fleet, pass, reasons } = await valueFleet({ tasks: { nap }, settings: { keptBytesMax } });
    const tasks = await fleet.submitMany(Array.from({ length: 10 }, () => ({ type: 'nap', payload: HOUR })));
    for (let i = 0; i < 69; i += 1) await tasks[i < 60 ? i % 10 : 7]?.send(textOf(6_800, i));
    await pass(5 * SECOND);
    expect(await reasons()).toContain(`of that is unread messages of 10 tasks: ${tasks[7]?.id} (\`nap\`, `);
  });
});
