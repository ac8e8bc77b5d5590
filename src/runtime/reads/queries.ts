/**
 * All queries over a fleet's state. The leader, a standby while there is no leader, and a read replica answer with the same
 * objects. Indexes and statistics are built on first use and then updated by `touch`, so a process that is never queried pays
 * nothing.
 */
import type { BulkChange } from '../../domain/tasks/decide-bulk.ts';
import { type Entry, type LedgerEvent } from '../../domain/base/events.ts';
import { fleetHealth } from './findings/health.ts';
import type { HealthFacts } from './findings/finding.ts';
import type { HealthCause } from './findings/table.ts';
import type { AgentId, ProposalId } from '../../domain/base/ids.ts';
import { noTask } from '../../domain/tasks/missing-task.ts';
import type { FleetState, Member } from '../../domain/base/state.ts';
import type { FailingAgent } from '../../domain/placement/choice/failing/failing-agent.ts';
import type { WorkProblem } from '../../domain/base/work-problems.ts';
import type { ExplanationView } from '../../wire/views/explanation.ts';
import type { TermView } from '../../wire/views/history.ts';
import type { AgentsQuery } from '../../wire/messages/members.ts';
import type { TasksQuery } from '../../wire/messages/tasks.ts';
import type { OverviewView } from '../../wire/views/overview.ts';
import { memberStates } from '../../domain/base/statuses.ts';
import type { AgentView, ProposalView, StatusView, TaskView } from '../../wire/views/views.ts';
import type { AgentsPage, TasksPage } from '../../wire/views/list-pages.ts';
import { agentsPage } from './views/agent-list.ts';
import { Catalog, type CatalogFilter } from './indexes/catalog.ts';
import { drainForecast } from './views/drain-forecast.ts';
import type { DrainForecast } from '../../wire/views/drain-forecast.ts';
import { itself, type Cut } from './paging/cursor.ts';
import { explanationOf } from './views/explanation-view.ts';
import { formatView } from './views/format-view.ts';
import { membershipOf } from './statistics/membership.ts';
import type { FailuresQuery, FailuresView } from '../../wire/views/failures.ts';
import type { TypesQuery, TypesView } from '../../wire/views/task-types.ts';
import { failuresView } from './failures/failure-groups.ts';
import { settingsKnownTo, type QueriesSource } from './queries-source.ts';
import { TypeStatistics } from './statistics/type-statistics.ts';
import { Flows } from './overview/flows.ts';
import { isSmall, overviewOf } from './overview/overview.ts';
import { selectedTasks, type SelectedTasks, type Selection } from './indexes/selection.ts';
import { sourceViews } from './views/source-views.ts';
import { statechartViews } from './views/statechart-views.ts';
import { countedLanesOf, runTypesOf, type CountedLane } from './indexes/lane-counts.ts';
import { Statistics } from './statistics/statistics.ts';
import { agentView, proposalView, statusView, termViews, type Seen } from './views/views.ts';
import { announcementsIn } from '../heartbeats/announcements.ts';
import type { LimitsView } from '../../wire/messages/limits.ts';
import { LimitViews } from './views/limit-views.ts';
import type { SchedulesPage, SchedulesQuery } from '../../wire/messages/schedules.ts';
import { readyTasks, type ReadyTasks } from './statistics/ready-tasks.ts';
import { schedulesPage } from './views/schedule-views.ts';
import type { WorkflowQuery, WorkflowView } from '../../wire/messages/send.ts';
import { addressedTask, withAdvice, workflowView } from './views/workflow-views.ts';
import { given } from '../../domain/base/fields.ts';
import type { InstanceHistoryQuery, InstanceHistory } from '../../wire/messages/instance-history.ts';
import type { StoredOutputPage, StoredOutputQuery } from '../../wire/messages/output.ts';
import { historyPage } from './instances/instance-history.ts';
import { storedOutputPage } from './views/stored-output.ts';
import { ColdReader } from '../values/cold-reader.ts';
import { withMoved, type StoredInstanceRecord } from './instances/instance-records.ts';
import {
  proposalsPage,
  withFleetFacts,
  type ProposalsAnswer,
  type ProposalsRequest,
} from './views/proposal-pages.ts';
import { archivePage, shownTask, tasksPage, type ArchivePageOptions } from './views/task-pages.ts';
import type { TypeSummary, TypeSummaryQuery } from '../../wire/views/type-summary.ts';
import { tasksInSteps } from '../heartbeats/progress.ts';
import { blockedSummary } from './statistics/blocked-actors.ts';
import { methodSummaries } from './statistics/method-summaries.ts';
import { stepSummaries } from './statistics/step-summaries.ts';
import { versionSummaries } from './statistics/version-summaries.ts';
import { StorageSurvey } from './storage/storage-survey.ts';
import type { FoundRuns } from './archive/archive-page.ts';
import { withDefinitions } from './views/type-definitions.ts';
import type { SettingsView } from '../../wire/messages/settings.ts';
import { settingsView } from './views/settings-view.ts';
import { withEmptySeats } from './views/panel-view.ts';
import type { Resolved, TaskChoice } from '../../domain/tasks/filters.ts';
import { resolveFilter } from './indexes/resolve-filter.ts';
import { outdatedOf, type Outdated } from './indexes/outdated.ts';
import { recipientsOf, type Recipients } from './indexes/recipients.ts';
import type { ListSource } from './indexes/task-counts.ts';
import type { FindCold } from './cold/cold-matches.ts';
import { ColdScans } from './cold/cold-scans.ts';
import { countColdCandidates } from './cold/column-filter.ts';
import { errorOf, problem } from '../../domain/base/errors.ts';

