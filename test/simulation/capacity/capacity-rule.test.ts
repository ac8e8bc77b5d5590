/** The capacity rule and the retention of runs, with a working, a full and no value stream. */
import { expect, test } from 'vitest';
import type { Handler, JoinOptions, TaskHandle } from '../../../src/index.ts';
import { MINUTE, SECOND, textOf, valueFleet } from '../support/value-fleet.ts';

const keptBytesMax = 400_000;
const tasks = {
  review: async ({ id }, { step, receive }) => {
    await step('draft', () => textOf(6_000, id));
    await receive('verdict', { type: 'verdict' });
    await step('final', () => textOf(2_000, id));
  },
  report: async ({ payload }, { step, call }) => {
    await step('draft', () => textOf(6_000, String(payload)));
    return call('child', { type: 'echo', payload });
  },
} satisfies Record<string, Handler>;

async function fleetWith(settings: JoinOptions['settings'] = {}) {
  const eager = { keptBytesMax, formatDelayMs: 1, coldAfterMs: 2 * SECOND, warmBytes: 1 };
  const simulation = await valueFleet({ tasks, slots: 8, settings: { ...eager, ...settings } });
  const report = async (payload: string): Promise<string> =>
    (await (await simulation.fleet.submit({ type: 'report', name: payload, payload })).outcome()).id;
  return { ...simulation, report };
}

test.each([
  { stream: 'a working', refusal: null, bytes: 4_000_000, admittedMin: 100 },
  { stream: 'a full', refusal: null, bytes: 100_000, admittedMin: 40 },
  { stream: 'no', refusal: 'too many streams', bytes: 4_000_000, admittedMin: 40 },
])(
  'with $stream value stream, only open work fills a fleet, and it can all end',
  async ({ refusal, bytes, admittedMin }) => {
    const { fleet, shelf, pass, state, report, connectFleet } = await fleetWith({
      valueStreamBytesMax: bytes,
    });
    shelf.refusal = refusal;
    for (let i = 0; i < 10; i += 1) await report(`r${i}`);
    const client = await connectFleet({ timeoutMs: 3 * SECOND });
    // Unread messages stay in memory, so even a working stream does not keep the fleet from filling.
    const open: TaskHandle[] = [];
    const fill = async (): Promise<never> => {
      for (;;) {
        const task = await client.submit({ type: 'review' });
        open.push(task);
        await pass(50);
        await task.send({ type: 'note', text: textOf(2_000) }).catch(() => null);
      }
    };
    await expect(fill()).rejects.toMatchObject({
      code: 'LIMIT_REACHED',
      message: expect.stringContaining('keptBytesMax'),
    });
    const { capacity, health } = await fleet.status();
    expect([health, capacity!.limits[0]!.used >= keptBytesMax]).toEqual(['degraded', true]);
    expect(open.length).toBeGreaterThan(admittedMin);

    const [first, ...others] = open;
    await first!.cancel();
    expect((await first!.outcome()).status).toBe('cancelled');
    const outcomes = Promise.all(others.map((task) => task.outcome()));
    await Promise.all(others.map((task) => task.send({ type: 'verdict' })));
    expect(new Set((await outcomes).map(({ status }) => status))).toEqual(new Set(['completed']));
    expect(await (await client.submit({ type: 'echo', payload: 1 })).result()).toBe(1);
    expect(state.bytes.kept).toBeLessThan(keptBytesMax);
  },
);

test('ended runs move to the stream, so more are kept than memory holds, each with its steps and outcome', async () => {
  const { fleet, pass, state, report } = await fleetWith();
  for (let i = 0; i < 80; i += 1) await report(`r${i}`);
  await pass(10 * SECOND);
  expect([state.runs.size, state.liveValueBytes > keptBytesMax]).toEqual([80, true]);
  const first = fleet.named('report', 'r0');
  expect(await first.result()).toBe('r0');
  expect(JSON.stringify(await first.workflow())).toContain(JSON.stringify(textOf(6_000, 'r0')));
});

test('the oldest ended runs give way in the stream, and nothing is refused', async () => {
  const { fleet, pass, state, report } = await fleetWith({ valueStreamBytesMax: 300_000 });
  for (let i = 0; i < 60; i += 1) {
    await report(`r${i}`);
    await pass(SECOND);
  }
  await pass(MINUTE);
  expect(state.liveValueBytes).toBeLessThanOrEqual(0.55 * 300_000);
  expect(await fleet.named('report', 'r59').result()).toBe('r59');
  await expect(fleet.named('report', 'r0').result()).rejects.toMatchObject({ code: 'NOT_FOUND' });
});
