/** Answers the `failures` operation: failed tasks, rejected calls and work that is being retried, grouped by type and root cause. */
import {
  listMatcherOf,
  searchCostOf,
  taskFilterNames,
  type ResolvedChoice,
} from '../../../domain/tasks/filters.ts';
import { codesOf, rootCauseOf } from '../../../domain/tasks/root-cause.ts';
import { truncated } from '../../../lib/cut-text.ts';
import { begunVersion } from '../../../domain/versions/task-versions.ts';
import {
  PLACES_MAX,
  PLACES_SAMPLE,
  type FailureGroup,
  type FailuresQuery,
  type FailuresView,
  type RejectedActor,
} from '../../../wire/views/failures.ts';
import { PAGE_ITEMS } from '../../../wire/views/views.ts';
import type { Cut } from '../paging/cursor.ts';
import { SEARCHED_CHARACTERS_MAX } from '../paging/page.ts';
import { taskPreview } from '../views/views.ts';
import type { Failure, FailureIndex } from './failure-index.ts';
import { rejectedCalls, type RejectedCalls } from './rejected-calls.ts';
import type { Catalog } from '../indexes/catalog.ts';
import type { FailingRun } from '../indexes/failing-step-index.ts';
import type { TaskError } from '../../../domain/base/events.ts';
import { given } from '../../../domain/base/fields.ts';
import type { FleetState, Task } from '../../../domain/base/state.ts';
import type { ActorRejections } from '../../../domain/calls/calls-model.ts';
import { sumOf } from '../../../lib/sum.ts';
import { needsRead } from '../../../domain/base/stored-value.ts';
import { resolveFilter } from '../indexes/resolve-filter.ts';
import { unindexedIn } from '../indexes/task-counts.ts';

/** See `FailureScope.causes`. */
const CAUSES_COUNTED_MAX = 1_000;
/** Failed tasks examined for a filter without an index, newest first. */
const EXAMINED_MAX = 20_000;
const MESSAGE_MAX = 300;
/** Longest payload that an example shows whole, in characters. */
const EXAMPLE_PAYLOAD_MAX = 1_024;

const indexed: ReadonlySet<string> = new Set(['type', 'code', 'cause', 'since', 'until']);
const scanned = taskFilterNames.filter((name) => !indexed.has(name));

interface Tally {
  count: number;
  first: Failure;
  readonly last: Failure;
  /** Its latest failures, if a scan has selected them. Otherwise they are those of its cause in the range of time. */
  readonly sample?: Failure[];
}

interface Tallies {
  readonly tallies: Tally[];
  readonly total: number;
  readonly isComplete: boolean;
}

/** `now` is ledger time. Throws `INVALID` for a malformed time. */
export function failuresView(catalog: Catalog, query: FailuresQuery, now: number, cut: Cut): FailuresView {
  const choice = resolveFilter(catalog, query, now);
  const tasks = tally(catalog.failures, choice);
  const { calls, isComplete } = rejectedCalls(catalog.state, choice, now);
  const { limit = PAGE_ITEMS } = query;
  const all = [...tasks.tallies, ...calls].sort(byWeight);
  const listed = all.slice(0, limit);
  const actorsListed = all.length === 1 ? limit : 0;
  const sampleOf = ({ sample, last }: Tally): readonly Failure[] =>
    sample ?? catalog.failures.scope(choice)?.groups.get(last.cause)?.latest(choice, PLACES_SAMPLE) ?? [];
  const groups = cut(
    listed.map((each) =>
      'group' in each ? callsView(catalog.state, each, actorsListed, cut) : groupView(each, sampleOf(each)),
    ),
  );
  const retried = retriedTallies(catalog, choice).sort(byWeight).slice(0, limit);
  // They get the space that the other groups leave in the reply.
  const retrying = cut([...groups, ...retried.map((each) => groupView(each, sampleOf(each)))]).slice(
    groups.length,
  );
  const [count, unawaited] = [sumOf(calls, (each) => each.count), sumOf(calls, (each) => each.unawaited)];
  const listedCalls = sumOf(groups, (each) => (each.rejected === undefined ? 0 : each.count));
  const total = tasks.total + unawaited;
  return {
    groups,
    ...(retrying.length > 0 && { retrying }),
    total,
    ...((count > 0 || !isComplete) && {
      rejected: { count, unawaited, unlisted: count - listedCalls, isComplete },
    }),
    unlisted: total - sumOf(groups, (each) => each.rejected?.unawaited ?? each.count),
    ...unindexedIn({ catalog, findCold: () => null }, choice),
    isComplete: tasks.isComplete,
    since: choice.since ?? null,
    until: choice.until ?? null,
  };
}

/** A rejection that its caller has seen may be the right answer, so any number of those ranks below one failure. */
function byWeight(a: Tally | RejectedCalls, b: Tally | RejectedCalls): number {
  const [one, other] = [weightOf(a), weightOf(b)];
  return (
    other.failures - one.failures || b.count - a.count || other.at - one.at || other.ordinal - one.ordinal
  );
}

function weightOf(each: Tally | RejectedCalls): Record<'failures' | 'at' | 'ordinal', number> {
  return 'group' in each
    ? { failures: each.unawaited, at: each.lastAt, ordinal: 0 }
    : { failures: each.count, at: each.last.at, ordinal: each.last.ordinal };
}

function tally(index: FailureIndex, choice: ResolvedChoice): Tallies {
  const { cause } = choice;
  const scope = index.scope(choice);
  const timeline = cause === undefined ? scope?.timeline : scope?.groups.get(cause);
  const all = timeline?.summary(choice) ?? null;
  if (scope === undefined || timeline === undefined || all === null)
    return { tallies: [], total: 0, isComplete: true };
  if (scanned.some((name) => choice[name] !== undefined))
    return scan(timeline.latest(choice, EXAMINED_MAX), all.count, choice);
  const causes = cause === undefined ? [...scope.causes(choice, CAUSES_COUNTED_MAX)] : [cause];
  const tallies = causes.flatMap((each) => scope.groups.get(each)?.summary(choice) ?? []);
  return { tallies, total: all.count, isComplete: true };
}

