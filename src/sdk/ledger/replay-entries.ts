/**
 * Read-only replay: reconstructs the state at any retained entry from the nearest earlier snapshot and the entries after it. Also
 * reads raw entries.
 */
import { DEFAULT_FLEET } from '../options/defaults.ts';
import { charts } from '../../../actors/table.ts';
import { ConclaveError } from '../../domain/base/errors.ts';
import type { Entry } from '../../domain/base/events.ts';
import { HistoryChecker } from '../../domain/checks/history.ts';
import type { Restored } from '../../domain/fleet/snapshot.ts';
import { isEnded, type FleetState } from '../../domain/base/state.ts';
import { newestBase, oldestBase } from '../../runtime/reads/past/base-states.ts';
import { Chronicle } from '../../runtime/reads/past/chronicle.ts';
import { Milestones } from '../../runtime/reads/past/milestones.ts';
import type { EventHistoryQuery } from '../../runtime/reads/past/select-moments.ts';
import type { EventHistoryView } from '../../wire/views/history.ts';
import type { LedgerSource } from '../../runtime/reads/past/ledger-source.ts';
import { unshortened } from '../../runtime/reads/past/source.ts';
import type { Queries } from '../../runtime/reads/queries.ts';
import { pastStateQueries } from '../../runtime/reads/past-state-queries.ts';
import { recordOf } from '../../wire/encoding/entry.ts';
import type { AgentView, ProposalView, StatusView, TaskView } from '../../wire/views/views.ts';
import { given } from '../../domain/base/fields.ts';
import type { StatechartView } from '../../wire/views/statecharts.ts';
import type { StatechartFilter } from '../fleet/statecharts.ts';
import { withLedger } from './with-ledger.ts';
import { callback, wholeNumber } from '../options/option-values.ts';
import { connectNames, checkConnect, type ConnectOptions } from '../fleet/options.ts';
import { uncovered } from './verify-entries.ts';

export interface ReplayOptions extends ConnectOptions {
  /** The last sequence to apply. Default: the end of the ledger. */
  readonly at?: number | undefined;
  /** Stops before the first entry later than this ledger time, in Unix milliseconds. */
  readonly untilMs?: number | undefined;
  /** Stops before the first entry that does not continue the hash chain, such as one of another ledger. Default false. */
  readonly stopAtDamage?: boolean | undefined;
  /** Called after each entry with the number read and the total. */
  readonly onProgress?: ((read: number, total: number) => void) | undefined;
}

export interface Replayed {
  /** Sequence of the last entry that was applied. */
  readonly sequence: number;
  readonly term: number;
  /** Ledger time of that entry, in Unix milliseconds. */
  readonly at: number;
  /** Descriptions of any inconsistencies found in the entries that were read. */
  readonly problems: readonly string[];
  /** The status at that entry. Health and load are unknown, because heartbeats are not stored. */
  readonly status: StatusView;
  /** Returns null for an id that did not exist yet or had been dropped, as do `proposal` and `agent`. */
  task(id: string): TaskView | null;
  proposal(id: string): ProposalView | null;
  agent(id: string): AgentView | null;
  /** What `fleet.statecharts` would have returned. */
  statecharts(filter?: StatechartFilter): StatechartView[];
  /** The tasks that had not ended, oldest first, except for `coldTasks`. */
  openTasks(): TaskView[];
  /** The number of idle tasks that were wholly in the value stream, which a replay does not read. Neither `task` nor `openTasks` has them. */
  readonly coldTasks: number;
}

/** `source` is null if the fleet has no ledger yet. */
export async function replayEntries(source: LedgerSource | null, options: ReplayOptions): Promise<Replayed> {
  if (source === null) throw noLedger(options);
  const { state, problems } = await unshortened(() => replay(source, options));
  return replayedOf(state, pastStateQueries(state, options.fleet ?? DEFAULT_FLEET), problems);
}

/** The state at the end of a ledger that has entries. Throws as `replayLedger` does. */
export async function newestState(source: LedgerSource): Promise<FleetState> {
  return (await unshortened(() => replay(source, {}))).state;
}

export interface EntriesOptions extends ConnectOptions {
  /** Default: the first retained entry. */
  readonly from?: number | undefined;
  /** Default: the current last entry. */
  readonly to?: number | undefined;
  readonly onEntry: (entry: Entry, sequence: number) => void;
}

/** Reads entries as they were written. Throws as `replayLedger` does. */
export async function readEntries(options: EntriesOptions): Promise<void> {
  checkConnect(options, { ...connectNames, from: wholeNumber, to: wholeNumber, onEntry: callback });
  return withLedger(options, async (source) => {
    if (source === null) throw noLedger(options);
    const { first, last } = await source.ends();
    const { from = first, to = last } = options;
    if (from < first) throw notFound(`entry ${from} was purged: the oldest retained entry is ${first}`);
    if (Math.max(from, to) > last) throw notYet(Math.max(from, to), last);
    const unknown: { error: Error | null } = { error: null };
    await source.read({ from, to }, (sequence, data) => {
      const { entry, newerFormat } = recordOf(sequence, data);
      if (entry === null) unknown.error = newerFormat ?? broken(`entry ${sequence} has an unknown version`);
      else options.onEntry(entry, sequence);
      return entry === null ? 'enough' : 'more';
    });
    if (unknown.error !== null) throw unknown.error;
  });
}

