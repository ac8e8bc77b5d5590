/** `result` and `outcome` stop waiting when their signal is aborted. */
import { getEventListeners } from 'node:events';
import { expect, test } from 'vitest';
import { stage } from '../support/workflow-stage.ts';

async function start() {
  const simulation = await stage({ inbox: (_, { receive }) => receive('first') });
  return { ...simulation, task: await simulation.fleet.submit({ type: 'inbox', name: 'a' }) };
}

test('an aborted wait throws the reason, and other waits and the task go on', async () => {
  const { task, fleet, world } = await start();
  const [stop, unused] = [new AbortController(), new AbortController()];
  const { signal } = stop;
  const reason = new Error('the caller has left');
  world.after(5_000, () => stop.abort(reason));
  const other = task.result({ signal: unused.signal });
  const named = fleet.named('inbox', 'a');
  const waits = [task.result({ signal }), task.outcome({ signal }), named.result({ signal })];
  expect(await Promise.allSettled(waits)).toEqual(waits.map(() => ({ status: 'rejected', reason })));
  await expect(named.outcome({ signal })).rejects.toBe(reason);
  await task.send('hello');
  expect(await other).toBe('hello');
  expect(getEventListeners(unused.signal, 'abort')).toEqual([]);
  await expect(task.result({ signal })).rejects.toBe(reason);
});

test('anything but a signal is refused', async () => {
  const { task } = await start();
  await expect(task.result({ signal: 5 as never })).rejects.toThrow('signal must be an AbortSignal');
  await expect(task.outcome(new AbortController().signal as never)).rejects.toThrow('{ signal }');
});
