/** A simulated leader, and one agent that may crash. Handlers note their effects. */
import { expect, onTestFinished } from 'vitest';
import { defineWorkflow } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { simulateFleet } from '../../src/simulation/index.ts';

export const [SECOND, MINUTE, HOUR, DAY] = [1_000, 60_000, 3_600_000, 86_400_000];

/** As `fetch` and HTTP clients throw them. */
export const errors = {
  refused: () =>
    new TypeError('fetch failed', { cause: Object.assign(new Error('connect'), { code: 'ECONNREFUSED' }) }),
  unavailable: () => Object.assign(new Error('unavailable'), { status: 503 }),
  invalid: () => Object.assign(new Error('invalid'), { status: 422 }),
  timeout: () => new DOMException('The operation was aborted due to timeout', 'TimeoutError'),
};

export async function shop({ seed = 1, settings = {} } = {}) {
  const sim = simulateFleet({ seed });
  const effects: string[] = [];
  const log = silentLog;
  await sim.joinFleet({ id: 'leader', log, settings, tasks: [] });
  const fleet = await sim.connectFleet({ log });
  onTestFinished(() => expect(sim.report().problems).toEqual([]));
  const note = (effect) => void effects.push(effect);
  /** Rejects when the signal is aborted. */
  const slow = (ms, signal?) =>
    new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      signal?.addEventListener('abort', () => reject(signal.reason as Error));
      void sim.sleep(ms).then(resolve);
    });
  let listed;
  const join = (tasks = listed, more = {}) =>
    sim.joinFleet({ id: 'shop', log, settings, electable: false, tasks: (listed = tasks), ...more });
  return {
    sim,
    fleet,
    log,
    effects,
    note,
    slow,
    join,
    crash: () => sim.hostOf('shop').crash(),
    /** The function of a step that has its effect at its end. */
    act:
      (effect, ms = 100) =>
      () =>
        slow(ms).then(() => note(effect)),
    /** The function of a step that notes each try, and fails. */
    down: (effect) => () => (note(effect), Promise.reject(new Error('503'))),
    /** Submits a workflow with this handler, and lets it run for a while. */
    async begin(handler, { forMs = 5 * SECOND, options = {}, submit = {}, others = [], hooks = {} } = {}) {
      const type = defineWorkflow('order', options);
      await join([type.handle(handler, hooks), ...others]);
      const task = await fleet.submit(type, null, submit);
      await sim.pass(forMs);
      return task;
    },
    /** Cancels the task. Returns its status after this time, and then the effects since the cancellation. */
    async cancel(task, withinMs = MINUTE, options = {}) {
      const before = effects.length;
      await task.cancel(options);
      await sim.pass(withinMs);
      return [await task.status(), ...effects.slice(before)].join(' ');
    },
  };
}
