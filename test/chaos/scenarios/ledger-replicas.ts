/** The three replicas of a fleet's ledger: which server leads, and whether all are current. */
import { connect } from 'nats';
import type { NatsCluster, ServerName } from '../../support/nats-cluster.ts';
import { PATIENCE_MS, until } from '../../support/until.ts';

export const servers: readonly ServerName[] = ['one', 'two', 'three'];

/** Retries during an election. */
export async function leaderOf(cluster: NatsCluster, stream: string): Promise<ServerName> {
  for (;;) {
    const standing = await cluster.standing(stream).catch(() => null);
    if (standing !== null && standing.leader !== null) return standing.leader;
    await new Promise((resolve) => setTimeout(resolve, 25));
  }
}

export function untilWhole(cluster: NatsCluster, stream: string): Promise<void> {
  return until(() =>
    cluster.standing(stream).then(
      ({ isWhole }) => isWhole,
      () => false,
    ),
  );
}

/** Moves the stream's leadership to another server, and returns that server. */
export async function moveLeaderFrom(
  server: ServerName,
  cluster: NatsCluster,
  stream: string,
): Promise<ServerName> {
  for (;;) {
    const leader = await leaderOf(cluster, stream);
    if (leader !== server) return leader;
    const nc = await connect({ servers: [...cluster.urls] });
    await nc.request(`$JS.API.STREAM.LEADER.STEPDOWN.${stream}`, '', { timeout: PATIENCE_MS });
    await nc.close();
  }
}
