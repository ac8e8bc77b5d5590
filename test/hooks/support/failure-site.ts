/** A simulated fleet whose leaders run no tasks, and a hook that notes each run. `valueFleet` checks its invariants and snapshots. */
import { SECOND, valueFleet } from '../../simulation/support/value-fleet.ts';

export async function failureSite({ settings = {}, ids = ['ada'] } = {}) {
  const site = await valueFleet({ ids, settings: { formatDelayMs: 1, ...settings } });
  const runs = [];
  const until = async (holds) => {
    for (let waited = 0; !(await holds()); waited += 1) {
      if (waited === 400) throw new Error(`never true: ${String(holds)}`);
      await site.pass(SECOND / 4);
    }
  };
  const hooks = () =>
    site.events('task.submitted').flatMap(({ task }) => (task.failure === undefined ? [] : task));
  return {
    ...site,
    runs,
    until,
    /** The hooks that have been submitted. */
    hooks,
    onFailure: (failed, { step }) => step('note', ({ key }) => void runs.push({ ...failed, key })),
    worker: (tasks, more = {}) => site.join(more.id ?? 'worker', { electable: false, tasks, ...more }),
    statusOf: ({ id }) => site.state.tasks.get(id)?.status,
    hooksEnded: (count) =>
      until(() => hooks().length >= count && site.state.dueHooks.size + site.state.openHooks.size === 0),
  };
}
