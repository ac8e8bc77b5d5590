/** The SDK on a simulated world, which users' own tests rely on. */
import { expect, test, vi } from 'vitest';
import { ConclaveError, type Agent, type JoinOptions } from '../../../src/index.ts';
import { simulateFleet, type Simulation } from '../../../src/simulation/index.ts';

const worker = (id: string, more: Partial<JoinOptions> = {}): JoinOptions => ({
  id,
  tasks: { echo: async (task) => task.payload },
  vote: () => 'approve',
  ...more,
});

async function threeOf({ joinFleet }: Simulation): Promise<Agent[]> {
  return Promise.all([
    joinFleet(worker('ada', { priority: 3 })),
    joinFleet(worker('bob', { priority: 2 })),
    joinFleet(worker('eve', { priority: 1 })),
  ]);
}

test('agents join, work, vote, elect and leave through the same API as on NATS', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const agents = await threeOf(simulation);
  const fleet = await simulation.connectFleet();
  const task = await fleet.submit({ type: 'echo', payload: 'hello' });
  expect(await task.result()).toBe('hello');
  expect(await fleet.propose({ type: 'policy', quorum: 1 })).toMatchObject({
    approved: true,
    approve: 3,
  });
  const { term } = await fleet.election();
  expect((await fleet.elect()).term).toBe(term + 1);
  const leader = agents.find((agent) => agent.isLeader);
  await leader?.leave();
  await (await fleet.submit({ type: 'echo' })).result();
  expect(await fleet.election()).toMatchObject({ hasLeader: true, cause: 'handover', term: term + 2 });
  expect((await fleet.metrics()).agents).toMatchObject({ total: 2, alive: 2, left: 1 });
});

test('a handler can wait in virtual time, which takes no real time', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const nap = async (): Promise<string> => {
    await simulation.sleep(300_000);
    return 'rested';
  };
  const { fleet } = await simulation.joinFleet(worker('ada', { tasks: { nap } }));
  const task = await fleet.submit({ type: 'nap' });
  expect(await task.result()).toBe('rested');
  expect(simulation.world.now).toBeGreaterThan(300_000);
});

test('a crashed agent is reported dead, and another agent does its work', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const agents = await threeOf(simulation);
  const fleet = await simulation.connectFleet();
  const stuck = (): Promise<void> => simulation.sleep(1e9);
  const victim = await simulation.joinFleet(
    worker('zoe', { electable: false, tasks: { echo: stuck, odd: stuck } }),
  );
  const task = await fleet.submit({ type: 'odd' });
  expect(await task.assigned()).toEqual({ agent: 'zoe', attempt: 1 });
  simulation.hostOf(victim.id).crash();
  await simulation.joinFleet(worker('yan', { tasks: { odd: () => 'done' } }));
  expect(await task.result()).toBe('done');
  expect((await fleet.metrics()).recovery).toMatchObject({ deaths: 1, reassigned: 1 });
  expect(agents.filter((agent) => agent.isLeader)).toHaveLength(1);
});

test('an id that is taken is refused, and free again after its agent has left', async () => {
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet(worker('ada'));
  const bob = await simulation.joinFleet(worker('bob'));
  const refused = simulation.joinFleet(worker('bob'));
  await expect(refused).rejects.toMatchObject({ code: 'ID_TAKEN' });
  await bob.leave();
  const again = await simulation.joinFleet(worker('bob'));
  expect(again.state).toContain('active');
});

test('bad options are refused as they are on NATS', async () => {
  const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
  await expect(joinFleet(worker('ada', { slots: 0 }))).rejects.toMatchObject({
    fields: [{ field: 'slots' }],
  });
  await expect(joinFleet(worker('ada', { joinTimeoutMs: -1 }))).rejects.toMatchObject({
    fields: [{ field: 'joinTimeoutMs' }],
  });
  const settings = { quorum: 2 };
  await expect(connectFleet({ settings })).rejects.toBeInstanceOf(ConclaveError);
});

