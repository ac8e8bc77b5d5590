/**
 * Bitmap indexes over tasks and proposals, so that the cost of a filtered page does not depend on their number. Built once from a
 * state, then updated with `touch`. It references the records without copying them.
 *
 * A task's position is its `ordinal`. A proposal's position is its index in the order of opening.
 */
import { partitionPoint } from '../../lib/partition-point.ts';
import {
  listMatcherOf,
  matcherOf,
  searchCostOf,
  taskFilterNames,
  type ResolvedChoice,
  type TaskFilterName,
} from '../../domain/tasks/filters.ts';
import { Bitmap, countOf, select } from '../../lib/bitmap.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import { proposalOf } from '../../domain/fleet/event-table.ts';
import { taskOf, type LedgerEvent } from '../../domain/base/events.ts';
import type { ProposalId, TaskId } from '../../domain/base/ids.ts';
import {
  currentAttempt,
  isEnded,
  type FleetState,
  type Proposal,
  type ProposalStatus,
  type Task,
  type TaskStatus,
} from '../../domain/base/state.ts';
import { endStatuses, taskStatuses, zeroFor } from '../../domain/base/statuses.ts';
import type { TasksQuery } from '../../wire/messages/tasks.ts';
import { pageOf, positionsIn, search, type Found, type Slice } from './page.ts';
import { Facet } from './facet.ts';
import { FailureIndex } from './failures/failure-index.ts';
import { TimeRanges } from './time-ranges.ts';
import { RunIndex, type Lane, type RunKey, type RunSort } from './run-index.ts';
import { sortedPage, type SortedSlice } from './sorted-page.ts';
import { isInState } from '../../domain/workflows/runs.ts';
import { groupOf } from '../../domain/limits/scopes.ts';

export type CatalogFilter = ResolvedChoice & Readonly<Pick<TasksQuery, 'status'>>;

/** Filters with an index. Any other filter is applied by scanning. */
const indexed = ['type', 'agent', 'capability', 'cause', 'code'] as const satisfies readonly TaskFilterName[];
const scanned = taskFilterNames.filter((name) => name !== 'name' && !indexed.some((each) => each === name));

/** A task's key in a cursor. `ordinalIn` parses it. */
export function keyOfTask({ ordinal }: Pick<Task, 'ordinal'>): string {
  return String(ordinal);
}

/** Returns null for a malformed key. */
export function ordinalIn(key: string): number | null {
  return /^[0-9]{1,15}$/.test(key) ? Number(key) : null;
}

/** A proposal's key in a cursor. `Catalog.placeOf` resolves it. */
export function keyOfProposal({ spec }: Pick<Proposal, 'spec'>): string {
  return spec.id;
}

/** Retained tasks of one type, by status. */
export type TypeCounts = Record<TaskStatus, number>;

interface Row {
  readonly task: Task;
  readonly counts: TypeCounts;
  status: TaskStatus;
  agent: string | null;
}

export class Catalog {
  readonly state: FleetState;
  readonly runs = new RunIndex();
  readonly #tasks = new Bitmap();
  /** Tasks that have not ended. */
  readonly #open = new Bitmap();
  readonly #byStatus = new Facet();
  readonly #byType = new Facet();
  readonly #byAgent = new Facet();
  readonly #byCapability = new Facet();
  readonly #types = new Map<string, TypeCounts>();
  readonly #pendingByGroup = new Map<string, Set<Task>>();
  readonly #rows = new Map<TaskId, Row>();
  readonly #byOrdinal = new Map<number, Task>();
  readonly #times = new TimeRanges();
  #failures: FailureIndex | null = null;
  #proposals: ProposalList;

  constructor(state: FleetState) {
    this.state = state;
    for (const task of state.tasks.values()) this.#add(task);
    this.#proposals = new ProposalList(state.proposals.values());
  }

  /** Call after the event has been applied. */
  touch(event: LedgerEvent): void {
    if (event.type === 'tasks.dropped') for (const id of event.ids) this.touchTask(id);
    if (event.type === 'proposals.dropped') for (const id of event.ids) this.touchProposal(id);
    const task = taskOf(event);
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
    else this.#update(row);
  }

