/** A standalone snapshotter that the test drives. */
import type { AgentId } from '../../../src/domain/base/ids.ts';
import { settingsFrom } from '../../../src/domain/settings/settings.ts';
import { Snapshotter, type SnapshotterOptions } from '../../../src/runtime/ledger/snapshotter.ts';
import { silentLog } from '../../../src/runtime/messaging/log.ts';
import type { Stage } from '../behaviours/stage.ts';

/** Runs on its own host, with the replica of `b`. */
export function snapshotterOf(stage: Stage, options: Partial<SnapshotterOptions>): Snapshotter {
  const { elector } = stage.node('b');
  if (elector === null) throw new Error('b cannot lead');
  return new Snapshotter({
    ...stage.world.host('keeper').ports(stage.fleet.name),
    settings: settingsFrom(),
    replica: elector.replica,
    roster: { candidates: () => [] },
    id: 'keeper' as AgentId,
    log: silentLog,
    isFollowing: () => true,
    isLeader: () => false,
    isVacant: () => false,
    isSettled: () => true,
    settle: (run) => {
      run();
    },
    ...options,
  });
}
