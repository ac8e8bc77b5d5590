/** A call on an ended connection fails at once with the reason, not with a timeout or a NATS error. */
import { expect, test } from 'vitest';
import type { Agent, Fleet, JoinOptions } from '../../../src/index.ts';
import { simulateFleet, type Simulation } from '../../../src/simulation/index.ts';

const calls: Readonly<Record<string, (fleet: Fleet) => Promise<unknown>>> = {
  submit: (fleet) => fleet.submit({ type: 'scan' }),
  status: (fleet) => fleet.status(),
  metrics: (fleet) => fleet.metrics(),
  task: (fleet) => fleet.task('t'),
  'a result': (fleet) => fleet.handle('t').result(),
  'an assignment': (fleet) => fleet.handle('t').assigned(),
  cancelMany: (fleet) => fleet.cancelMany({ ids: ['t'] }),
  propose: (fleet) => fleet.propose({ type: 'policy' }),
  decision: (fleet) => fleet.decision('p'),
  vote: (fleet) => fleet.vote({ proposal: 'p', person: 'eve', decision: 'approve' }),
  agents: (fleet) => fleet.agents(),
  elect: (fleet) => fleet.elect(),
  remove: (fleet) => fleet.remove('ada'),
  events: async (fleet) => fleet.onEvent('>', () => undefined),
};

const warnings: object[] = [];
const ignore = (): void => undefined;
const log: NonNullable<JoinOptions['log']> = {
  debug: ignore,
  info: ignore,
  error: ignore,
  warn: (what) => void warnings.push(what),
};

/** `bob` leads; `ada` ends. */
async function played(): Promise<{ readonly simulation: Simulation; readonly ada: Agent }> {
  warnings.length = 0;
  const simulation = simulateFleet({ seed: 1 });
  await simulation.joinFleet({ id: 'bob' });
  return { simulation, ada: await simulation.joinFleet({ id: 'ada', electable: false, log }) };
}

const ends: Readonly<Record<string, { code: string; end: () => Promise<[Simulation, Fleet, Agent?]> }>> = {
  'an agent that has left': {
    code: 'CLOSED',
    end: async () => {
      const { simulation, ada } = await played();
      await ada.leave();
      return [simulation, ada.fleet, ada];
    },
  },
  'an agent that was removed': {
    code: 'REMOVED',
    end: async () => {
      const { simulation, ada } = await played();
      await (await simulation.connectFleet()).remove('ada');
      await simulation.settled(ada.ended).catch(ignore);
      return [simulation, ada.fleet, ada];
    },
  },
  'a client that is closed': {
    code: 'CLOSED',
    end: async () => {
      const { simulation } = await played();
      const fleet = await simulation.connectFleet();
      await fleet.close();
      return [simulation, fleet];
    },
  },
};

test.each(Object.entries(ends))('every call on %s fails at once', async (_, { code, end }) => {
  const [simulation, fleet, agent] = await end();
  const endedAt = simulation.world.now;
  for (const [name, call] of Object.entries(calls))
    await expect(call(fleet), name).rejects.toMatchObject({ code });
  if (agent !== undefined)
    expect(() => agent.update({ slots: 2 })).toThrow(expect.objectContaining({ code }));
  expect(simulation.world.now - endedAt).toBeLessThan(100);
});

test('pending calls fail when their agent is removed', async () => {
  const { simulation, ada } = await played();
  const task = await ada.fleet.submit({ type: 'nobody_does_this' });
  const waiting = expect(simulation.settled(task.result())).rejects.toMatchObject({ code: 'REMOVED' });
  await (await simulation.connectFleet()).remove('ada');
  await waiting;
});

test('a removed agent logs its removal', async () => {
  await ends['an agent that was removed']?.end();
  expect(warnings).toEqual([{ code: 'REMOVED' }]);
  await ends['an agent that has left']?.end();
  expect(warnings).toEqual([]);
});
