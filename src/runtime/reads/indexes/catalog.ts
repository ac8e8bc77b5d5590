/**
 * Bitmap indexes over tasks and proposals, so that the cost of a filtered page does not depend on their number. Built once from a
 * state, then updated with `touch`. It references the records without copying them.
 *
 * A task's position is its `ordinal`. A proposal's position is its index in the order of opening.
 */
import { taskRecalledBy } from '../../../domain/archive/moved-tasks.ts';
import {
  detailFilters,
  isInStates,
  listOf,
  matcherOf,
  taskFilterNames,
  versionFilters,
  type TaskFilterName,
} from '../../../domain/tasks/filters.ts';
import { Bitmap, countOf, select, unionWith } from '../../../lib/bitmap.ts';
import { BlockMap } from '../../../lib/block-map.ts';
import { getOrMake } from '../../../lib/get-or-make.ts';
import { proposalOf } from '../../../domain/fleet/event-table.ts';
import { taskOf, type LedgerEvent } from '../../../domain/base/events.ts';
import type { ProposalId, TaskId } from '../../../domain/base/ids.ts';
import {
  isEnded,
  type FleetState,
  type Proposal,
  type Task,
  type TaskStatus,
} from '../../../domain/base/state.ts';
import { endStatuses, taskStatuses, zeroFor } from '../../../domain/base/statuses.ts';
import { pageOf, positionsIn, search, SEARCHED_MAX, type Found, type Slice } from '../paging/page.ts';
import { Facet } from './facet.ts';
import { FailureIndex } from '../failures/failure-index.ts';
import { TimeRanges } from './time-ranges.ts';
import { RunIndex, type Lane, type RunKey, type RunSort } from './run-index.ts';
import { sortedPage, type SortedSlice, type SortedSource } from '../paging/sorted-page.ts';
import { FieldIndex } from './field-index.ts';
import { groupOf } from '../../../domain/limits/scopes.ts';
import { isCompressible } from '../../../domain/base/bytes.ts';
import { IdMap } from '../../../domain/base/id-map.ts';
import { CompressedTask, type Traits } from '../../../domain/base/task-store.ts';
import { traitsOf } from '../../../domain/fleet/compressed-tasks.ts';
import { idOf, readable, type StoredTask } from '../../../domain/fleet/task-table.ts';
import { itself } from '../paging/cursor.ts';
import { ProposalList, type ProposalChoice } from './proposal-list.ts';
import { isSureMatch, mayMatch, scanFor } from './task-scan.ts';
import { StateIndex } from './state-index.ts';
import { TagIndex } from './tag-index.ts';
import { EXAMINED_AT_ONCE, RunDetails } from './run-details.ts';
import { selectsStep } from '../../../domain/workflows/step-names.ts';
import type { TaskInSteps } from '../../heartbeats/progress.ts';
import { removesTasks } from '../../../domain/archive/moved-tasks.ts';
import { coldGroupsOf } from '../../../domain/census/census.ts';
import type { ListedVersions } from '../../../domain/versions/task-versions.ts';
import { sumOf } from '../../../lib/sum.ts';
import type { ColdList } from '../cold/cold-list.ts';
import { matchesShape, mayMatchCold } from '../cold/column-filter.ts';
import type { CatalogFilter } from './catalog-filter.ts';

export type { CatalogFilter };

/** Filters with an index. Any other filter is applied by scanning. */
const indexed = ['type', 'agent', 'capability', 'cause', 'code'] as const satisfies readonly TaskFilterName[];
const scanned = taskFilterNames.filter(
  (name) =>
    !['name', 'tag', 'state', 'diverged', 'where', 'unindexed', ...indexed, ...detailFilters].some(
      (each) => each === name,
    ),
);

/** A task's key in a cursor. `ordinalIn` parses it. */
export function keyOfTask({ ordinal }: Pick<Task, 'ordinal'>): string {
  return String(ordinal);
}

/** Returns null for a malformed key. */
export function ordinalIn(key: string): number | null {
  return /^[0-9]{1,15}$/.test(key) ? Number(key) : null;
}

/** Retained tasks of one type, by status. */
export type TypeCounts = Record<TaskStatus, number>;

