/** The versions of one task type: which agents and tasks have each, and how its latest tasks have fared. */
import { isPresent } from '../../../domain/base/state.ts';
import { runMsOf } from '../../../domain/tasks/durations.ts';
import { versionIn } from '../../../domain/versions/versions.ts';
import {
  VERSION_ROWS_MAX,
  VERSION_SAMPLE,
  type TypeSummary,
  type VersionSummary,
} from '../../../wire/views/type-summary.ts';
import type { Seen } from '../views/views.ts';
import { latestEnded, sampleOf, type SampleSource } from './task-sample.ts';
import { DurationHistogram, quantilesOf } from './type-statistics.ts';

export function versionSummaries(
  source: SampleSource,
  type: string,
  members: Iterable<Seen>,
): Pick<TypeSummary, 'versions' | 'versionsTotal'> {
  const { catalog } = source;
  const { by } = catalog.details;
  const agents = agentsByVersion(type, members);
  const all = [...new Set([...agents.keys(), ...by.onVersion.values(), ...by.startVersion.values()])]
    .sort((a, b) => b - a)
    .map((version) => ({
      version,
      agents: agents.get(version) ?? 0,
      open: catalog.count({ type, onVersion: version, status: 'open' }),
      openStarted: catalog.count({ type, startVersion: version, status: 'open' }),
      completed: catalog.count({ type, onVersion: version, status: 'completed' }),
      failed: catalog.count({ type, onVersion: version, status: 'failed' }),
    }))
    .filter((row) => isInUse(row) || row.completed + row.failed > 0);
  // The lowest version in use says which old code must stay, so it keeps a row.
  const last = Math.max(VERSION_ROWS_MAX - 1, all.findLastIndex(isInUse));
  const listed = all.filter((_, index) => index < VERSION_ROWS_MAX - 1 || index === last);
  const versions = listed.map((row): VersionSummary => {
    const ended = latestEnded(catalog, { type, onVersion: row.version }, VERSION_SAMPLE);
    const failed = ended.filter(({ status }) => status === 'failed');
    const times = new DurationHistogram();
    for (const ms of sampleOf(source, ended, 1 / listed.length).tasks.map(runMsOf))
      if (ms !== null) times.add(ms);
    const failedShare = ended.length === 0 ? null : failed.length / ended.length;
    return { ...row, failedShare, runMs: quantilesOf([times]) };
  });
  return { versions, versionsTotal: all.length };
}

function isInUse({
  agents,
  open,
  openStarted,
}: Pick<VersionSummary, 'agents' | 'open' | 'openStarted'>): boolean {
  return agents + open + openStarted > 0;
}

function agentsByVersion(type: string, members: Iterable<Seen>): Map<number, number> {
  const counts = new Map<number, number>();
  for (const { member, heartbeat } of members) {
    const canRun = member.profile.handles.some((each) => each === type || each === '*');
    if (heartbeat === undefined || !isPresent(member) || !canRun) continue;
    const version = versionIn(heartbeat.versions, type);
    counts.set(version, (counts.get(version) ?? 0) + 1);
  }
  return counts;
}