const onlyLeaderLists = problem('LIMIT_REACHED', 'only the leader can list cold tasks; retry later');

/** Compressed tasks that `prepareSome` indexes. */
export const INDEXED_AT_ONCE = 10_000;

export class Queries {
  /** Run a query about tasks through `cold.complete`. */
  readonly cold: ColdReader;
  readonly storage: StorageSurvey;
  readonly #source: QueriesSource;
  #catalog: Catalog | null = null;
  #statistics: Statistics | null = null;
  #flows: Flows | null = null;
  #scans: ColdScans | null = null;
  #types: TypeStatistics | null = null;
  /** The state from which the catalog, statistics and flows were built. */
  #state: FleetState | null = null;

  constructor(source: QueriesSource) {
    this.#source = source;
    this.cold = new ColdReader(source.state, source.segments, source.archive);
    this.storage = new StorageSurvey(source);
  }

  /** Call after an entry is applied. */
  observe(entry: Entry): void {
    for (const event of entry.events) this.touch(event);
  }

  /** Call after an event is applied. Does nothing until a query has built an index. */
  touch(event: LedgerEvent): void {
    if (this.#state === null) return;
    this.#statistics?.touch(event);
    this.#types?.touch(event);
    if (event.type === 'task.assigned') this.#flows?.assigned(event);
    this.#catalog?.touch(event);
    this.#scans?.touch(event);
  }

  close(): void {
    this.#scans?.close();
  }

  /** Whether only the leader can answer this list or count, because cold tasks may match. */
  needsColumns(query: TasksQuery): boolean {
    return countColdCandidates(this.#stateNow(), query) > 0;
  }

  readonly findCold: FindCold = (search) => {
    const [state, { columns, isPast, pastColumns }] = [this.#stateNow(), this.#source];
    if (countColdCandidates(state, search.filter) === 0) return null;
    if (pastColumns !== undefined)
      return pastColumns.matchesOf(search) ?? this.cold.interrupt(pastColumns.load());
    if (isPast === true) return null;
    if (columns === undefined) throw errorOf(onlyLeaderLists);
    const scans = (this.#scans ??= new ColdScans(state, columns));
    const found = scans.peek(search);
    if (found === 'unfinished') return this.cold.interrupt(scans.finish(search));
    if ('code' in found) throw errorOf(found);
    return found;
  };

  /** Builds the indexes now instead of on the first query. Takes about 0.5 µs per task. */
  prepare(): void {
    this.#catalogNow();
    this.#statisticsNow();
  }

  /** Indexes some more compressed tasks, so that the first list need not index them all. Returns whether it is done. */
  prepareSome(): boolean {
    return this.#catalogSoFar().build(INDEXED_AT_ONCE);
  }

  /** Like `prepareSome`, and then goes on with the index of steps and versions. */
  prepareSomeDetails(): boolean {
    return this.prepareSome() && this.#catalogSoFar().buildDetails();
  }

  /** Like `prepareSome`, and then goes on with the index of failures. */
  prepareSomeFailures(): boolean {
    return this.prepareSome() && this.#catalogSoFar().buildFailures();
  }

  /** Starts counting by type now, so that the counts include tasks that are dropped before the first query. */
  countTypes(): TypeStatistics {
    const state = this.#stateNow();
    return (this.#types ??= new TypeStatistics(state, settingsKnownTo(this.#source)));
  }

  task(id: string, preview?: number, { latest = false } = {}): TaskView | null {
    const task = latest ? this.cold.kept.latest(id) : this.cold.kept.orLatest(id);
    return task === undefined
      ? null
      : withAdvice(shownTask(task, this.#source, this.cold, preview), task, this.#stateNow());
  }

  /** The id of the task that has this name or, if it is free, had it last. */
  namedTask(type: string, name: string): string | null {
    return this.cold.kept.named(type, name)?.spec.id ?? null;
  }

  /** The message for an id that names no task. It says whether the task was dropped. */
  missingTask(id: string): string {
    return noTask(id, this.#stateNow());
  }

  /** Why a task has its current status. */
  explain(id: string): ExplanationView | null {
    const state = this.#stateNow();
    const task = this.cold.kept.orLatest(id);
    if (task === undefined) return null;
    // The text of an ended task counts its attempts.
    return explanationOf(state, task.endedAt === null ? task : this.cold.shown(task).task, this.#source, {
      stateOf: (member) => this.#see(member).state,
      catalog: () => this.#catalogNow(),
      kept: this.cold.kept,
    });
  }

  /** Throws `INVALID` or `NOT_FOUND`. */
  workflow(query: WorkflowQuery, cut: Cut = itself): WorkflowView {
    return workflowView(this.#stateNow(), query, cut, this.cold);
  }

  /** A snapshot from `InstanceLogs`, with what has moved to the value stream. */
  instance(snapshot: StoredInstanceRecord): StoredInstanceRecord {
    return withMoved(snapshot, this.cold);
  }

  /** Throws `INVALID` or `NOT_FOUND`. */
  history(query: InstanceHistoryQuery, cut: Cut = itself): InstanceHistory {
    return historyPage(addressedTask(this.#stateNow(), this.cold.kept, query), query, this.cold, cut);
  }

  /** Null if the task is not kept. */
  storedOutput(query: StoredOutputQuery, lengthMax?: number): StoredOutputPage | null {
    const task = this.cold.kept.exact(query.id);
    return task === undefined ? null : storedOutputPage(task, query, this.cold, lengthMax);
  }

  proposal(id: string, { mayReadFleet = false } = {}): ProposalView | null {
    const proposal = this.#stateNow().proposals.get(id as ProposalId);
    if (proposal === undefined) return null;
    const view = withEmptySeats(this.#stateNow(), proposal, proposalView(proposal));
    return mayReadFleet ? withFleetFacts(this.#stateNow())(view) : view;
  }

  agent(id: string): AgentView | null {
    const member = this.#stateNow().members.get(id as AgentId);
    if (member === undefined) return null;
    const leader = this.#source.hasLeader() ? (this.#stateNow().leader?.id ?? null) : null;
    return agentView(this.#see(member), { leader, now: this.#source.now() });
  }

  /** Throws `INVALID` for a `cursor` that is not from this list, or for `skip` combined with a cursor. */
  tasks(query: TasksQuery = {}, cut: Cut = itself): TasksPage {
    return tasksPage(this.#lists(), { source: this.#source, cold: this.cold }, query, cut);
  }

  /** Throws `INVALID` or `CONFLICT`. */
  resolve<Choice extends TaskChoice>(choice: Choice): Resolved<Choice> {
    return resolveFilter(this.#catalogNow(), choice, this.#source.ledgerNow());
  }

  /** Shows what `searchArchive` has found. */
  archivePage(found: FoundRuns, options: ArchivePageOptions): TasksPage {
    return archivePage({ source: this.#source, cold: this.cold }, found, options);
  }

  failures(query: FailuresQuery = {}, cut: Cut = itself): FailuresView {
    return failuresView(this.#catalogNow(), query, this.#source.ledgerNow(), cut);
  }

  /** `schemas: false` is for callers that poll. */
  types(
    { schemas = true, ...query }: TypesQuery & { readonly schemas?: boolean } = {},
    bytesMax = Infinity,
  ): TypesView {
    const { state, types } = this.#catalogNow();
    return withDefinitions(state, this.countTypes().view(query, types, this.#source.ledgerNow()), {
      bytesMax,
      schemas,
    });
  }

  /** Null if the type has no retained task, no agent and no announcement. */
  type(query: TypeSummaryQuery): TypeSummary | null {
    const { type } = query;
    const source = { catalog: this.#catalogNow(), cold: this.cold };
    const methods = methodSummaries(source.catalog.state, query, this.#source.ledgerNow());
    const diverged = source.catalog.count({ type, diverged: true });
    const unread = source.catalog.count({ type, unread: true });
    const summary = {
      type,
      total: source.catalog.countWithCold({ type }),
      ...(diverged > 0 && { diverged }),
      ...(unread > 0 && { unread }),
      ...stepSummaries(source, query),
      ...(methods.length > 0 && { methods }),
      ...blockedSummary(source.catalog, type, this.#source.ledgerNow()),
      ...versionSummaries(source, type, this.#everybody()),
    };
    const isKnown = summary.total + summary.versionsTotal > 0 || source.catalog.state.types.has(type);
    return isKnown ? summary : null;
  }

  recipients(filter: CatalogFilter): Recipients {
    return recipientsOf(this.#lists(), filter);
  }

  outdated(type: string): Outdated {
    return outdatedOf(this.#lists(), type);
  }

  selected(selection: Selection, change: BulkChange): SelectedTasks {
    return selectedTasks(
      () => this.#lists(),
      selection,
      change,
      (task) => this.cold.shown(task).task,
    );
  }

  drainForecast(agents: readonly string[]): DrainForecast {
    return drainForecast(this.#stateNow(), new Set(agents), {
      ...announcementsIn(this.#source.roster),
      isAlive: (member) => this.#see(member).state === 'alive',
      failingAgents: this.failingAgents(),
    });
  }

  /** Throws like `tasks`. `byStatus` counts all proposals, whatever the filter. */
  proposals(request: ProposalsRequest = {}, cut: Cut = itself): ProposalsAnswer {
    return proposalsPage(this.#catalogNow(), request, cut);
  }

  /** Ordered by id unless `first` is given. Throws like `tasks`. */
  agents(query: AgentsQuery = {}, cut: Cut = itself): AgentsPage {
    const leader = this.#stateNow().leader?.id ?? null;
    const failing = new Set(this.failingAgents().map(({ agent }) => agent));
    return agentsPage([...this.#everybody()], query, { leader, failing, cut, view: (id) => this.agent(id) });
  }

  schedules(query: SchedulesQuery = {}, cut: Cut = itself): SchedulesPage {
    return schedulesPage(this.#stateNow(), this.#source.ledgerNow(), query, cut);
  }

  readyTasks(): ReadyTasks[] {
    return readyTasks(this.#catalogNow(), this.#source.ledgerNow());
  }

  /** The lanes of the open runs. */
  openRuns(): CountedLane[] {
    const catalog = this.#catalogNow();
    return runTypesOf(catalog)
      .flatMap((type) => countedLanesOf(catalog, type))
      .filter(({ group }) => group === 'open');
  }

  statecharts(query: Parameters<typeof statechartViews>[1]): ReturnType<typeof statechartViews> {
    return this.#stateNow().statecharts.size === 0 ? [] : statechartViews(this.#catalogNow(), query);
  }

  status(): StatusView {
    return this.judged().status;
  }

  /** The status, the causes of its reasons, and the facts that they were derived from. */
  judged(): {
    readonly status: StatusView;
    readonly causes: readonly HealthCause[];
    readonly facts: HealthFacts;
  } {
    const { fleet, ledgerNow, broker, fault } = this.#source;
    const hasLeader = this.#source.hasLeader();
    const state = this.#stateNow();
    const statistics = this.#statisticsNow();
    const { agents, ...troubled } = membershipOf(this.#everybody());
    const { total: known, alive, averageHealth } = agents;
    const format = formatView(
      state.format,
      state.members.values(),
      (member) => this.#see(member).heartbeat?.format,
    );
    const outdated = format.behind.filter((each) => each.format < state.format).map(({ id }) => id);
    const unmet = statistics.unmet();
    const problems = this.problems();
    const facts: HealthFacts = {
      ...troubled,
      fleet,
      outdated,
      fault: fault(),
      hasLeader,
      known,
      alive,
      averageHealth,
      duplicate: broker()?.duplicate,
      problems,
      unmet,
      unmetMore: statistics.unmetKinds - unmet.length,
    };
    const health = fleetHealth(facts);
    const at = ledgerNow();
    const pace = statistics.pace(at);
    const view = statusView(state, {
      fleet,
      hasLeader,
      at,
      health,
      agents,
      pace,
      format,
      problems,
      broker: broker(),
    });
    const sources = state.sources.size === 0 ? undefined : sourceViews(state, this.#source);
    const ledgerRoundTripMs = this.#source.ledgerRoundTripMs?.();
    const status = { ...view, ...given({ capacity: this.#source.capacity?.(), sources, ledgerRoundTripMs }) };
    return { status, causes: health.causes, facts };
  }

  settings(): SettingsView {
    return settingsView(this.#stateNow(), settingsKnownTo(this.#source));
  }

  limits(): LimitsView {
    const { limits, pauses } = this.#stateNow();
    if (limits.size + pauses.size === 0) return { limits: [], pauses: [] };
    return new LimitViews(this.#catalogNow(), this.#source.ledgerNow()).all();
  }

  /** Why work is not completing. */
  problems(): readonly WorkProblem[] {
    return this.#source.problems?.() ?? [];
  }

  failingAgents(): readonly FailingAgent[] {
    return this.#source.failingAgents?.() ?? [];
  }

  /** The latest terms, oldest first. */
  terms(): TermView[] {
    return termViews(this.#stateNow().terms);
  }

  overview(about?: string): OverviewView {
    const { ledgerNow, now, told, isPast = false } = this.#source;
    const { status, facts } = this.judged();
    return overviewOf({
      state: this.#stateNow(),
      status,
      everybody: this.#everybody(),
      announcements: announcementsIn(this.#source.roster),
      catalog: this.#catalogNow(),
      flows: this.#flowsNow(),
      types: this.countTypes(),
      facts,
      failingAgents: this.failingAgents(),
      ...(told?.() ?? { news: [], heard: [] }),
      isPast,
      about,
      ledgerBytesMax: this.#source.broker()?.bytesMax,
      at: ledgerNow(),
      now: now(),
    });
  }

  /** Returns the source's state, discarding the indexes if it has been replaced. */
  #stateNow(): FleetState {
    const state = this.#source.state();
    if (state !== this.#state) {
      this.#state = state;
      this.#scans?.close();
      this.#catalog = this.#statistics = this.#flows = this.#types = this.#scans = null;
    }
    return state;
  }

  #lists(): ListSource {
    return { catalog: this.#catalogNow(), findCold: this.findCold };
  }

  #catalogNow(): Catalog {
    const catalog = this.#catalogSoFar();
    catalog.build();
    return catalog;
  }

  #catalogSoFar(): Catalog {
    const state = this.#stateNow();
    return (this.#catalog ??= new Catalog(state, () => tasksInSteps(state, this.#source.roster)));
  }

  #statisticsNow(): Statistics {
    const state = this.#stateNow();
    this.#statistics ??= new Statistics(state, announcementsIn(this.#source.roster));
    return this.#statistics;
  }

  /** Rebuilt when the overview switches between rows per agent and rows per kind. */
  #flowsNow(): Flows {
    const state = this.#stateNow();
    const isByKind = !isSmall(state);
    if (this.#flows?.isByKind !== isByKind) this.#flows = new Flows(state, { isByKind });
    return this.#flows;
  }

  *#everybody(): Iterable<Seen> {
    for (const member of this.#stateNow().members.values()) yield this.#see(member);
  }

  #see(member: Member): Seen {
    const { roster, memberState, suspicionOf } = this.#source;
    const heartbeat = roster.get(member.id);
    const state = memberStates.find((each) => each === memberState(member.id)) ?? member.status;
    const suspicion = state === 'suspect' ? suspicionOf(member.id) : null;
    const isItsOwn = heartbeat?.incarnation === member.incarnation;
    return { member, state, suspicion, heartbeat: isItsOwn ? heartbeat : undefined };
  }
}
