/** A simulated fleet whose leader runs no tasks. `valueFleet` checks its invariants and snapshots after each test. */
import { defineTask } from '../../../src/index.ts';
import { failureSite } from '../../hooks/support/failure-site.ts';

export { SECOND } from '../../simulation/support/value-fleet.ts';

export async function typeSite(options = {}) {
  const site = await failureSite(options);
  /** The agent of each run of a handler that `payout` has made. */
  const runs = [];
  const payout = (definition, agent = 'worker') =>
    defineTask('payout', definition).handle(() => void runs.push(agent));
  const taskOf = ({ id }) => site.state.tasks.get(id);
  return {
    ...site,
    runs,
    payout,
    taskOf,
    /** Starts an agent that handles `payout`. */
    deploy: (id, definition, more = {}) => site.worker([payout(definition, id)], { id, slots: 4, ...more }),
    /** Submits a `payout` by name, and returns its record once it has ended. */
    ended: async (options = {}) => {
      const handle = await site.fleet.submit({ type: 'payout', ...options });
      await handle.outcome();
      return taskOf(handle);
    },
  };
}
