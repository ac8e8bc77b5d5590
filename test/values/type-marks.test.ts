/** What the leader does with the marks of Python's values. `test/python/test_marks_in_fleets.py` follows them through every use. */
import { expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { decode, encode } from '../../src/wire/encoding/codec.ts';
import { subjectsOf } from '../../src/wire/subjects.ts';
import { deployedFleet } from '../simulation/support/deployed-fleet.ts';
import { foreignAgent } from '../simulation/support/foreign-agent.ts';

const typeMarks = '{"classes":["loans:Rejected"]}';
const task = { type: 'work', payload: { id: 1 }, typeMarks };

async function stage(settings = {}) {
  const simulation = await deployedFleet(settings);
  const { bus } = simulation.world.host('python').ports('default');
  const ask = async (operation, body) => {
    const request = {
      subject: subjectsOf('default').api(operation),
      data: encode(body, 'json'),
      timeoutMs: 2_000,
    };
    return decode((await simulation.settled(new Promise((resolve) => bus.request(request, resolve)))).data);
  };
  return { ...simulation, ask };
}

test('a handler with exact values gets the JSON', async () => {
  const { ask, deploy, fleet } = await stage();
  await deploy('ada', [
    defineWorkflow('work').handle(async ({ payload }, { receive }) => [payload, await receive('it')]),
  ]);
  const { id } = await ask('submit', task);
  await ask('send', { id, message: { id: 2 }, typeMarks });
  expect(await fleet.handle(id).result()).toEqual([{ id: 1 }, { id: 2 }]);
});

test.each([
  ['(marks)', 'typeMarks', ['durable']],
  ['(extended marks)', 'extendedMarks', ['durable', 'typeMarks']],
])(
  'only a workflow that has acted on marks needs an agent that reads them',
  async (name, feature, others) => {
    const { ask, fleet, pass, world, killLeader } = await stage();
    const older = foreignAgent(world, 'older', {}, others);
    const { id } = await ask('submit', task);
    await pass(3_000);
    const values = [{ name, kind: 'part', value: '{}' }];
    older.report([
      { kind: 'suspended', ...older.running.pop(), wake: { messages: 'any' }, changes: { values } },
    ]);
    await pass(1_000);
    await killLeader();
    await ask('send', { id, message: 'go' });
    await pass(5_000);
    expect(older.running).toEqual([]);
    expect(JSON.stringify(await fleet.explain(id))).toContain(feature);
    const newer = foreignAgent(world, 'newer', {}, [...others, feature]);
    await pass(5_000);
    expect(newer.running).toEqual([{ id, attempt: 2 }]);
  },
);
