/** An agent that has announced a silence keeps its tasks for that long, and nothing else waits for it. */
import { expect, test } from 'vitest';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';

const patient = { maxSilenceMs: 60_000 };

/** The agent `busy` has begun a task that takes 3 s, and `spare` could take it over. */
async function running(settings = {}, options = {}) {
  const simulation = await deployedFleet(settings);
  const { fleet, deploy, pass, sleep, hostOf } = simulation;
  const begun = [];
  const tasksOf = (id) => ({ crunch: () => (begun.push(id), sleep(3_000)) });
  await deploy('busy', tasksOf('busy'), patient);
  const task = await fleet.submit({ type: 'crunch', ...options });
  await deploy('spare', tasksOf('spare'));
  await pass(1_000);
  const state = async () => (await fleet.agent('busy')).state;
  return { ...simulation, task, begun, state, host: hostOf('busy') };
}

test('it is suspect and keeps its task', async () => {
  const { host, pass, state, task, begun } = await running();
  host.pause();
  await pass(4_000);
  expect(await state()).toBe('suspect');
  await pass(50_000);
  host.resume();
  await task.result();
  expect(begun).toEqual(['busy']);
});

test('it is dead after the announced time', async () => {
  const { host, pass, state, begun } = await running();
  host.pause();
  await pass(62_000);
  expect(await state()).toBe('dead');
  expect(begun).toEqual(['busy', 'spare']);
});

test('a process that is killed while it is busy is dead within seconds', async () => {
  const { host, pass, state } = await running();
  host.pause();
  await pass(10_000);
  host.crash();
  await pass(5_000);
  expect(await state()).toBe('dead');
});

test("its task's time limit still runs", async () => {
  const { host, pass, begun } = await running({}, { runTimeoutMs: 10_000 });
  host.pause();
  await pass(25_000);
  expect(begun).toEqual(['busy', 'spare']);
});

test('a leader that has never heard it waits too', async () => {
  const { host, pass, state, deploy, agentOf, hostOf } = await running();
  const electable = { electable: true, settings: {} };
  await deploy('second', {}, electable);
  await agentOf('leader').leave();
  await pass(3_000);
  host.pause();
  hostOf('second').crash();
  await deploy('third', {}, electable);
  await pass(40_000);
  expect(await state()).toBe('suspect');
});

test('the silence holds from the join on, and not for the next process with that id', async () => {
  const { deploy, hostOf, pass, fleet } = await deployedFleet();
  const states = [];
  const first = await deploy('busy', {}, patient);
  first.update({ slots: 2 });
  hostOf('busy').pause();
  await pass(20_000);
  states.push((await fleet.agent('busy')).state);
  hostOf('busy').resume();
  await first.leave();
  await deploy('busy', {});
  hostOf('busy').pause();
  await pass(7_000);
  states.push((await fleet.agent('busy')).state);
  expect(states).toEqual(['suspect', 'dead']);
});

test('a busy leader is replaced', async () => {
  const { deploy, agentOf, hostOf, pass } = await deployedFleet();
  await deploy('busy', {}, { ...patient, electable: true });
  await agentOf('leader').leave();
  await pass(5_000);
  const next = await deploy('next', {}, { electable: true });
  hostOf('busy').pause();
  await pass(10_000);
  expect(next.isLeader).toBe(true);
});

test('a busy standby loses its place', async () => {
  const { deploy, hostOf, pass, fleet } = await deployedFleet({ standbysMax: 1 });
  await deploy('busy', {}, { ...patient, electable: true, priority: 1 });
  await deploy('next', {}, { electable: true });
  await pass(20_000);
  expect((await fleet.agent('next')).isStandby).toBe(false);
  hostOf('busy').pause();
  await pass(10_000);
  expect((await fleet.agent('next')).isStandby).toBe(true);
});

test.each([-1, 0.5, 3_600_001, '1m'])('maxSilenceMs %j is refused', async (maxSilenceMs) => {
  const { deploy } = await deployedFleet();
  await expect(deploy('busy', {}, { maxSilenceMs })).rejects.toMatchObject({
    code: 'INVALID',
    fields: [{ field: 'maxSilenceMs' }],
  });
});
