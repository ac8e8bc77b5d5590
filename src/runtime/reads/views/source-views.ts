/** What readers see of sources. The position is in the state; the lag and a wait come from the heartbeat of the source's agent. */
import { currentAttempt, isEnded, type FleetState } from '../../../domain/base/state.ts';
import { commandText, PROBLEM_TEXT_MAX } from '../../../domain/base/work-problems.ts';
import { pauseOfTask } from '../../../domain/pauses/pauses.ts';
import { announcedStreamsOf } from '../../../domain/sources/decide-sources.ts';
import { sourceRemedy } from '../../../domain/sources/source-problems.ts';
import type { PassedMessages, StoredSource } from '../../../domain/sources/sources-model.ts';
import { firstCharacters } from '../../../lib/cut-text.ts';
import { shellQuoted } from '../../../lib/suggestions.ts';
import type { SourceView } from '../../../wire/views/views.ts';
import { readingOf } from '../../heartbeats/progress.ts';
import type { Roster } from '../../heartbeats/roster.ts';
import { refusedTypeOf } from '../../../wire/companion-types.ts';
import { given } from '../../../domain/base/fields.ts';

/** A burst or an election in JetStream causes such a wait. Until it has lasted this long, the source counts as reading. */
const BRIEF_WAIT_MS = 15_000;

export interface Viewer {
  readonly fleet: string;
  readonly roster: Pick<Roster, 'get'>;
}

/** Ordered by name. */
export function sourceViews(state: FleetState, viewer: Viewer): SourceView[] {
  return [...state.sources.values()]
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .map((source) => sourceView(state, source, viewer));
}

export function sourceView(state: FleetState, source: StoredSource, viewer: Viewer): SourceView {
  const { name, stream, position, refused, skipped, departure } = source;
  const task = state.tasks.peek(source.task);
  const attempt = task && currentAttempt(task);
  const reading = task && readingOf(task, viewer.roster);
  const warnings = reading?.warnings?.map(({ text, remedy }) => ({ text, remedy }));
  const missed = source.missed?.map((range) => ({ ...range }));
  const condition = conditionOf(state, source, viewer);
  const awaitsVersion = condition.state === 'waiting' && reading?.wait?.cause === 'version';
  return {
    name,
    stream: stream ?? announcedStreamsOf(state, name)[0] ?? null,
    position: typeof position === 'number' ? position : null,
    lag: reading?.lag ?? null,
    refused,
    refusedType: refusedTypeOf(name),
    task: source.task,
    agent: attempt?.end === null ? attempt.agent : null,
    ...condition,
    ...given({ heldBy: reading?.wait?.heldBy, behindSince: reading?.behindSince, skipped, warnings }),
    ...given({ passed: source.passed?.map(passedView), lost: source.lost?.map(passedView) }),
    ...given({ awaitedVersion: awaitsVersion ? departure?.version : undefined, missed }),
  };
}

function passedView({ key, first, last, count }: PassedMessages): NonNullable<SourceView['passed']>[number] {
  return { recipient: key, first, last, count };
}

function conditionOf(
  state: FleetState,
  source: StoredSource,
  { fleet, roster }: Viewer,
): Pick<SourceView, 'state' | 'reason' | 'remedy'> {
  const because = ({ cause, text }: { readonly cause: string; readonly text: string }) => ({
    reason: firstCharacters(text, PROBLEM_TEXT_MAX),
    remedy: sourceRemedy(fleet, source, cause),
  });
  if (source.stop !== null) return { state: 'stopped', ...because(source.stop) };
  const task = state.tasks.peek(source.task);
  const remove = commandText(fleet, `source remove ${source.name}`);
  if (task === undefined || isEnded(task) || task.status === 'cancelling') {
    const remedy = `restart an agent that has the source to continue from its position, or forget it with ${remove}`;
    return { state: 'stopped', reason: 'its task was cancelled', remedy };
  }
  const pause = pauseOfTask(state, task.spec);
  if (pause !== undefined)
    return { state: 'paused', remedy: `run ${commandText(fleet, `resume ${shellQuoted(pause.name)}`)}` };
  if (currentAttempt(task)?.end !== null)
    return announcedStreamsOf(state, source.name).length > 0
      ? { state: 'unassigned' }
      : { state: 'unassigned', remedy: `start an agent that has the source, or forget it with ${remove}` };
  const wait = readingOf(task, roster)?.wait;
  // The heartbeat may still tell of a pause that has ended.
  if (wait === undefined || wait.cause === 'paused') return { state: 'reading' };
  const isBrief = (wait.cause === 'full' || wait.cause === 'unavailable') && wait.forMs < BRIEF_WAIT_MS;
  return isBrief ? { state: 'reading' } : { state: 'waiting', ...because(wait) };
}