test('an unanswerable call times out in virtual time', async () => {
  const { connectFleet } = simulateFleet({ seed: 1 });
  const fleet = await connectFleet({ timeoutMs: 20_000 });
  await expect(fleet.submit({ type: 'echo' })).rejects.toMatchObject({ code: 'NO_LEADER' });
});

test('a wait that never ends fails with the seed in its message', async () => {
  const { joinFleet } = simulateFleet({ seed: 'never', patienceMs: 5_000 });
  const { fleet } = await joinFleet(worker('ada'));
  const task = await fleet.submit({ type: 'nobody_does_this' });
  await expect(task.result()).rejects.toThrow(/not reached within 5000 ms \(seed never/);
});

test('the same seed and calls give the same trace', async () => {
  const story = async (seed: number): Promise<string[]> => {
    const lines: string[] = [];
    const simulation = simulateFleet({ seed, trace: (line) => lines.push(line) });
    await threeOf(simulation);
    const fleet = await simulation.connectFleet();
    simulation.hostOf('ada').crash();
    const tasks = await fleet.submitMany([1, 2, 3].map((payload) => ({ type: 'echo', payload })));
    await Promise.all(tasks.map((task) => task.result()));
    return lines;
  };
  const first = await story(5);
  expect(await story(5)).toEqual(first);
  expect(first.length).toBeGreaterThan(100);
  expect(await story(6)).not.toEqual(first);
});

test("a client's settings apply to its submits unless the task overrides them", async () => {
  const { joinFleet, connectFleet } = simulateFleet({ seed: 1 });
  await joinFleet(worker('ada'));
  const fleet = await connectFleet({ settings: { maxRetries: 7 } });
  const plain = await connectFleet();
  const retriesOf = async (by: typeof fleet, more: object = {}): Promise<number> =>
    (await by.task((await by.submit({ type: 'echo', ...more })).id)).maxRetries;
  expect([await retriesOf(fleet), await retriesOf(fleet, { maxRetries: 0 }), await retriesOf(plain)]).toEqual(
    [7, 0, 3],
  );
});

test('a leader that is cut off for long is replaced, and follows the new leader when it returns', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const [ada] = await threeOf(simulation);
  const fleet = await simulation.connectFleet();
  simulation.hostOf('ada').cut();
  await simulation.pass(60_000);
  expect(await fleet.election()).toMatchObject({ leader: 'bob' });
  simulation.hostOf('ada').heal();
  await simulation.pass(10_000);
  expect([ada?.isLeader, (await fleet.metrics()).agents.alive]).toEqual([false, 3]);
});

test('an agent knows the term whether it is leader, standby, asleep or non-electable', async () => {
  const simulation = simulateFleet({ seed: 1 });
  const settings = { standbysMax: 1 };
  const agents = await Promise.all([
    simulation.joinFleet(worker('ada', { priority: 4, settings })),
    simulation.joinFleet(worker('bob', { priority: 3, settings })),
    simulation.joinFleet(worker('cyd', { priority: 2, settings })),
    simulation.joinFleet(worker('dan', { electable: false, settings })),
  ]);
  const fleet = await simulation.connectFleet();
  await simulation.pass(10_000);
  const { term } = await fleet.elect();
  await simulation.pass(1_000);
  expect(agents.map((agent) => agent.term)).toEqual([term, term, term, term]);
});

test('random faults follow the seed, and every crashed agent is restarted afterwards', async () => {
  const told = [];
  for (let time = 0; time < 2; time += 1) {
    const simulation = simulateFleet({ seed: 4 });
    await threeOf(simulation);
    const { connectFleet, trouble, pass, agentOf, report, world } = simulation;
    const strikes = await trouble({ forMs: 60_000 });
    await pass(10_000);
    const fleet = await connectFleet();
    const { health } = await fleet.status();
    const states = ['ada', 'bob', 'eve'].map((id) => agentOf(id).state);
    told.push({ strikes, health, states, trace: world.trace.hash, problems: report().problems });
  }
  expect(told[0]?.strikes.kill).toBeGreaterThan(0);
  expect(told[0]).toMatchObject({ health: 'healthy', problems: [] });
  expect(told[0]?.states.every((state) => state.startsWith('online.active'))).toBe(true);
  expect(told[1]).toEqual(told[0]);
});

