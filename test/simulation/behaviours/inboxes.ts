/** Live agents whose inbox receives nothing. */
import type { AgentId } from '../../../src/domain/base/ids.ts';
import { subjectsOf } from '../../../src/wire/subjects.ts';
import { expectThat, play, type Behaviours, type Stage } from './stage.ts';

const worker = { electable: false };
const mine = { requiredCapabilities: ['x'] };

function mute(stage: Stage, id: string, how: 'lost' | 'barred' | null): void {
  stage.world.broker.mute(id, subjectsOf(stage.fleet.name).inbox(id as AgentId), how);
}

/** The leader knows that `w` is deaf, and has taken back its last task. */
async function withDeafWorker(
  stage: Stage,
  how: 'lost' | 'barred',
  before: () => Promise<void> = () => Promise.resolve(),
): Promise<string> {
  stage.join({ a: { handlers: {} }, w: { ...worker, capabilities: ['x'], slots: 2 } });
  await stage.led('a');
  await stage.stand({ a: 'alive', w: 'alive' });
  await before();
  mute(stage, 'w', how);
  const id = await stage.submit({}, mine);
  await stage.becomes(id, 'assigned', 100);
  await stage.becomes(id, 'pending', 4_000);
  return id;
}

const suspicionOf = async (stage: Stage, id: string): Promise<string | null> =>
  (await stage.ask(stage.client.agents())).find((agent) => agent.id === id)?.suspicion ?? null;

/** Checks over many leader sweeps and heartbeats. */
async function staysSuspect(stage: Stage, id: string): Promise<void> {
  for (let i = 0; i < 20; i++) {
    await stage.run(530);
    const { state } = await stage.seen(id);
    expectThat(state === 'suspect', `${id} is ${state} although it does not answer`);
  }
}

export const inboxes: Behaviours = {
  'an agent with heartbeats but a silent inbox is suspect until the inbox answers': play(
    {},
    async (stage) => {
      const id = await withDeafWorker(stage, 'lost');
      await staysSuspect(stage, 'w');
      expectThat((await suspicionOf(stage, 'w')) === 'inbox', 'its inbox is why');
      const { reasons } = await stage.ask(stage.client.status());
      expectThat(
        reasons.some((each) => each.startsWith('w is suspect: it sends heartbeats')),
        reasons.join('; '),
      );
      expectThat(stage.task(id).attempt === 1, 'it is given nothing new');
      mute(stage, 'w', null);
      await stage.becomes(id, 'completed', 1_000);
      expectThat((await stage.seen('w')).state === 'alive', 'w is alive again');
      expectThat((await suspicionOf(stage, 'w')) === null, 'nothing is held against it');
    },
  ),

  'an agent without an inbox is suspect, not dead, while it sends heartbeats': play(
    { settings: { heartbeatIntervalMs: 2_500, unreachableMs: 2_000 } },
    async (stage) => {
      const id = await withDeafWorker(stage, 'barred', async () => {
        // Its next heartbeat comes before the failure timeout.
        const untilMs = stage.world.now + 10_000;
        for (let heardMsAgo = 0; heardMsAgo < 1_500;) {
          expectThat(stage.world.now < untilMs, 'its last heartbeat becomes 1.5 s old');
          await stage.run(50);
          const agents = await stage.ask(stage.client.agents());
          heardMsAgo = agents.find((agent) => agent.id === 'w')?.heardMsAgo ?? 0;
        }
      });
      await staysSuspect(stage, 'w');
      expectThat(stage.ledger.counts.deaths === 0, 'nobody is dead');
      mute(stage, 'w', null);
      await stage.becomes(id, 'completed', 1_000);
    },
  ),

  'a task that never reached a deaf agent is reassigned without using a retry': play({}, async (stage) => {
    const able = { ...worker, capabilities: ['x'] };
    stage.join({ a: { handlers: {} }, w: able, v: able });
    await stage.led('a');
    await stage.stand({ a: 'alive', w: 'alive', v: 'alive' });
    mute(stage, 'w', 'lost');
    const ids = [await stage.submit({}, mine), await stage.submit({}, mine)];
    for (const id of ids) await stage.becomes(id, 'completed', 5_000);
    const [given] = ids.filter((id) => stage.task(id).attempts[0]?.agent === 'w');
    const task = stage.task(given ?? '');
    expectThat(task.attempts[0]?.end === 'returned' && task.failures === 0, 'it does not count');
    expectThat(task.attempts[1]?.agent === 'v', 'v has done it');
  }),

  "confirmed attempts continue while an agent's inbox is silent": play({}, async (stage) => {
    stage.join({ a: { handlers: {} }, w: { ...worker, capabilities: ['x'], slots: 2 } });
    await stage.led('a');
    await stage.stand({ a: 'alive', w: 'alive' });
    const first = await stage.submit({ ms: 8_000 }, mine);
    await stage.becomes(first, 'running');
    mute(stage, 'w', 'lost');
    const second = await stage.submit({}, mine);
    await stage.becomes(second, 'assigned', 100);
    await stage.becomes(second, 'pending', 4_000);
    expectThat(stage.task(first).status === 'running', 'the confirmed task is not taken back');
    await stage.becomes(first, 'completed', 8_000);
    expectThat(stage.task(first).attempt === 1 && stage.aborted.length === 0, 'in the same attempt');
    mute(stage, 'w', null);
    await stage.becomes(second, 'completed', 1_000);
  }),

  'a deaf agent is declared dead when its heartbeats stop': play({}, async (stage) => {
    await withDeafWorker(stage, 'barred');
    stage.fleet.kill('w');
    await stage.stand({ w: 'dead' }, 6_000);
  }),

  'a new leader detects a deaf agent on its own': play({}, async (stage) => {
    const id = await withDeafWorker(stage, 'lost');
    stage.join({ b: { handlers: {} } });
    await stage.stand({ b: 'alive' });
    await stage.run(2_000);
    stage.fleet.kill('a');
    await stage.led('b');
    await stage.run(4_000);
    expectThat((await stage.seen('w')).state === 'suspect', 'w is suspect');
    expectThat(stage.task(id).status === 'pending', 'the task waits');
    mute(stage, 'w', null);
    await stage.becomes(id, 'completed', 1_000);
  }),
};
