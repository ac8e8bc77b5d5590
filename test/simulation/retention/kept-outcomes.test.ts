/** An outcome can be read: failures outlive successes, results wait for their clients, and a dropped task says so. */
import { describe, expect, test } from 'vitest';
import type { Settings } from '../../../src/domain/settings/settings.ts';
import { WAITER_GRACE_MS } from '../../../src/runtime/leader/dispatch/awaited-results.ts';
import { defaultCharts } from '../../../src/runtime/node.ts';
import { FleetSession } from '../../../src/sdk/fleet/session.ts';
import { Stage } from '../behaviours/stage.ts';

const keptBytesMax = 1_500_000;
const page = 'x'.repeat(25_000);
/** A quarter of the defaults, so that an entry and a message hold four and ten pages. */
const limits = { keptBytesMax, entryBytesMax: 112_500, payloadBytesMax: 65_536 };
const world = { payloadBytesMax: 262_144 };

/** Ended tasks have 500 KB, which is 20 pages. `peak.bytes`: the most that the ledger has kept. */
async function fleetWith(settings: Partial<Settings> = {}) {
  const peak = { bytes: 0 };
  const stage: Stage = new Stage(defaultCharts, 1, {
    settings: { ...limits, ...settings },
    world,
    onEntry: () => void (peak.bytes = Math.max(peak.bytes, stage.ledger.bytes.kept)),
  });
  const fail = (): never => {
    throw new Error('the bank is away');
  };
  stage.join({ a: { slots: 4, handlers: { crawl: () => page, ping: () => 1, invoice: fail } } });
  await stage.led('a');
  const submit = (type: string, count: number, more: object = {}) =>
    stage.ask(stage.client.submitMany(Array.from({ length: count }, () => ({ type, ...more }))));
  const completed = (count: number) =>
    stage.until(`${count} are completed`, () => stage.ledger.counts.outcomes.completed >= count);
  return { stage, submit, completed, peak };
}

describe('under pressure', () => {
  test.each([
    ['ping', { endedTasksMax: 5 }],
    ['crawl', {}],
  ])('a failed task is kept through many results of %s', async (type, settings) => {
    const { stage, submit, completed } = await fleetWith(settings);
    const [failed] = await submit('invoice', 1, { maxRetries: 0 });
    await stage.ask(failed!.outcome());
    await submit(type, 70);
    await completed(70);
    await stage.run(100);
    expect(stage.ledger.counts.tasksDropped).toBeGreaterThan(0);
    expect(await stage.refusalOf(stage.client.retry(failed!.id))).toBe('no refusal');
    stage.over();
  });

  test('recent results may use free room', async () => {
    const { stage, submit, completed } = await fleetWith({});
    await submit('crawl', 40);
    await completed(40);
    await stage.run(50_000);
    expect(stage.ledger.tasks.size).toBe(40);
    await stage.run(15_000);
    expect(stage.ledger.tasks.size).toBeLessThanOrEqual(21);
    stage.over();
  });

  test('a dropped task is distinguished from an unknown one', async () => {
    const { stage, submit, completed } = await fleetWith({ endedTasksMax: 5 });
    const [first] = await submit('ping', 20);
    await completed(20);
    await stage.run(100);
    const { client } = stage;
    const calls = (id: string) => [
      client.task(id),
      client.explain(id),
      client.retry(id),
      client.cancel(id),
      client.handle(id).outcome(),
    ];
    const errorsOf = (id: string) =>
      stage.ask(Promise.all(calls(id).map((call) => call.catch((error: unknown) => error))));
    const { id } = first!;
    for (const error of await errorsOf(id))
      expect(error).toMatchObject({
        code: 'NOT_FOUND',
        message: expect.stringContaining('has ended and was dropped') as string,
      });
    for (const unknown of ['nope', `${id.slice(0, -2)}ZZ`, `${id.slice(0, 10)}000000${id.slice(16)}`])
      for (const error of await errorsOf(unknown))
        expect(error).toMatchObject({ code: 'NOT_FOUND', message: `no task ${unknown} in fleet default` });
  });
});

