/** A graceful cancellation that meets a crash. */
import { expect, test } from 'vitest';
import { Cancelled, defineTask } from '../../src/index.ts';
import { DAY, HOUR, stage } from '../simulation/support/workflow-stage.ts';

test('waits for a step that a crash has cut off, and then cleans up after it', async () => {
  const seen: unknown[] = [];
  const simulation = await stage([
    defineTask('rent', { cleanupMs: HOUR }).handle(async (_, context) => {
      const { step, sleep, signal } = context;
      const machine = await step('create', () => simulation.sleep(2_000).then(() => 'vm-1'));
      try {
        await sleep('use', DAY);
      } catch (error) {
        seen.push(error instanceof Cancelled, signal.aborted, context.signal.aborted);
      } finally {
        await step('destroy', () => seen.push(machine), { cancellable: false });
      }
    }),
  ]);
  const task = await simulation.fleet.submit({ type: 'rent' });
  await simulation.pass(1_000);
  simulation.hostOf('ada').crash();
  await task.cancel();
  await simulation.worker('bob');
  expect((await task.outcome()).status).toBe('cancelled');
  expect(seen).toEqual([true, true, false, 'vm-1']);
});