export interface ListParts {
  /** Returns a task whose payload has moved as it is to be searched. */
  readonly withPayload: (task: Task) => Task;
  /** Null if no cold task matches. */
  readonly cold: ColdList | null;
}

/** What the census can count. */
type CensusFilter = Pick<CatalogFilter, 'type' | 'status' | 'onVersion' | 'startVersion'>;

/** A task as the indexes have it. A compressed task is its own row. */
interface Row {
  readonly id: TaskId;
  readonly ordinal: number;
  readonly shape: Traits;
  /** Absent if it is compressible. */
  readonly task?: Task;
  /** Only of a task whose type's defaults may still change its capabilities, tags and group. */
  readonly awaitsDefaults?: true;
  readonly group?: string | undefined;
}

const noTasks = (): TypeCounts => zeroFor(taskStatuses);
const SHAPES_MAX = 10_000;
/** Failed tasks that are indexed in one turn of the event loop. */
export const FAILURES_AT_ONCE = 2_000;

export class Catalog {
  readonly state: FleetState;
  readonly runs = new RunIndex();
  readonly fields = new FieldIndex();
  /** From heartbeats, so no index has them. */
  readonly runningSteps: () => Iterable<TaskInSteps>;
  readonly #tasks = new Bitmap();
  /** Tasks that have not ended. */
  readonly #open = new Bitmap();
  readonly #byStatus = new Facet();
  readonly #byType = new Facet();
  readonly #byAgent = new Facet();
  readonly #byCapability = new Facet();
  readonly #tags = new TagIndex();
  readonly #states = new StateIndex();
  readonly #types = new Map<string, TypeCounts>();
  readonly #pendingByGroup = new Map<string, Set<Task>>();
  readonly #rows = new IdMap<TaskId, Row>();
  readonly #shapes = new Map<string, Traits>();
  readonly #byOrdinal = new BlockMap<TaskId>();
  readonly #times = new TimeRanges();
  /** The compressed tasks that `build` has yet to add, latest first. */
  readonly #unindexed: StoredTask[];
  #failures: FailureIndex | null = null;
  #details: RunDetails | null = null;
  #proposals: ProposalList;

  constructor(state: FleetState, runningSteps: () => Iterable<TaskInSteps> = () => []) {
    this.runningSteps = runningSteps;
    this.state = state;
    for (const task of state.tasks.uncompressed()) this.#add(task);
    this.#unindexed = state.tasks.heads((each) => each instanceof CompressedTask).reverse();
    this.#proposals = new ProposalList(state.proposals.values());
  }

  /** Adds up to this many compressed tasks, and returns whether all are indexed, which every query needs. */
  build(count = Infinity): boolean {
    for (const each of this.#unindexed.splice(Math.max(0, this.#unindexed.length - count)).reverse()) {
      const stored = this.#rows.has(idOf(each)) ? undefined : this.state.tasks.head(idOf(each));
      if (stored !== undefined) this.#add(stored);
    }
    return this.#unindexed.length === 0;
  }