test('recent results are dropped for a burst of new work', async () => {
  const { stage, submit, completed, peak } = await fleetWith();
  await submit('crawl', 52);
  await completed(52);
  expect(stage.ledger.tasks.size).toBe(52);
  await Promise.all(Array.from({ length: 9 }, () => submit('unhandled', 4, { payload: page })));
  expect(stage.ledger.counts.tasks.pending).toBe(36);
  expect(peak.bytes).toBeLessThan(keptBytesMax + 5 * page.length);
  stage.over();
});

test.each([
  ['bytes', {}],
  ['count', { endedTasksMax: 3 }],
  ['age', { endedTasksMs: 10 }],
])('results stay beyond the limit on %s for a slow client, in bounded memory', async (_, settings) => {
  const { stage, submit, peak } = await fleetWith(settings);
  const handles = await submit('crawl', 100, { delayMs: 100 });
  const other = stage.fleet.client('other');
  const results = [
    ...handles.map((handle) => handle.result()),
    ...handles.slice(0, 10).map(({ id }) => other.handle(id).result()),
  ];
  await stage.run(50);
  stage.world.host('client').pause();
  stage.world.after(5_000, () => stage.world.host('client').resume());
  const all = await stage.ask(Promise.all(results), 60_000);
  expect(all.filter((result) => result === page)).toHaveLength(110);
  expect(peak.bytes).toBeLessThan(keptBytesMax + 9 * page.length);
  stage.over();
});

test('the results of a client that has gone are dropped, and work goes on', async () => {
  const { stage, submit, completed } = await fleetWith({ endedTasksMax: 3 });
  for (const handle of await submit('crawl', 80, { delayMs: 100 })) void handle.result();
  await stage.run(50);
  stage.world.host('client').crash();
  await stage.run(WAITER_GRACE_MS);
  expect(stage.ledger.counts.tasks.pending).toBeGreaterThan(0);
  await completed(80);
  await stage.until('the limit holds again', () => stage.ledger.tasks.size <= 4);
  stage.over();
});

test('explain says that awaited outcomes keep tasks from starting', async () => {
  const { stage, submit } = await fleetWith();
  const handles = await submit('crawl', 80, { delayMs: 100 });
  for (const handle of handles) void handle.result();
  await stage.run(50);
  stage.world.host('client').crash();
  await stage.run(2_000);
  const { status, text } = await stage.ask(stage.fleet.client('other').explain(handles.at(-1)!.id));
  expect(status).toBe('pending');
  expect(text).toContain('outcomes that clients await fill keptBytesMax');
  stage.over();
});

test('a result stays if its reply waited so long for the commit that the client had given up', async () => {
  const stage = new Stage(defaultCharts, 1, { settings: { endedTasksMax: 3, appendTimeoutMs: 5_000 } });
  const ledger = stage.world.ledger(stage.fleet.name);
  const client = stage.world.host('client');
  let isHeld = false;
  const slow = (): string => {
    ledger.holdNextAppend('a');
    isHeld = true;
    return 'kept';
  };
  stage.join({ a: { handlers: { slow, ping: () => 1 } } });
  await stage.led('a');
  const { id } = await stage.ask(stage.client.submit({ type: 'slow', delayMs: 1_000 }));
  // Long polls, as a client of an earlier release sends them, have no acknowledgement.
  const { name } = stage.fleet;
  const outcome = new FleetSession(client.ports(name), name, {}).awaiting.outcomes.wait(id);
  await stage.until('the completion is held', () => isHeld);
  // The second long poll finds the task completed, but not yet committed.
  await stage.run(700);
  client.cut();
  await stage.run(2_500);
  ledger.releaseHeld();
  const pings = Array.from({ length: 20 }, () => ({ type: 'ping' }));
  await stage.ask(stage.fleet.client('other').submitMany(pings));
  await stage.until('others are dropped', () => stage.ledger.counts.tasksDropped > 10);
  client.heal();
  expect(await stage.ask(outcome)).toMatchObject({ result: '"kept"' });
  stage.over();
});
