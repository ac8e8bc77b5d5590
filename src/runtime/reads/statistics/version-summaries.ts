/** The versions of one task type: which agents and tasks have each, and how its latest tasks have fared. */
import { isPresent } from '../../../domain/base/state.ts';
import { runMsOf } from '../../../domain/tasks/durations.ts';
import { chooseVersion, handlerVersionsIn } from '../../../domain/versions/versions.ts';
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
  const agents = handlersOfAgents(type, members);
  const remaining = remainingByVersion(catalog, type, agents);
  // An agent begins new tasks on its highest handler, so that handler is in use even without tasks.
  const isSuperseded = (version: number): boolean =>
    agents.some((each) => Math.max(...each) > version) &&
    agents.every((each) => Math.max(...each) !== version);
  const all = [
    ...new Set([
      ...agents.flat(),
      ...remaining.keys(),
      ...catalog.versions('onVersion'),
      ...catalog.versions('startVersion'),
    ]),
  ]
    .sort((a, b) => b - a)
    .map((version) => ({
      version,
      agents: agents.filter((each) => each.includes(version)).length,
      open: catalog.countWithCold({ type, onVersion: version, status: 'open' }),
      openStarted: catalog.countWithCold({ type, startVersion: version, status: 'open' }),
      completed: catalog.count({ type, onVersion: version, status: 'completed' }),
      failed: catalog.count({ type, onVersion: version, status: 'failed' }),
      remaining: remaining.get(version) ?? 0,
      isRemovable: (remaining.get(version) ?? 0) === 0 && isSuperseded(version),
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

function isInUse(row: Pick<VersionSummary, 'agents' | 'open' | 'openStarted' | 'remaining'>): boolean {
  return row.agents + row.open + row.openStarted + row.remaining > 0;
}

/** For each present agent of the type, the versions of its handlers. */
function handlersOfAgents(type: string, members: Iterable<Seen>): (readonly number[])[] {
  return [...members].flatMap(({ member, heartbeat }) => {
    const canRun = member.profile.handles.some((each) => each === type || each === '*');
    return heartbeat !== undefined && isPresent(member) && canRun
      ? [handlerVersionsIn(heartbeat.versions, type)]
      : [];
  });
}

/**
 * By version, the open and failed tasks that may still run on it. Those include the tasks of an earlier version, if some agent would
 * give them to this one: they too would move to other code if its handler were removed.
 */
function remainingByVersion(
  catalog: SampleSource['catalog'],
  type: string,
  agents: readonly (readonly number[])[],
): Map<number, number> {
  const remaining = new Map<number, number>();
  for (const ran of catalog.versions('ranVersion')) {
    const count =
      catalog.countRunBy(ran, { type, status: 'open' }) + catalog.countRunBy(ran, { type, status: 'failed' });
    for (const version of new Set([ran, ...agents.map((each) => chooseVersion(each, ran) ?? ran)]))
      remaining.set(version, (remaining.get(version) ?? 0) + count);
  }
  return remaining;
}
