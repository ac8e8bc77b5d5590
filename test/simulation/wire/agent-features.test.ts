/** What an agent gets without announcing any feature, and what processes of this release tell a leader of 0.9.0. */
import { expect, test } from 'vitest';
import { simulateFleet } from '../../../src/simulation/index.ts';
import { decode } from '../../../src/wire/encoding/codec.ts';
import { foreignAgent } from '../support/foreign-agent.ts';

test.each([
  ['a key named constructor', { type: 'work', payload: { constructor: 'red' } }],
  ['a key named __proto__', { type: 'work', payload: JSON.parse('{"__proto__":1}') as unknown }],
  ['a wide name', { type: 'mail.send:v2', payload: null }],
])('an agent without features gets a task and a vote with %s', async (_, { type, payload }) => {
  const { joinFleet, world, pass } = simulateFleet({ seed: 1 });
  const { fleet } = await joinFleet({ id: 'ada', tasks: {} });
  const agent = foreignAgent(world, 'bob', { handles: [type] });
  await pass(1_500);
  const { id } = await fleet.submit({ type, payload });
  const proposal = await fleet.openProposal({ type, data: payload, quorum: 1 });
  await pass(500);
  expect([agent.running, agent.proposals]).toEqual([[{ id, attempt: 1 }], [proposal]]);
});

test('an agent announces the features, and a client the format, that a leader of 0.9.0 asks for', async () => {
  const { joinFleet, connectFleet, world, pass } = simulateFleet({ seed: 1 });
  const { bus } = world.host('listener').ports('default');
  const heard = { features: [] as unknown, headers: {} };
  bus.subscribe('conclave.default.agent.heartbeat.*', ({ data, headers }) => {
    heard.features = (decode(data, headers) as { features: unknown }).features;
  });
  bus.subscribe('conclave.default.api.tasks', ({ headers }) => Object.assign(heard, { headers }));
  await joinFleet({ id: 'ada' });
  await (await connectFleet()).tasks();
  await pass(1_000);
  expect(heard.features).toEqual(expect.arrayContaining(['anyKeys', 'wideNames']));
  expect(heard.headers).toHaveProperty('Conclave-Client-Format');
});
