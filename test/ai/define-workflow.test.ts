/** `durable` in a type of `defineWorkflow`: its replay is strict, and the type's `steps` leave the library's steps alone. */
import { describe, expect, test } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { HOUR, stage } from '../simulation/support/workflow-stage.ts';
import { scriptedModel, text, toolCall } from './support/scripted-model.ts';
import { toolOf, valuesOf, ways } from './support/ways.ts';

const work = defineWorkflow('work', { steps: { timeoutMs: 1_000 } });
const oneTool = () => scriptedModel((round) => (round === 0 ? [toolCall('pay')] : [text('done')]));

describe.each(Object.entries(ways))('%s', (_name, generate) => {
  test('follows its records through an approval and a sleep, and a tool has no time limit', async () => {
    const { model, prompts, toolResults } = oneTool();
    let paid = 0;
    const pay = toolOf(() => simulation.sleep(5_000).then(() => (paid += 1)), { needsApproval: () => true });
    const handler = work.handle(async (_, context) => {
      const { text } = await generate(context, { model, tools: { pay } });
      const at = await context.step(
        'time',
        (
          (time) => () =>
            time
        )(context.now()),
      );
      const isStable = context.now() - at < 1_000 && context.now() >= at;
      await context.sleep('later', HOUR);
      return [text, isStable];
    });
    const simulation = await stage([handler]);
    const task = await simulation.fleet.submit(work, null);
    await simulation.pass(HOUR);
    const [{ type }] = await valuesOf(task, false);
    await task.send({ type, approved: true });
    expect(await task.result()).toEqual(['done', true]);
    expect([prompts.length, paid, toolResults()[0].value]).toEqual([2, 1, 1]);
  });

  test('tries a failing rule once', async () => {
    let tries = 0;
    const needsApproval = () => Promise.reject(new Error(`try ${(tries += 1)}`));
    const tools = { pay: toolOf(() => null, { needsApproval }) };
    const { model } = oneTool();
    const { outcome } = await stage([
      work.handle((_, context) => generate(context, { model, tools }).then(() => null)),
    ]);
    await outcome('work', { maxRetries: 0 });
    expect(tries).toBe(1);
  });
});