test('random faults are refused when there are no agents', async () => {
  await expect(simulateFleet({ seed: 3 }).trouble({ forMs: 1_000 })).rejects.toThrow(
    /no agent has joined the fleet default/,
  );
});

test('fake timers in the test do not stop virtual time', async () => {
  // As the fake timers of Jest do.
  const faked = vi.spyOn(process, 'nextTick').mockImplementation(() => undefined);
  try {
    const { fleet } = await simulateFleet({ seed: 1 }).joinFleet(worker('ada'));
    expect(await (await fleet.submit({ type: 'echo', payload: 1 })).result()).toBe(1);
  } finally {
    faked.mockRestore();
  }
});

test("an error's stack points to the caller, not to the code that read the reply", async () => {
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet(worker('ada'));
  const calls = [() => fleet.task('none'), () => fleet.handle('none').result(), () => fleet.decision('none')];
  for (const call of calls) {
    const asking = async (): Promise<unknown> => await call();
    await expect(asking()).rejects.toMatchObject({
      code: 'NOT_FOUND',
      stack: expect.stringContaining('sdk.test.ts') as string,
    });
  }
});

test.each(['constructor', 'toString', 'valueOf', '__proto__'])(
  'the handler for all types gets a task of the type %s',
  async (type) => {
    const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({ id: 'ada', tasks: { '*': () => 'done' } });
    expect(await (await fleet.submit({ type })).result()).toBe('done');
  },
);

test('a context that is copied, inherited from or wrapped has the same signal', async () => {
  const { fleet } = await simulateFleet({ seed: 1 }).joinFleet({
    id: 'ada',
    tasks: {
      look: (_, context) =>
        [new Proxy(context, {}), Object.create(context) as typeof context, { ...context }].map(
          ({ signal }) => signal === context.signal,
        ),
    },
  });
  expect(await (await fleet.submit({ type: 'look' })).result()).toEqual([true, true, true]);
});

test('methods of a class are refused as handlers, since no task would reach them', async () => {
  class Handlers {
    readonly [type: string]: () => string;
    scan(): string {
      return 'scanned';
    }
  }
  const joined = simulateFleet({ seed: 1 }).joinFleet({
    id: 'ada',
    tasks: new (class extends Handlers {})(),
  });
  await expect(joined).rejects.toMatchObject({ code: 'INVALID', fields: [{ field: 'tasks.scan' }] });
});

test('concurrent calls share the passing of time', async () => {
  const { joinFleet, world } = simulateFleet({ seed: 1 });
  const { fleet } = await joinFleet(worker('ada'));
  const tasks = await fleet.submitMany(
    Array.from({ length: 100 }, (_, payload) => ({ type: 'echo', payload })),
  );
  const from = world.now;
  expect(await Promise.all(tasks.map((task) => task.result()))).toEqual(tasks.map((_, i) => i));
  expect(world.now - from).toBeLessThan(1_000);
});

test('each of several concurrent waits has its own deadline', async () => {
  const { world, sleep } = simulateFleet({ seed: 1 });
  const endOf = (ms: number, withinMs: number) =>
    world.settle(sleep(ms), { withinMs }).then(
      () => `done at ${world.now}`,
      () => `failed at ${world.now}`,
    );
  expect(await Promise.all([endOf(300, 1_000), endOf(500, 100), endOf(50, 60)])).toEqual([
    'done at 300',
    'failed at 100',
    'done at 50',
  ]);
});
