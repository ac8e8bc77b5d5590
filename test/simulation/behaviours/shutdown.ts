/** Agents that are told to leave while something goes wrong. */
import { expectThat, play, type Behaviours, type Stage } from './stage.ts';

const deaf = { ms: 3_600_000, isUnresponsive: true };
const mine = { requiredCapabilities: ['x'] };

/** A leader, and `w`, which alone can do the task and runs it. */
async function withBusyWorker(stage: Stage, script: object = deaf): Promise<string> {
  stage.join({ a: { handlers: {} }, w: { electable: false, capabilities: ['x'], slots: 2 } });
  await stage.led('a');
  await stage.stand({ w: 'alive' });
  const id = await stage.submit(script, mine);
  await stage.becomes(id, 'running');
  return id;
}

export const endings: Behaviours = {
  'an agent that is removed while it leaves ends at once': play({}, async (stage) => {
    await withBusyWorker(stage);
    stage.node('w').leave();
    await stage.stand({ w: 'draining' });
    await stage.ask(stage.client.remove('w'));
    await stage.ends('w', null, 500);
  }),

  'a leaving agent that was declared dead ends when it learns of that': play({}, async (stage) => {
    const id = await withBusyWorker(stage);
    stage.world.host('w').cut();
    stage.node('w').leave();
    await stage.stand({ w: 'dead' }, 8_000);
    stage.world.host('w').heal();
    await stage.ends('w', null, 1_500);
    expectThat(stage.aborted.includes(`w ${id}/1`), 'its handler was told to stop');
  }),

  'a task that arrives after an agent was told to leave is not started': play({}, async (stage) => {
    await withBusyWorker(stage);
    const asks = `conclave.${stage.fleet.name}.agent.join.w`;
    stage.world.broker.mute('a', asks, 'lost');
    stage.node('w').leave();
    const second = await stage.submit({}, mine);
    await stage.run(1_000);
    expectThat(!stage.started.some((each) => each.includes(second)), 'its handler has not begun');
    stage.world.broker.mute('a', asks, null);
    await stage.until('it is given back', () => stage.task(second).attempts[0]?.end === 'returned', 3_000);
    expectThat(stage.task(second).status === 'pending', 'it waits for another');
    await stage.ends('w', null);
  }),

  'handed-back work uses no retry, even if the agent is cut off at that moment': play({}, async (stage) => {
    const id = await withBusyWorker(stage, { ms: 3_600_000 });
    stage.node('w').leave();
    await stage.run(7_000);
    stage.world.host('w').cut();
    await stage.run(2_000);
    expectThat(stage.aborted.includes(`w ${id}/1`), 'its handler was told to stop');
    stage.world.host('w').heal();
    await stage.ends('w', null, 1_000);
    await stage.stand({ w: 'left' }, 100);
    const { attempts, failures } = stage.task(id);
    expectThat(attempts[0]?.end === 'returned' && failures === 0, 'it does not count');
  }),
};