/** A task counts once for each cause, at the time of its latest try. */
function retriedTallies(catalog: Catalog, choice: ResolvedChoice): Tally[] {
  const { failing } = catalog.details;
  const { type, cause, code, since = -Infinity, until = Infinity } = choice;
  const isSelected = (run: FailingRun): boolean =>
    (cause ?? run.cause) === run.cause &&
    run.failedAt >= since &&
    run.failedAt <= until &&
    (code === undefined || codesOf(run.error).includes(code));
  const runs = new Map<string, FailingRun>();
  for (const each of type === undefined ? failing.types : [type])
    for (const run of failing.of(each)) if (isSelected(run)) runs.set(`${run.ordinal} ${run.cause}`, run);
  const latest = [...runs.values()].sort((a, b) => b.failedAt - a.failedAt);
  const isScanned = scanned.some((name) => choice[name] !== undefined);
  const failures = (isScanned ? latest.slice(0, EXAMINED_MAX) : latest).map(
    (run) => new RetriedFailure(catalog, run),
  );
  return scan(failures, failures.length, choice).tallies;
}

/** Its task may be compressed, so that is read only for a filter or a sample. */
class RetriedFailure implements Failure {
  readonly ordinal: number;
  readonly at: number;
  readonly error: TaskError;
  readonly cause: string;
  readonly step: string | null;
  readonly #catalog: Catalog;

  constructor(catalog: Catalog, { ordinal, failedAt, error, cause, step }: FailingRun) {
    [this.ordinal, this.at, this.error, this.cause, this.step] = [ordinal, failedAt, error, cause, step];
    this.#catalog = catalog;
  }

  get task(): Task {
    return this.#catalog.taskAt(this.ordinal);
  }
}

/** `latest`: the newest of `available` failures. */
function scan(latest: readonly Failure[], available: number, choice: ResolvedChoice): Tallies {
  const matches = listMatcherOf(choice, scanned);
  const costOf = searchCostOf(choice);
  const tallies = new Map<string, Tally>();
  let [total, examined, cost] = [0, 0, 0];
  for (const failure of latest) {
    if (cost >= SEARCHED_CHARACTERS_MAX) break;
    cost += costOf?.(failure.task) ?? 0;
    const isMatch = matches?.(failure.task) !== false;
    // A payload in the value stream is not searched.
    if (isMatch || choice.search === undefined || !needsRead(failure.task.spec.payload)) examined += 1;
    if (!isMatch) continue;
    total += 1;
    const known = tallies.getOrInsertComputed(failure.cause, () => ({
      count: 0,
      first: failure,
      last: failure,
      sample: [],
    }));
    Object.assign(known, { count: known.count + 1, first: failure });
    if (known.count <= PLACES_SAMPLE) known.sample?.push(failure);
  }
  return { tallies: [...tallies.values()], total, isComplete: examined === available };
}

function groupView({ count, first, last }: Tally, sample: readonly Failure[]): FailureGroup {
  return {
    cause: last.cause,
    count,
    firstAt: first.at,
    lastAt: last.at,
    ...exampleOf(last.task, last.error),
    places: placesOf(sample),
  };
}

function placesOf(failures: readonly Failure[]): NonNullable<FailureGroup['places']> {
  const places = new Map<string, { step: string | null; version: number | null; count: number }>();
  for (const { task, step } of failures) {
    const version = begunVersion(task);
    places.getOrInsertComputed(`${version} ${step ?? ''}`, () => ({ step, version, count: 0 })).count += 1;
  }
  return [...places.values()].sort((a, b) => b.count - a.count).slice(0, PLACES_MAX);
}

function callsView(
  { tasks }: FleetState,
  calls: RejectedCalls,
  actorsListed: number,
  cut: Cut,
): FailureGroup {
  const { group, count, firstAt, lastAt, unawaited, actors, latest } = calls;
  const { id, call, version, reminder, error } = latest;
  const rejected = {
    method: group.method,
    unawaited,
    actors: actors.length,
    call,
    version,
    ...given({ reminder }),
    ...(group.isPartial && { isPartial: true }),
  };
  const view = {
    cause: group.cause,
    count,
    firstAt,
    lastAt,
    ...exampleOf(tasks.peek(id) as Task, error),
    rejected,
  };
  if (actorsListed === 0) return view;
  const listed = actors
    .toReversed()
    .slice(0, actorsListed)
    .map((each) => actorView(tasks.peek(each.id) as Task, each));
  // The actors get the space that the rest of the group leaves in the reply.
  const fitting = cut([view, ...listed]).length - 1;
  return { ...view, rejected: { ...rejected, latest: listed.slice(0, Math.max(0, fitting)) } };
}

function actorView(
  { spec }: Task,
  { id, count, unawaited, lastAt, call, reminder }: ActorRejections,
): RejectedActor {
  return { id, name: spec.options?.name ?? null, count, unawaited, lastAt, call, ...given({ reminder }) };
}

function exampleOf(task: Task, error: TaskError): Pick<FailureGroup, 'type' | 'rootCause' | 'example'> {
  const { name, code, message } = rootCauseOf(error);
  const example = taskPreview(task, null, EXAMPLE_PAYLOAD_MAX);
  return {
    type: task.spec.type,
    rootCause: { message: truncated(message, MESSAGE_MAX), ...given({ name, code }) },
    example: { ...example, error, attempts: example.attempts.slice(-1) },
  };
}
