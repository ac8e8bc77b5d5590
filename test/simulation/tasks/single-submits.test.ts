/** Tasks that are submitted one by one and at once: they travel together, and each has a verdict of its own. */
import { expect, test } from 'vitest';
import { z } from 'zod';
import { defineTask, type Fleet, type JoinOptions, type TaskInput } from '../../../src/index.ts';
import { simulateFleet, type Simulation } from '../../../src/simulation/index.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { heardBy } from '../support/bus-fixture.ts';
import { seedsOf } from '../../support/sample.ts';

const subject = subjectsOf('default').api('submit');

interface Played {
  readonly simulation: Simulation;
  readonly fleet: Fleet;
  /** Messages that asked for a submit. */
  readonly heard: readonly unknown[];
}

async function play(settings: JoinOptions['settings'] = {}): Promise<Played> {
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({ id: 'ada', slots: 1, tasks: { echo: (task) => task.payload }, settings });
  const fleet = await simulation.connectFleet();
  const heard = heardBy(simulation.world.host('watcher').ports('default').bus, subject);
  await simulation.pass(100);
  return { simulation, fleet, heard };
}

/** `stored`, or the code of the error. */
async function verdicts({ simulation, fleet }: Played, tasks: readonly TaskInput[]): Promise<string[]> {
  const all = tasks.map((task) =>
    fleet.submit(task).then(
      () => 'stored',
      (error: unknown) => (error as { readonly code: string }).code,
    ),
  );
  return simulation.settled(Promise.all(all));
}

test('a hundred submits in one tick share a message, and each gets its own result', async () => {
  const { simulation, fleet, heard } = await play();
  const results = Array.from({ length: 100 }, async (_, i) =>
    (await fleet.submit({ type: 'echo', payload: i })).result(),
  );
  expect(await simulation.settled(Promise.all(results))).toEqual(Array.from({ length: 100 }, (_, i) => i));
  expect(heard).toHaveLength(1);
});

test('each task is sent as it was at the time of the call', async () => {
  const { simulation, fleet } = await play();
  const payload = { n: 0 };
  const results = [1, 2, 3].map(async (n) => {
    payload.n = n;
    return (await fleet.submit({ type: 'echo', payload })).result();
  });
  expect(await simulation.settled(Promise.all(results))).toEqual([{ n: 1 }, { n: 2 }, { n: 3 }]);
});

test('an invalid task fails only its own submit', async () => {
  const played = await play();
  await played.fleet.submit({ type: 'echo', payload: 1, idempotencyKey: 'a' });
  const circular: unknown[] = [];
  circular.push(circular);
  const tasks: TaskInput[] = [
    { type: 'echo' },
    { type: 'echo', payload: 2, idempotencyKey: 'a' },
    { type: 'echo', payload: circular },
    { type: 'no name' },
    { type: 'echo', payload: 'x'.repeat(34_000_000) },
    { type: 'echo', payload: 1, idempotencyKey: 'a' },
    { type: 'echo', priority: 2 },
  ];
  expect(await verdicts(played, tasks)).toEqual([
    'stored',
    'CONFLICT',
    'INVALID',
    'INVALID',
    'TOO_LARGE',
    'stored',
    'stored',
  ]);
  expect((await played.fleet.tasks()).total).toBe(3);
  const wrong = played.fleet.submit({ type: 'echo', priority: 11 });
  await expect(Promise.all([wrong, played.fleet.submit({ type: 'echo' })])).rejects.toMatchObject({
    fields: [{ field: 'priority' }],
  });
});

test('when the fleet lacks room for all tasks, it stores as many as fit', async () => {
  const played = await play({ tasksMax: 12, endedTasksMax: 5, endedTasksMs: 3_600_000 });
  await played.fleet.pause('*');
  const found = await verdicts(
    played,
    Array.from({ length: 20 }, () => ({ type: 'echo' })),
  );
  expect(found.filter((each) => each === 'stored')).toHaveLength(12);
  expect(found.filter((each) => each === 'LIMIT_REACHED')).toHaveLength(8);
});

test('each task is stored once despite lost replies and a full fleet', async () => {
  for (const seed of seedsOf({ large: 20, small: 8 })) {
    const simulation = simulateFleet({ seed, faults: { drop: 0.1, ackLost: 0.2 } });
    await simulation.joinFleet({ id: 'ada', tasks: {}, settings: { tasksMax: 30, endedTasksMax: 5 } });
    const fleet = await simulation.connectFleet();
    const found = await verdicts(
      { simulation, fleet, heard: [] },
      Array.from({ length: 40 }, (_, i) => ({ type: 'echo', target: String(i) })),
    );
    const { tasks, total } = await fleet.tasks({ limit: 100 });
    const count = (verdict: string): number => found.filter((each) => each === verdict).length;
    // Some may have been stored or not, and say so.
    expect(total).toBeGreaterThanOrEqual(count('stored'));
    expect(total).toBeLessThanOrEqual(count('stored') + count('TIMEOUT'));
    expect(new Set(tasks.map(({ target }) => target)).size).toBe(total);
  }
});

test('submits that are unsent when the client closes fail as not done', async () => {
  const { simulation, fleet } = await play();
  const submitted = fleet.submit({ type: 'echo' });
  await Promise.all([
    expect(submitted).rejects.toMatchObject({
      code: 'CLOSED',
      message: expect.stringContaining('the request was not applied') as string,
    }),
    fleet.close(),
  ]);
  expect((await (await simulation.connectFleet()).tasks()).total).toBe(0);
});

test('submits in one tick keep their order, even if one is sent separately', async () => {
  const { simulation, fleet } = await play();
  const task = (target: string, length = 0): TaskInput => ({
    type: 'wait',
    target,
    payload: 'x'.repeat(length),
  });
  await simulation.settled(
    Promise.all([
      fleet.submit(task('a')),
      fleet.submit(task('b', 210_000)),
      fleet.submit(task('c')),
      fleet.submitMany([task('d')]),
    ]),
  );
  expect((await fleet.tasks()).tasks.map(({ target }) => target)).toEqual(['a', 'b', 'c', 'd']);
});

test.each([
  ['a schema', { payload: z.object({ n: z.number() }) }],
  ['no schema', {}],
])('a task of a type with %s is sent as it was when it was submitted', async (_, schemas) => {
  const { simulation, fleet } = await play();
  const echo = defineTask<{ n: number }>('echo', schemas);
  const payload = { n: 1 };
  const submitted = Promise.all([fleet.submit(echo, payload), fleet.submitMany(echo, [payload, payload])]);
  payload.n = 2;
  for (const task of (await simulation.settled(submitted)).flat())
    expect(await task.result()).toEqual({ n: 1 });
});

test.each(['result', 'assigned'] as const)('an invalid id fails only its own wait for %s', async (what) => {
  const { simulation, fleet } = await play();
  const { id } = await fleet.submit({ type: 'echo' });
  const waits = ['', id, 'x'.repeat(64)].map((each) => fleet.handle(each)[what]());
  const refused = { reason: { code: 'INVALID' } };
  expect(await simulation.settled(Promise.allSettled(waits))).toMatchObject([
    refused,
    { status: 'fulfilled' },
    refused,
  ]);
});