  /** The proposal may be new, decided, or dropped from the state. */
  touchProposal(id: ProposalId): void {
    const { proposals } = this.state;
    this.#proposals.touch(id, proposals.get(id));
    if (this.#proposals.isMostlyHoles) this.#proposals = new ProposalList(proposals.values());
  }

  tasks(filter: CatalogFilter, slice: Slice): Found<Task> {
    const sets = this.#setsFor(filter);
    if (sets === null) return { items: [], total: 0, next: null };
    const source = { sets, items: this.#byOrdinal, keyOf: keyOfTask };
    const matches = listMatcherOf(filter, scanned);
    if (matches === null) return pageOf(source, slice);
    const costOf = searchCostOf(filter);
    return search(
      source,
      (each) => matches(this.taskAt(each)),
      slice,
      (each) => costOf?.(this.taskAt(each)) ?? 0,
    );
  }

  /** The matching runs. `taskAt` gives their tasks. */
  sorted(filter: CatalogFilter, sort: RunSort, slice: SortedSlice): Found<RunKey> {
    const sets = this.#setsFor(filter);
    if (sets === null) return { items: [], total: 0, next: null };
    const [matches, costOf] = [listMatcherOf(filter, scanned), searchCostOf(filter)];
    const isCandidate = (ordinal: number): boolean => sets.every((set) => set.has(ordinal));
    const step = slice.order === 'oldest' ? 1 : -1;
    return sortedPage(
      {
        from: (after) => this.runs.sorted({ sort, step, after, admits: (lane) => mayHold(lane, filter) }),
        candidates: countOf(sets),
        fits: (ordinal) => isCandidate(ordinal) && matches?.(this.taskAt(ordinal)) !== false,
        costOf: (ordinal) => (costOf !== null && isCandidate(ordinal) ? costOf(this.taskAt(ordinal)) : 0),
      },
      slice,
    );
  }

  taskAt(ordinal: number): Task {
    return this.#byOrdinal.get(ordinal) as Task;
  }

  /** Built on first use, from the failed tasks only. */
  get failures(): FailureIndex {
    this.#failures ??= new FailureIndex(this.each({ status: 'failed' }));
    return this.#failures;
  }

  /** Task counts by type and status, in the order in which the types were first seen. */
  get types(): ReadonlyMap<string, Readonly<TypeCounts>> {
    return this.#types;
  }

  /** The pending tasks of each group that has any, in the order in which they became pending. */
  get pendingByGroup(): ReadonlyMap<string, ReadonlySet<Task>> {
    return this.#pendingByGroup;
  }

  /** The earliest submitted task of this type and status. */
  oldest(type: string, status: TaskStatus): Task | undefined {
    const sets = this.#setsFor({ type, status });
    const [ordinal] = sets === null ? [] : select(sets, { skip: 0, take: 1, order: 'ascending' });
    return ordinal === undefined ? undefined : this.#byOrdinal.get(ordinal);
  }

  /** All matching tasks, oldest first. The state must not change during iteration. */
  *each(filter: CatalogFilter): Iterable<Task> {
    const sets = this.#setsFor(filter) ?? [];
    const matches = matcherOf(filter, scanned);
    for (const ordinal of positionsIn(sets)) {
      const task = this.#byOrdinal.get(ordinal) as Task;
      if (matches?.(task) !== false) yield task;
    }
  }

  proposals(filter: { readonly status?: ProposalStatus }, slice: Slice): Found<Proposal> {
    return this.#proposals.page(filter, slice);
  }

  /** A proposal's position, or the position that it would have. */
  placeOf(id: string): number {
    return this.#proposals.placeOf(id);
  }

  #add(task: Task): void {
    const { ordinal, spec, status } = task;
    const agent = currentAttempt(task)?.agent ?? null;
    const counts = getOrMake(this.#types, spec.type, () => zeroFor(taskStatuses));
    counts[status] += 1;
    this.#rows.set(spec.id, { task, counts, status, agent });
    this.#byOrdinal.set(ordinal, task);
    this.runs.touch(ordinal, task);
    this.#tasks.set(ordinal);
    if (!isEnded(task)) this.#open.set(ordinal);
    this.#times.add(ordinal, task.submittedAt);
    this.#noteEnd(task, status);
    this.#byStatus.add(status, ordinal);
    this.#byType.add(spec.type, ordinal);
    this.#setPending(task, status === 'pending');
    if (agent !== null) this.#byAgent.add(agent, ordinal);
    for (const capability of spec.requiredCapabilities) this.#byCapability.add(capability, ordinal);
  }

  #update(row: Row): void {
    const { task, counts, status, agent } = row;
    const { ordinal } = task;
    this.runs.touch(ordinal, task);
    this.#noteEnd(task, status);
    if (status !== task.status) {
      this.#byStatus.remove(status, ordinal);
      this.#byStatus.add(task.status, ordinal);
      if (isEnded(task)) this.#open.clear(ordinal);
      else this.#open.set(ordinal);
      counts[status] -= 1;
      counts[task.status] += 1;
      row.status = task.status;
      this.#setPending(task, task.status === 'pending');
    }
    const holder = currentAttempt(task)?.agent ?? null;
    if (holder === agent) return;
    if (agent !== null) this.#byAgent.remove(agent, ordinal);
    if (holder !== null) this.#byAgent.add(holder, ordinal);
    row.agent = holder;
  }

  /** `before`: the status that the indexes have. */
  #noteEnd(task: Task, before: TaskStatus): void {
    if (task.endedAt !== null) this.#times.add(task.ordinal, task.endedAt);
    if (before === 'failed' || task.status === 'failed') this.#failures?.update(task);
  }

