/** Asks who leads the fleet of `conclave up`. */
import { setTimeout as sleep } from 'node:timers/promises';

const PAUSE_MS = 100;

/**
 * Asks until the status names a leader, or until `timeoutMs` has passed. A service that is left over from an earlier fleet on this
 * port answers that nobody leads, until it notices that its ledger is gone, and its reply may come before the leader's.
 */
export async function statusWithLeader<Status extends { readonly leader: string | null }>(
  fleet: { status(options: { timeoutMs: number }): Promise<Status> },
  timeoutMs: number,
): Promise<Status> {
  const deadline = performance.now() + timeoutMs;
  for (;;) {
    const status = await fleet.status({ timeoutMs });
    if (status.leader !== null || performance.now() >= deadline) return status;
    await sleep(PAUSE_MS);
  }
}