  /** Indexes the steps and versions of some more tasks, and returns whether all are indexed. */
  buildDetails(): boolean {
    return (this.#details ??= new RunDetails(this.state)).build(EXAMINED_AT_ONCE);
  }

  /** Does at once what `buildDetails` has left. */
  get details(): RunDetails {
    this.#details ??= new RunDetails(this.state);
    this.#details.build(Infinity);
    return this.#details;
  }

  /** Call after the event has been applied. */
  touch(event: LedgerEvent): void {
    if (removesTasks(event)) for (const id of event.ids) this.touchTask(id);
    if (event.type === 'proposals.dropped') for (const id of event.ids) this.touchProposal(id);
    if (event.type === 'segments.written') for (const { id } of event.tasks) this.touchTask(id);
    const task = taskRecalledBy(event) ?? taskOf(event);
    if (task !== null) this.touchTask(task);
    const proposal = proposalOf(event);
    if (proposal !== null) this.touchProposal(proposal);
  }

  /** The task may be new, changed, or dropped from the state. */
  touchTask(id: TaskId): void {
    const task = this.state.tasks.get(id);
    const row = this.#rows.get(id);
    if (row === undefined) {
      if (task !== undefined) this.#add(task);
    } else if (task === undefined) this.#drop(row);
    else if (row.awaitsDefaults === true && task.defaultedIn !== undefined) {
      this.#drop(row);
      this.#add(task);
    } else this.#update(row, task);
    const ordinal = (task ?? row)?.ordinal;
    if (ordinal !== undefined) this.#details?.touch(ordinal, task);
  }

  /** The proposal may be new, decided, or dropped from the state. */
  touchProposal(id: ProposalId): void {
    const { proposals } = this.state;
    this.#proposals.touch(id, proposals.get(id));
    if (this.#proposals.isMostlyHoles) this.#proposals = new ProposalList(proposals.values());
  }

  /** A page of the matches in memory. */
  tasks(filter: CatalogFilter, slice: Slice): Found<Task> {
    const found = this.page(filter, slice, { withPayload: itself, cold: null });
    return { ...found, items: found.items.map(({ ordinal }) => this.taskAt(ordinal)) };
  }

  /** A page of the matches in memory and among the cold tasks. */
  page(filter: CatalogFilter, slice: Slice, { withPayload, cold }: ListParts): Found<Pick<Task, 'ordinal'>> {
    const sets = this.#setsFor(filter) ?? [new Bitmap()];
    const source = {
      sets: cold === null ? sets : [unionWith(sets, cold.matches.ordinals)],
      items: { get: (ordinal: number) => ({ ordinal }) },
      keyOf: keyOfTask,
    };
    const own = scanFor(filter, { names: scanned, storedAt: this.#stored, withPayload });
    if (own === null) return pageOf(source, slice);
    if (cold === null) return search(source, own.fits, slice, own.costOf);
    const { fits, costOf } = cold.testsWith(own);
    const found = search(source, fits, slice, costOf);
    if (found.total !== null || countOf(sets) > SEARCHED_MAX) return found;
    const inMemory = search({ ...source, sets }, own.fits, slice, own.costOf);
    return { ...found, total: cold.totalWith(inMemory.total) };
  }

  /** Like `page`, of the matching runs. */
  sorted(
    filter: CatalogFilter,
    sort: RunSort,
    slice: SortedSlice,
    { withPayload, cold }: ListParts,
  ): Found<RunKey> {
    const sets = this.#setsFor(filter) ?? [new Bitmap()];
    const scan = scanFor(filter, { names: scanned, storedAt: this.#stored, withPayload });
    const isCandidate = (ordinal: number): boolean => sets.every((set) => set.has(ordinal));
    const step = slice.order === 'oldest' ? 1 : -1;
    const candidates = countOf(sets);
    // To find and count a few candidates, a walk through the lanes would pass every other run.
    const areFew = candidates <= SEARCHED_MAX && candidates < this.#tasks.count / 2;
    const source: SortedSource = {
      from: (after) =>
        areFew
          ? this.runs.sortedAmong(positionsIn(sets), { sort, step, after })
          : this.runs.sorted({ sort, step, after, admits: (lane) => mayHold(lane, filter) }),
      candidates,
      fits: (ordinal) => isCandidate(ordinal) && scan?.fits(ordinal) !== false,
      costOf: (ordinal) => (scan !== null && isCandidate(ordinal) ? scan.costOf(ordinal) : 0),
    };
    return cold === null ? sortedPage(source, slice) : cold.sortedPageWith(source, slice);
  }

  storedAt(ordinal: number): StoredTask {
    return this.#stored(ordinal);
  }

  /** For reading only. */
  taskAt(ordinal: number): Task {
    return readable(this.#stored(ordinal));
  }

  /** Indexes the causes of some more failed tasks, and returns whether all are indexed. */
  buildFailures(count = FAILURES_AT_ONCE): boolean {
    const failed = this.#byStatus.get('failed') ?? new Bitmap();
    this.#failures ??= new FailureIndex(positionsIn([failed]));
    return this.#failures.build(count, (ordinal) => (failed.has(ordinal) ? this.taskAt(ordinal) : undefined));
  }

  /** Does at once what `buildFailures` has left. */
  get failures(): FailureIndex {
    this.buildFailures(Infinity);
    return this.#failures as FailureIndex;
  }

  /** Task counts by type and status, with the cold tasks, in the order in which the types were first seen. */
  get types(): ReadonlyMap<string, Readonly<TypeCounts>> {
    if (this.state.coldTasks === 0) return this.#types;
    const types = new Map(this.#types);
    for (const { type, tasks } of this.state.coldTypes.values()) {
      const counts = types.get(type) ?? noTasks();
      types.set(type, { ...counts, suspended: counts.suspended + tasks });
    }
    return types;
  }

  /** The pending tasks of each group that has any, in the order in which they became pending. */
  get pendingByGroup(): ReadonlyMap<string, ReadonlySet<Task>> {
    return this.#pendingByGroup;
  }

  /** The earliest submitted task of this type and status. */
  oldest(type: string, status: TaskStatus): Task | undefined {
    const sets = this.#setsFor({ type, status });
    const [ordinal] = sets === null ? [] : select(sets, { skip: 0, take: 1, order: 'ascending' });
    return ordinal === undefined ? undefined : this.taskAt(ordinal);
  }

  /** The number of matches in memory of a filter whose fields all have an index. */
  count(filter: CatalogFilter): number {
    const sets = this.#setsFor(filter);
    return sets === null ? 0 : countOf(sets);
  }

  countWithCold(filter: CensusFilter): number {
    return this.count(filter) + this.#countCold(filter);
  }

  /** The versions that any task has in this field. */
  versions(field: keyof ListedVersions): Set<number> {
    const cold = this.state.census
      .values()
      .flatMap(({ shape }) => (shape[field] === undefined ? [] : [shape[field]]));
    return new Set([...this.details.by[field].values(), ...cold]);
  }

  /** Like `countWithCold`, of the begun tasks for which this is the highest version that has run them. */
  countRunBy(version: number, filter: CensusFilter): number {
    const [sets, ran] = [this.#setsFor(filter), this.details.by.ranVersion.get(version)];
    return (
      (sets === null || ran === undefined ? 0 : countOf([...sets, ran])) + this.#countCold(filter, version)
    );
  }

  /** The matches that were submitted last, latest first. */
  latest(filter: CatalogFilter, take: number): readonly Task[] {
    return this.tasks(filter, { skip: 0, take, order: 'newest' }).items;
  }

  /** All matching tasks, oldest first. The state must not change during iteration. It leaves out a compressed one that `takesCompressed`. */
  *each(filter: CatalogFilter, takesCompressed?: (id: TaskId) => boolean): Iterable<Task> {
    const sets = this.#setsFor(filter) ?? [];
    const matches = matcherOf(filter, scanned);
    for (const ordinal of positionsIn(sets)) {
      const stored = this.#stored(ordinal);
      if (!mayMatch(stored, filter)) continue;
      if (isSureMatch(stored, filter) && takesCompressed?.(idOf(stored)) === true) continue;
      const task = readable(stored);
      if (matches?.(task) !== false) yield task;
    }
  }

  /** Like `each`, for the ordinals of the tasks. It decompresses only those that it must. */
  *ordinals(filter: CatalogFilter, after?: number): Iterable<number> {
    const matches = matcherOf(filter, scanned);
    for (const ordinal of positionsIn(this.#setsFor(filter) ?? [], after)) {
      if (matches !== null) {
        const stored = this.#stored(ordinal);
        if (!mayMatch(stored, filter) || !(isSureMatch(stored, filter) || matches(readable(stored))))
          continue;
      }
      yield ordinal;
    }
  }

  /** A new set with the ordinals of the matches in memory. It looks at no task unless a filter lacks an index. */
  matching(filter: CatalogFilter): Bitmap {
    const found = new Bitmap();
    if (matcherOf(filter, scanned) !== null) for (const ordinal of this.ordinals(filter)) found.set(ordinal);
    else found.setCommon(this.#setsFor(filter) ?? [found]);
    return found;
  }

  proposals(filter: ProposalChoice, slice: Slice): Found<Proposal> {
    return this.#proposals.page(filter, slice);
  }

  /** A proposal's position, or the position that it would have. */
  placeOf(id: string): number {
    return this.#proposals.placeOf(id);
  }

  #countCold(filter: CensusFilter, ranVersion?: number): number {
    if (!mayMatchCold(filter)) return 0;
    return sumOf(coldGroupsOf(this.state, filter.type), ({ shape, count }) =>
      matchesShape(shape, filter) && (ranVersion ?? shape.ranVersion) === shape.ranVersion ? count : 0,
    );
  }

  #add(stored: StoredTask): void {
    const row = stored instanceof CompressedTask ? stored : this.#rowOf(stored);
    const { id, ordinal, shape } = row;
    const { type, status, agent } = shape;
    getOrMake(this.#types, type, noTasks)[status] += 1;
    this.#rows.set(id, row);
    this.#byOrdinal.set(ordinal, id);
    this.#tasks.set(ordinal);
    this.#tags.update(stored);
    if (shape.states.length > 0) this.#states.move(ordinal, [], shape.states);
    this.fields.update(stored);
    this.#times.add(ordinal, stored.submittedAt);
    if (stored.endedAt === null) this.#open.set(ordinal);
    else this.#times.add(ordinal, stored.endedAt);
    this.#byStatus.add(status, ordinal);
    this.#byType.add(type, ordinal);
    if (agent !== null) this.#byAgent.add(agent, ordinal);
    for (const capability of shape.capabilities) this.#byCapability.add(capability, ordinal);
    this.runs.touch(ordinal, stored);
    if (stored instanceof CompressedTask) return;
    if (status === 'failed') this.#failures?.update(stored);
    this.#setPending(stored, status === 'pending');
  }

  #update({ shape: before }: Row, task: Task): void {
    const row = this.#rowOf(task);
    const { id, ordinal, shape } = row;
    const { type, status, agent } = shape;
    this.#rows.set(id, row);
    if (before.states.length + shape.states.length > 0)
      this.#states.move(ordinal, before.states, shape.states);
    if (task.addedTags !== undefined) this.#tags.update(task);
    if (this.fields.isInUse || task.durable?.index !== undefined) this.fields.update(task);
    if (task.endedAt !== null) this.#times.add(ordinal, task.endedAt);
    if (before.status === 'failed' || status === 'failed') this.#failures?.update(task);
    this.runs.touch(ordinal, task);
    if (before.status !== status) {
      this.#byStatus.remove(before.status, ordinal);
      this.#byStatus.add(status, ordinal);
      if (isEnded(task)) this.#open.clear(ordinal);
      else this.#open.set(ordinal);
      const counts = getOrMake(this.#types, type, noTasks);
      counts[before.status] -= 1;
      counts[status] += 1;
      this.#setPending(task, status === 'pending');
    }
    if (before.agent === agent) return;
    if (before.agent !== null) this.#byAgent.remove(before.agent, ordinal);
    if (agent !== null) this.#byAgent.add(agent, ordinal);
  }

  #drop({ id, ordinal, shape, task, group }: Row): void {
    const { type, status, agent } = shape;
    getOrMake(this.#types, type, noTasks)[status] -= 1;
    this.#rows.delete(id);
    this.#byOrdinal.delete(ordinal);
    this.#tasks.clear(ordinal);
    this.#tags.drop(ordinal);
    if (shape.states.length > 0) this.#states.move(ordinal, shape.states, []);
    this.fields.drop(ordinal, type);
    this.#open.clear(ordinal);
    this.#times.drop(ordinal, this.#tasks);
    this.#byStatus.remove(status, ordinal);
    this.#byType.remove(type, ordinal);
    if (this.#byType.get(type) === undefined) this.#types.delete(type);
    if (agent !== null) this.#byAgent.remove(agent, ordinal);
    for (const capability of shape.capabilities) this.#byCapability.remove(capability, ordinal);
    this.runs.touch(ordinal, undefined);
    if (task === undefined) return;
    if (status === 'failed') this.#failures?.remove(task);
    this.#setPending(task, false, group);
  }

  /** The row of a compressible task shares its shape, and does not keep the task's object alive. */
  #rowOf(task: Task): Row {
    const [{ id }, { ordinal }, shape] = [task.spec, task, traitsOf(task)];
    if (!isCompressible(task))
      return task.ownOptions === undefined
        ? { id, ordinal, shape, task }
        : { id, ordinal, shape, task, awaitsDefaults: true, group: groupOf(task.spec) };
    if (this.#shapes.size >= SHAPES_MAX) this.#shapes.clear();
    return { id, ordinal, shape: getOrMake(this.#shapes, JSON.stringify(shape), () => shape) };
  }

  readonly #stored = (ordinal: number): StoredTask =>
    this.state.tasks.head(this.#byOrdinal.get(ordinal) as TaskId) as StoredTask;

  #setPending(task: Task, isPending: boolean, group = groupOf(task.spec)): void {
    if (group === undefined) return;
    if (isPending) {
      getOrMake(this.#pendingByGroup, group, () => new Set()).add(task);
      return;
    }
    const tasks = this.#pendingByGroup.get(group);
    if (tasks?.delete(task) === true && tasks.size === 0) this.#pendingByGroup.delete(group);
  }

  /** Returns null if nothing can match. */
  #setsFor(filter: CatalogFilter): Bitmap[] | null {
    const { status } = filter;
    const sets: (Bitmap | undefined)[] = [];
    if (status !== undefined) sets.push(status === 'open' ? this.#open : this.#byStatus.get(status));
    for (const name of indexed) if (filter[name] !== undefined) sets.push(this.#having(name, filter[name]));
    if (filter.name !== undefined) sets.push(this.runs.named(filter.name));
    if (filter.tag !== undefined) sets.push(this.#tags.tagged(listOf(filter.tag)));
    for (const path of listOf(filter.state)) sets.push(this.#states.inside(path));
    if ((filter.where ?? filter.unindexed) !== undefined) sets.push(this.#byFields(filter));
    if (filter.diverged === true) sets.push(this.#diverged());
    if (filter.unread === true) sets.push(this.details.withUnread);
    if (filter.unfinished === true) sets.push(this.details.unfinished.all);
    if (filter.step !== undefined) sets.push(this.#atStep(filter.step, filter));
    for (const name of versionFilters)
      if (filter[name] !== undefined) sets.push(this.details.by[name].get(filter[name]));
    if (sets.length === 0) sets.push(this.#tasks);
    if (filter.since !== undefined || filter.until !== undefined) sets.push(this.#times.candidates(filter));
    return sets.every((set) => set !== undefined) ? sets : null;
  }

  #byFields({ type = '', where, unindexed }: CatalogFilter): Bitmap | undefined {
    const ofType = this.#byType.get(type);
    if (ofType === undefined) return undefined;
    if (where !== undefined) return this.fields.query(type, ofType, where).matching;
    return unindexed && this.fields.query(type, ofType, { conditions: [], ...unindexed }).unindexed;
  }

  #diverged(): Bitmap {
    const found = new Bitmap();
    for (const id of this.state.diverged.keys()) found.set((this.state.tasks.head(id) as StoredTask).ordinal);
    return found;
  }

  #atStep(step: string, { type, status = 'open' }: CatalogFilter): Bitmap {
    // The type and the status only save work here, since their own sets are applied too.
    const found = this.details.steps.at(
      step,
      (group) => (type ?? group.type) === group.type && (status === 'open' || status === group.status),
    );
    for (const { task, names } of this.runningSteps())
      if (names.some((name) => selectsStep(step, name))) found.set(task.ordinal);
    return found;
  }

  #having(name: (typeof indexed)[number], value: string): Bitmap | undefined {
    if (name !== 'cause' && name !== 'code')
      return { type: this.#byType, agent: this.#byAgent, capability: this.#byCapability }[name].get(value);
    const failed = (name === 'cause' ? this.failures.byCause : this.failures.byCode).get(value);
    const found = new Bitmap();
    for (const ordinal of this.details.failing.having(name, value)) found.set(ordinal);
    if (found.count === 0) return failed;
    if (failed !== undefined) for (const ordinal of positionsIn([failed])) found.set(ordinal);
    return found;
  }
}

function mayHold(lane: Lane, { type = lane.type, status, state }: CatalogFilter): boolean {
  const group = endStatuses.find((each) => each === status) ?? 'open';
  if (type !== lane.type || (status !== undefined && group !== lane.group)) return false;
  return lane.group === 'cancelled' || isInStates(lane.states, state);
}
