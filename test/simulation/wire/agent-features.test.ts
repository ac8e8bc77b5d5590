/** What an agent gets without announcing any feature. */
import { expect, test } from 'vitest';
import { simulateFleet } from '../../../src/simulation/index.ts';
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
