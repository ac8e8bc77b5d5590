/**
 * The checks after the last fault: there is a leader, all work ends, all states agree, and every server's replica of the ledger
 * matches. A step that fails or stops making progress is a finding, and the remaining checks still run.
 */
import { verifyLedger, type Fleet } from '../../src/index.ts';
import { silentLog } from '../../src/runtime/messaging/log.ts';
import { compareHashes, compareReplicas, compareWithRead } from './comparison.ts';
import type { AgentSupervisor } from './agent-supervisor.ts';
import type { Audit } from './audit.ts';
import type { Bank } from './bank.ts';
import { Finding, type Check } from './finding.ts';
import type { Load } from './load.ts';
import { persistently } from './persistently.ts';
import type { Recorder } from './recorder.ts';
import { readReplicas } from './replicas.ts';
import type { Orders } from './orders.ts';

export interface FinalChecksOptions {
  readonly servers: readonly string[];
  readonly fleet: Fleet;
  readonly supervisor: AgentSupervisor;
  readonly load: Load;
  readonly bank: Bank;
  readonly orders: Orders;
  readonly recorder: Recorder;
  readonly audit: Audit;
  readonly say: (line: string) => void;
}

export interface FinalChecks {
  readonly leaderAfterMs: number | null;
  readonly restAfterMs: number | null;
  readonly slotsCompared: number;
  readonly checks: readonly Check[];
}

/** A step is given up when the fleet has worked off nothing for this long. A slow machine may need far longer for the whole step. */
const PATIENCE_MS = 240_000;
const POLL_MS = 100;

/** Ends the agents. */
export async function settle(options: FinalChecksOptions): Promise<FinalChecks> {
  const { load, bank, orders, recorder, audit, supervisor, fleet, servers, say } = options;
  const unrest = new Finding('final steps that failed or timed out');
  let latestError = '';
  const noteError = (error: unknown): void => {
    if (String(error) !== latestError) say(String(error));
    latestError = String(error);
  };
  // Only what the load asked for counts, because the tasks of the schedule would look like progress for ever.
  const answered = (): number =>
    Object.values(load.figures.calls).reduce((sum, calls) => sum + calls.answered, 0);
  const step = async (
    what: string,
    run: () => Promise<unknown>,
    progress = (): number => 0,
  ): Promise<number | null> => {
    latestError = '';
    const ms = await timed(run, progress).catch((error: unknown) => {
      noteError(error);
      return null;
    });
    say(`${what}: ${ms === null ? 'failed' : `${(ms / 1_000).toFixed(1)} s`}`);
    if (ms === null) unrest.note(`${what}: ${latestError || 'not in time'}`);
    return ms;
  };
  const leaderAfterMs = await step('a request is acknowledged', () => load.untilAcknowledged(), answered);
  const answeredMs = await step('every request is answered', () => load.stop(), answered);
  const closedMs = await step(
    'the bank is closed',
    () => bank.close(),
    () => bank.figures.sent,
  );
  const orderedMs = await step('every order is finished', () => orders.close());
  const endedMs = await step(
    'nothing is open any more',
    () => untilNothingIsOpen(fleet),
    () => audit.figures.ended,
  );
  let states: Awaited<ReturnType<typeof statesAtRest>> = new Map();
  const sameMs = await step('all agents have every entry', async () => {
    states = await statesAtRest(supervisor, recorder);
  });
  await supervisor.end();
  let replicas: Awaited<ReturnType<typeof readReplicas>> = [];
  await step('the ledger is read on each server', async () => {
    replicas = await readReplicas(servers, `CONCLAVE_${fleet.name}`, noteError);
  });
  let problems: readonly string[] = [];
  // `verifyLedger` asks once, and any of the three streams may still be electing its leader.
  await step('the ledger is verified', async () => {
    const options = { servers, fleet: fleet.name, log: silentLog };
    ({ problems } = await persistently(() => verifyLedger(options), noteError));
  });
  const rest = [answeredMs, closedMs, orderedMs, endedMs, sameMs];
  return {
    leaderAfterMs,
    restAfterMs: rest.includes(null) ? null : rest.reduce<number>((sum, ms) => sum + (ms ?? 0), 0),
    slotsCompared: replicas[0]?.slots.size ?? 0,
    checks: [
      unrest.check(),
      compareHashes(states),
      compareReplicas(replicas),
      ...replicas.slice(0, 1).map((copy) => compareWithRead(copy, recorder.hashes)),
      {
        name: 'problems that `conclave verify` finds',
        found: problems.length,
        evidence: problems.slice(0, 10),
      },
    ],
  };
}

/** Returns how long `run` took, or null once `progress` has stayed the same for `PATIENCE_MS`; then `run` may still be running. */
async function timed(run: () => Promise<unknown>, progress: () => number): Promise<number | null> {
  const from = performance.now();
  let timer: NodeJS.Timeout | undefined;
  const stuck = new Promise<'stuck'>((resolve) => {
    let before = progress();
    timer = setInterval(() => {
      if (progress() === before) resolve('stuck');
      before = progress();
    }, PATIENCE_MS);
  });
  const first = await Promise.race([run(), stuck]);
  clearInterval(timer);
  return first === 'stuck' ? null : Math.round(performance.now() - from);
}

const pause = (): Promise<void> => new Promise((resolve) => setTimeout(resolve, POLL_MS));

async function untilNothingIsOpen(fleet: Fleet): Promise<void> {
  for (;;) {
    const status = await fleet.status().catch(() => null);
    if (status !== null) {
      const { completed, failed, cancelled, ...open } = status.tasks.byStatus;
      const tasks = Object.values(open).reduce((sum, count) => sum + count, 0);
      if (tasks + status.proposals.byStatus.open === 0) return;
    }
    await pause();
  }
}

/** Waits until all agents have every entry at once. Returns their state hashes, and that of a full replay. */
async function statesAtRest(
  supervisor: AgentSupervisor,
  recorder: Recorder,
): Promise<ReadonlyMap<string, string>> {
  for (;;) {
    const copies = (await supervisor.copies()).filter((copy) => copy !== null);
    const isSame = copies.every(({ sequence }) => sequence === recorder.lastSequence);
    if (isSame && copies.length === supervisor.ids.length) {
      const replayed = ['a replay of every entry', recorder.stateHash()] as const;
      return new Map([replayed, ...supervisor.ids.map((id, i) => [id, copies[i]?.hash ?? ''] as const)]);
    }
    await pause();
  }
}
