/** One fleet of an earlier release's store, for the tests of a describe that continue its work in turn. */
import { afterAll, expect } from 'vitest';
import { FORMAT_LATEST } from '../../src/domain/base/format-table.ts';
import { joinFleet, verifyLedger, type Agent, type Fleet, type JoinOptions } from '../../src/index.ts';
import { probingSettings } from '../support/patient-settings.ts';
import { PATIENCE_MS, until } from '../support/until.ts';
import type { withStore } from './old-store.ts';
import { DAY_MS, YEAR_MS } from './store-0-4-values.mjs';

/** Nothing may be dropped for its age, whenever the test runs. */
const longRetention = {
  endedTasksMs: 50 * YEAR_MS,
  endedRunsMs: 50 * YEAR_MS,
  decidedProposalsMs: 50 * YEAR_MS,
  forgetMembersMs: 50 * YEAR_MS,
};

export const snapshotSettings = { snapshotEntries: 20, snapshotLookMs: 200, ledgerKeptMs: 0 };

export const frequentSnapshots = {
  ...probingSettings,
  ...snapshotSettings,
  idempotencyWindowMs: 50 * YEAR_MS,
};

/** Every agent gets `given`. A store that has its own settings of retention needs none of them. */
export function continuedFleet(
  store: ReturnType<typeof withStore>,
  name: string,
  given: JoinOptions['settings'] = longRetention,
) {
  const settings = { formatDelayMs: 1, ...given };
  const agents: Agent[] = [];
  let leader: Agent;
  let leaderSettings: JoinOptions['settings'];
  const address = () => store.addressOf(name);
  const join = async (options: JoinOptions): Promise<Agent> => {
    const agent = await joinFleet({
      ...address(),
      settings,
      timeoutMs: PATIENCE_MS,
      handleSignals: false,
      ...options,
    });
    agents.push(agent);
    return agent;
  };
  const leave = async (): Promise<void> => {
    for (const agent of agents.splice(0).reverse()) await agent.leave();
  };
  /** The leader has no handlers. Resolves when it has raised the format. */
  const startLeader = async (more: JoinOptions['settings'] = {}): Promise<Fleet> => {
    leaderSettings = more;
    leader = await join({ id: 'leader', settings: { ...settings, ...more } });
    const { fleet } = leader;
    await expect
      .poll(async () => (await fleet.status()).format.current)
      .toBe(more.formatMax ?? FORMAT_LATEST);
    return fleet;
  };
  /** What has run since the store was opened, with its key if it is a step. */
  const ran = new Map<string, string | undefined>();
  /** The store's votes and cleanups reach their limit a year after its making. Around that day, they may end either way. */
  const isYearOld = (): boolean => Date.now() > store.expectedOf(name).madeAt + YEAR_MS - DAY_MS;
  afterAll(leave);

  return {
    address,
    ran,
    noteRun: (what: string, key?: string) => void ran.set(what, key),
    startLeader,
    /** Replaces a leader that has `snapshotSettings` by one with the same settings, which starts from a snapshot of this release. */
    startSuccessor: async (fleet: Fleet): Promise<Fleet> => {
      const { sequence } = await fleet.status();
      await until(async () => {
        for (let n = 0; n < snapshotSettings.snapshotEntries; n += 1)
          await fleet.limit('type:filler', n % 2 === 0 ? { running: 1 } : null);
        return (await verifyLedger(address())).snapshotSequence > sequence;
      });
      agents.splice(agents.indexOf(leader), 1);
      await leader.leave();
      return startLeader(leaderSettings);
    },
    startWorker: (tasks: JoinOptions['tasks'], more: JoinOptions = {}) =>
      join({ id: 'worker', electable: false, slots: 16, tasks, ...more }),
    leave,
    isYearOld,
    unlessYearOld: (error: unknown): void => {
      if (!isYearOld()) throw error;
    },
  };
}