/** Searches the whole retained ledger. Throws as `replayLedger` does. */
export function readEventHistory(
  options: ConnectOptions,
  query: EventHistoryQuery,
): Promise<EventHistoryView> {
  return withChronicle(options, (chronicle) => chronicle.events(query, { isExhaustive: true }));
}

export function withChronicle<T>(
  options: ConnectOptions,
  use: (chronicle: Chronicle) => Promise<T>,
): Promise<T> {
  return withLedger(options, async (source) => {
    if (source === null) throw noLedger(options);
    // No historical state is queried, so save no checkpoints.
    return use(new Chronicle(source, new Milestones(Infinity)));
  });
}

async function replay(
  source: LedgerSource,
  options: ReplayOptions,
): Promise<{ readonly state: FleetState; readonly problems: readonly string[] }> {
  const { first, last } = await source.ends();
  const { at = last, untilMs = Infinity, onProgress } = options;
  if (at > last) throw notYet(at, last);
  const checker = new HistoryChecker(charts);
  const start = await newestBase(source, { first, last: at }, { untilMs });
  if (start === null && first > 1) throw purged(await oldestBase(source, first), { first, at, untilMs });
  if (start !== null) checker.begin(start);
  const from = checker.state.sequence + 1;
  const later: { at: number | null } = { at: null };
  let previous = start?.lastHash ?? '';
  await source.read({ from, to: at }, (sequence, data) => {
    const record = recordOf(sequence, data);
    if (options.stopAtDamage === true && record.entry?.previous !== previous) return 'enough';
    previous = record.hash;
    onProgress?.(record.sequence - from + 1, at - from + 1);
    if (record.entry !== null && record.entry.at > untilMs) {
      later.at = record.entry.at;
      return 'enough';
    }
    checker.add(record);
    return 'more';
  });
  if (checker.newerFormat !== null) throw checker.newerFormat;
  const { state } = checker;
  const { problems } = checker.report();
  if (later.at === null && state.sequence !== at && options.stopAtDamage !== true)
    throw broken(problems.at(-1) ?? `entry ${at} cannot be applied`);
  if (state.sequence === 0) throw notFound(beforeTheFirst(untilMs, later.at));
  return { state, problems };
}

interface Wanted {
  /** The first entry that the ledger keeps. */
  readonly first: number;
  readonly at: number;
  readonly untilMs: number;
}

/** The error for a point before the oldest usable snapshot. */
function purged(oldest: Restored | null, { first, at, untilMs }: Wanted): ConclaveError {
  if (oldest === null) return uncovered(first);
  const { state } = oldest;
  const what = state.sequence > at ? `entry ${at}` : `the state at ${iso(untilMs)}`;
  return notFound(
    `${what} was purged: the oldest available state is at entry ${state.sequence} (${iso(state.at)})`,
  );
}

function replayedOf(state: FleetState, queries: Queries, problems: readonly string[]): Replayed {
  const { sequence, term, at, coldTasks } = state;
  return {
    coldTasks,
    sequence,
    term,
    at,
    problems,
    status: queries.status(),
    task: (id) => queries.task(id),
    proposal: (id) => queries.proposal(id),
    agent: (id) => queries.agent(id),
    statecharts: (filter = {}) => queries.statecharts(given(filter)),
    openTasks: () =>
      [...state.tasks.values()]
        .filter((task) => !isEnded(task))
        .sort((a, b) => a.ordinal - b.ordinal)
        .flatMap(({ spec }) => queries.task(spec.id) ?? []),
  };
}

function iso(ms: number): string {
  return new Date(ms).toISOString();
}

function beforeTheFirst(untilMs: number, firstAt: number | null): string {
  if (firstAt === null) return 'the ledger is empty';
  return `the ledger was empty at ${iso(untilMs)}: its first entry is from ${iso(firstAt)}`;
}

function noLedger({ fleet = DEFAULT_FLEET }: ConnectOptions): ConclaveError {
  return notFound(`fleet ${fleet} has no ledger yet: nobody has led it`);
}

function notYet(sequence: number, last: number): ConclaveError {
  return notFound(`entry ${sequence} does not exist yet: the ledger ends at ${last}`);
}

function notFound(message: string): ConclaveError {
  return new ConclaveError('NOT_FOUND', message);
}

function broken(message: string): ConclaveError {
  return new ConclaveError('LEDGER_BROKEN', `${message}; \`conclave verify\` lists every problem`);
}
