/** Agents that speak JSON, with nothing of ours but the documented messages. */
import { afterAll, beforeAll, expect, test } from 'vitest';
import { connectFleet, joinFleet, type Agent, type Fleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { startJsonAgent } from '../support/json-agent.ts';
import { withServer } from '../support/nats-server.ts';

const server = withServer();
let fleet: Fleet;
let leaders: Agent[];

beforeAll(async () => {
  const shared = { servers: server().url, handleSignals: false, log: silentLog, tasks: {} };
  leaders = [
    await joinFleet({ ...shared, id: 'ada', priority: 2 }),
    await joinFleet({ ...shared, id: 'bob' }),
  ];
  fleet = await connectFleet({ servers: server().url, log: silentLog });
});

afterAll(async () => {
  await fleet.close();
  for (const each of leaders) await each.leave();
});

const resultOf = async (type: string, payload: unknown): Promise<unknown> =>
  (await fleet.submit({ type, payload })).result();

test('an agent is sent JSON unless it has asked for something else, also by the next leader', async () => {
  const [plain, binary] = [
    await startJsonAgent({ servers: server().url, id: 'cas', handles: ['plain'] }),
    await startJsonAgent({
      servers: server().url,
      id: 'dan',
      handles: ['binary'],
      profile: { encoding: 'msgpack' },
    }),
  ];
  const payload = { text: 'ünï 💥', number: 2 ** 53 - 1 };
  expect(await resultOf('plain', payload)).toEqual(payload);
  expect(await resultOf('binary', payload)).toEqual(payload);
  const [first] = leaders.splice(0, 1);
  await first?.leave();
  expect(await resultOf('plain', payload)).toEqual(payload);
  expect(await resultOf('binary', payload)).toEqual(payload);
  expect((await fleet.election()).leader).toBe('bob');
  expect(new Set(plain.heard)).toEqual(new Set(['application/json']));
  expect(new Set(binary.heard)).toEqual(new Set(['application/msgpack']));
  expect((await fleet.agents()).map(({ id, state }) => [id, state])).toContainEqual(['cas', 'alive']);
  await plain.close();
  await binary.close();
});