  #drop({ task, counts, status, agent }: Row): void {
    const { ordinal, spec } = task;
    counts[status] -= 1;
    this.#rows.delete(spec.id);
    this.#byOrdinal.delete(ordinal);
    this.runs.touch(ordinal, undefined);
    this.#tasks.clear(ordinal);
    this.#open.clear(ordinal);
    this.#times.drop(ordinal, this.#tasks);
    if (status === 'failed') this.#failures?.remove(task);
    this.#byStatus.remove(status, ordinal);
    this.#byType.remove(spec.type, ordinal);
    this.#setPending(task, false);
    if (this.#byType.get(spec.type) === undefined) this.#types.delete(spec.type);
    if (agent !== null) this.#byAgent.remove(agent, ordinal);
    for (const capability of spec.requiredCapabilities) this.#byCapability.remove(capability, ordinal);
  }

  #setPending(task: Task, isPending: boolean): void {
    const group = groupOf(task.spec);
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
    for (const name of indexed)
      if (filter[name] !== undefined) sets.push(this.#facet(name).get(filter[name]));
    if (filter.name !== undefined) sets.push(this.runs.named(filter.name));
    if (sets.length === 0) sets.push(this.#tasks);
    if (filter.since !== undefined || filter.until !== undefined) sets.push(this.#times.candidates(filter));
    return sets.every((set) => set !== undefined) ? sets : null;
  }

  #facet(name: (typeof indexed)[number]): Facet {
    if (name === 'cause') return this.failures.byCause;
    if (name === 'code') return this.failures.byCode;
    return { type: this.#byType, agent: this.#byAgent, capability: this.#byCapability }[name];
  }
}

function mayHold(lane: Lane, { type = lane.type, status, state }: CatalogFilter): boolean {
  const group = endStatuses.find((each) => each === status) ?? 'open';
  if (type !== lane.type || (status !== undefined && group !== lane.group)) return false;
  return state === undefined || lane.group === 'cancelled' || isInState(lane.states, state);
}

/** Proposals in order of opening, which is also the order of their ids. */
class ProposalList {
  readonly #places = new Map<ProposalId, { readonly place: number; status: ProposalStatus }>();
  /** By position, including dropped proposals. */
  readonly #ids: ProposalId[] = [];
  readonly #byPlace = new Map<number, Proposal>();
  readonly #all = new Bitmap();
  readonly #byStatus = new Facet();

  constructor(proposals: Iterable<Proposal>) {
    for (const proposal of proposals) this.touch(proposal.spec.id, proposal);
  }

  get isMostlyHoles(): boolean {
    return this.#ids.length > HOLES_MIN && this.#ids.length > 2 * this.#places.size;
  }

  touch(id: ProposalId, proposal: Proposal | undefined): void {
    const row = this.#places.get(id);
    if (row === undefined) {
      if (proposal !== undefined) this.#add(id, proposal);
      return;
    }
    if (proposal?.status === row.status) return;
    this.#byStatus.remove(row.status, row.place);
    if (proposal !== undefined) {
      row.status = proposal.status;
      this.#byStatus.add(row.status, row.place);
      return;
    }
    this.#places.delete(id);
    this.#byPlace.delete(row.place);
    this.#all.clear(row.place);
  }

  page({ status }: { readonly status?: ProposalStatus }, slice: Slice): Found<Proposal> {
    const set = status === undefined ? this.#all : this.#byStatus.get(status);
    return set === undefined
      ? { items: [], total: 0, next: null }
      : pageOf({ sets: [set], items: this.#byPlace, keyOf: keyOfProposal }, slice);
  }

  /** An id's position. An unknown id gets a fractional position between its neighbours. */
  placeOf(id: string): number {
    const low = partitionPoint(0, this.#ids.length, (i) => (this.#ids[i] as string) <= id);
    return this.#ids[low - 1] === id ? low - 1 : low - 0.5;
  }

  #add(id: ProposalId, proposal: Proposal): void {
    const place = this.#ids.push(id) - 1;
    this.#places.set(id, { place, status: proposal.status });
    this.#byPlace.set(place, proposal);
    this.#all.set(place);
    this.#byStatus.add(proposal.status, place);
  }
}

/** The list is not rebuilt until it has this many positions. */
const HOLES_MIN = 1_024;
