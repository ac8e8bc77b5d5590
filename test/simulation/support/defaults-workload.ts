/**
 * Tasks that come by name, under faults. Checks that no handler runs without the defaults of its type, and that a submitter's own option
 * wins. The invariants of announced types hold through the deaths and restarts of their agents.
 */
import { defineTask } from '../../../src/index.ts';
import type { Fleet } from '../../../src/sdk/fleet.ts';
import type { Handler } from '../../../src/sdk/tasks/handler.ts';
import type { Workload, WorkloadOptions } from './workload.ts';

const PRIORITY = 7;
const OWN_PRIORITY = 5;
const types = [
  defineTask('fixed', { defaults: { priority: PRIORITY } }),
  defineTask('computed', {
    defaults: (payload) => ({ priority: PRIORITY, group: 'kind:computed', delayMs: Number(payload) }),
  }),
];
const expected = new Set(['NO_LEADER', 'TIMEOUT', 'NO_NATS', 'LIMIT_REACHED', 'NOT_FOUND']);

export function defaultsHandlers({ checker }: WorkloadOptions): Record<string, Handler> {
  const handlers = types.map((type) =>
    type.handle(({ id, priority, target }) => {
      if (priority !== (target === 'own' ? OWN_PRIORITY : PRIORITY))
        checker.note(`task ${id} ran with priority ${priority}`);
    }),
  );
  return Object.fromEntries(handlers.map(({ type, handler }) => [type, handler]));
}

export function keepSubmittingByName(client: Fleet, options: WorkloadOptions): Workload {
  const { fleet, checker, untilMs, askMs } = options;
  const { world } = fleet;
  const random = options.random.fork('defaults');
  const workload = { pending: 0 };
  const next = (): void => {
    if (world.now >= untilMs) return;
    world.after(4 * random.within(askMs), next);
    const { type } = types[random.below(types.length)];
    // Defaults apply from the format that stores types.
    if (!checker.state.types.has(type)) return;
    const own = random.next() < 0.3 && { priority: OWN_PRIORITY, target: 'own' };
    workload.pending += 1;
    const run = client
      .submit({ type, payload: 500 * random.below(2), ...own })
      .then((task) => task.outcome());
    world.track(run);
    void run
      .catch((error: unknown) => {
        const { code } = error as { code?: string };
        if (!expected.has(code ?? '')) checker.note(`a submit by name failed with ${code}`);
      })
      .then(() => (workload.pending -= 1));
  };
  next();
  return workload;
}
