/** Tasks that suspend. */
import { workflowOf } from '../../../src/runtime/agent/workflows/workflow-attempt.ts';
import type { AttemptHandler } from '../../../src/runtime/agent/attempts/handler-context.ts';
import { expectThat, play, type Behaviours, type Stage } from './stage.ts';

/** Suspends until it has a message. */
const listen: AttemptHandler = (_, context) => {
  const attempt = workflowOf(context);
  return attempt.messages.length > 0 ? 'heard' : attempt.suspend({}, {});
};

async function suspended(stage: Stage, options: object = {}): Promise<string> {
  stage.join({ a: { handlers: { listen } } });
  await stage.led('a');
  const { id } = await stage.ask(stage.client.submit({ type: 'listen', ...options }));
  await stage.becomes(id, 'suspended');
  return id;
}

export const waiting: Behaviours = {
  'a task suspends, and a message wakes it': play({}, async (stage) => {
    const id = await suspended(stage);
    await stage.ask(stage.client.send(id, 'hello'));
    await stage.becomes(id, 'completed');
  }),

  'a suspended task is retried from a step': play({}, async (stage) => {
    const once: AttemptHandler = (_, context) => {
      const attempt = workflowOf(context);
      const values = [{ name: 'first', kind: 'step', value: 1, journal: { after: 0, order: 1 } }];
      return attempt.generation > 0 ? 'again' : attempt.suspend({ values }, {});
    };
    stage.join({ a: { handlers: { once } } });
    await stage.led('a');
    const { id } = await stage.ask(stage.client.submit({ type: 'once' }));
    await stage.becomes(id, 'suspended');
    await stage.ask(stage.client.retry(id, { from: 'first' }));
    await stage.becomes(id, 'completed');
  }),

  'a suspended task expires': play({}, async (stage) => {
    await stage.becomes(await suspended(stage, { expiresMs: 1_000 }), 'failed');
  }),

  'an idle actor ends': play({}, async (stage) => {
    const idle: AttemptHandler = (_, context) =>
      workflowOf(context).suspend({ isActor: true }, { idleMs: 1_000 });
    stage.join({ a: { handlers: { idle } } });
    await stage.led('a');
    const { id } = await stage.ask(stage.client.submit({ type: 'idle' }));
    await stage.becomes(id, 'completed');
  }),

  'a task that replaces a started task waits for it to end': play({}, async (stage) => {
    const id = await suspended(stage, { name: 'one' });
    const next = await stage.ask(stage.client.submit({ type: 'listen', name: 'one', replaces: true }));
    await stage.run(500);
    expectThat(
      stage.task(next.id).status === 'suspended' && stage.task(next.id).attempt === 0,
      'it has not run',
    );
    await stage.ask(stage.client.cancel(id));
    await stage.until('it has run', () => stage.task(next.id).attempt === 1);
  }),
};
