/**
 * Types of the HTTP API's responses, derived from the wire's types: snake_case fields, with a few renamed.
 * `src/http/schemas/schemas.ts` applies the same mapping to the values.
 */
import type { ExplanationView } from '../../wire/views/explanation.ts';
import type { DrainForecast } from '../../wire/views/drain-forecast.ts';
import type { FailuresView, RejectedActor } from '../../wire/views/failures.ts';
import type { TypesView, TypeView } from '../../wire/views/task-types.ts';
import type { LimitsView } from '../../wire/messages/limits.ts';
import type { MachineView } from '../../wire/views/protocol-charts.ts';
import type {
  EntryView,
  EventHistoryView,
  HistoryView,
  LineView,
  RecentView,
  TermView,
  TypeHistory as TypeHistoryView,
} from '../../wire/views/history.ts';
import type { OverviewView } from '../../wire/views/overview.ts';
import type { ScheduleView } from '../../wire/messages/schedules.ts';
import type { StatechartView } from '../../wire/views/statecharts.ts';
import type { InstanceHistory as HistoryPage } from '../../wire/messages/instance-history.ts';
import type { WorkflowView } from '../../wire/messages/send.ts';
import type { AgentView, AsOf, ProposalView, StatusView, TaskView } from '../../wire/views/views.ts';
import type { StorageView } from '../../wire/views/storage.ts';
import type { TypeSummary as TypeSummaryView } from '../../wire/views/type-summary.ts';
import type { SettingsView } from '../../wire/messages/settings.ts';

type Snake<Name extends string> = Name extends `${infer First}${infer Rest}`
  ? `${First extends Lowercase<First> ? First : `_${Lowercase<First>}`}${Snake<Rest>}`
  : Name;

/** Converts keys to snake_case, except in records with user-defined keys. */
export type Json<T> = unknown extends T
  ? T
  : T extends readonly (infer Item)[]
    ? readonly Json<Item>[]
    : T extends object
      ? string extends keyof T
        ? T
        : { readonly [Key in keyof T as Key extends string ? Snake<Key> : Key]: Json<T[Key]> }
      : T;

type Renamed<T, Names extends Readonly<Record<string, string>>> = {
  readonly [Key in keyof T as Key extends keyof Names ? Names[Key] : Key]: T[Key];
};

export type Task = Renamed<Json<TaskView>, { id: 'task_id'; type: 'task_type' }>;
export type Agent = Renamed<Json<AgentView>, { id: 'agent_id' }>;
export type Proposal = Renamed<Json<ProposalView>, { id: 'proposal_id'; type: 'proposal_type' }>;
export type Explanation = Renamed<Omit<Json<ExplanationView>, 'agents' | 'blockers'>, { id: 'task_id' }> & {
  readonly blockers?: readonly Renamed<
    NonNullable<ExplanationView['blockers']>[number],
    { id: 'task_id'; type: 'task_type' }
  >[];
  readonly agents: readonly Renamed<Json<ExplanationView>['agents'][number], { id: 'agent_id' }>[];
};
export type Drained = Omit<Json<DrainForecast>, 'daemons'> & {
  readonly daemons: readonly Renamed<
    DrainForecast['daemons'][number],
    { id: 'task_id'; type: 'task_type' }
  >[];
};
export type Status = Json<StatusView>;
export type FleetSettings = Json<SettingsView>;
export type Limits = Json<LimitsView>;
export type Limit = Limits['limits'][number];
export type Schedule = Renamed<Omit<Json<ScheduleView>, 'task'>, { type: 'task_type' }>;
export type FailureGroup = Renamed<
  Omit<Json<FailuresView>['groups'][number], 'example' | 'rejected'>,
  { type: 'task_type' }
> & {
  readonly example: Task;
  readonly rejected?: Omit<RejectedCalls, 'latest'> & {
    readonly latest?: readonly Renamed<Json<RejectedActor>, { id: 'task_id' }>[];
  };
};
type RejectedCalls = NonNullable<Json<FailuresView>['groups'][number]['rejected']>;
export type Failures = Omit<Json<FailuresView>, 'groups' | 'retrying'> & {
  readonly groups: readonly FailureGroup[];
  readonly retrying?: readonly FailureGroup[];
};
export type TaskType = Renamed<Json<TypeView>, { type: 'task_type' }>;
export type TaskTypes = Omit<Json<TypesView>, 'types'> & { readonly types: readonly TaskType[] };
export type TypeSummary = Renamed<Omit<Json<TypeSummaryView>, 'blocked'>, { type: 'task_type' }> & {
  readonly blocked?: {
    readonly total: number;
    readonly actors: readonly Renamed<
      NonNullable<TypeSummaryView['blocked']>['actors'][number],
      { id: 'task_id' }
    >[];
  };
};
export type TypeHistory = Omit<Json<TypeHistoryView>, 'busiest'> & {
  readonly busiest: readonly Renamed<TypeHistoryView['busiest'][number], { id: 'task_id' }>[];
};
export type StorageUse = Omit<Json<StorageView>, 'types' | 'largest'> & {
  readonly types: readonly Renamed<Json<StorageView>['types'][number], { type: 'task_type' }>[];
  readonly largest: readonly Renamed<
    Json<StorageView>['largest'][number],
    { id: 'task_id'; type: 'task_type' }
  >[];
};
export type Statechart = Renamed<StatechartView, { type: 'task_type' }>;
export type Workflow = Renamed<Json<WorkflowView>, { id: 'task_id'; type: 'task_type'; next: 'next_cursor' }>;
export type InstanceHistory = Renamed<Json<HistoryPage>, { id: 'task_id'; next: 'next_cursor' }>;
export type InstanceEvent = InstanceHistory['entries'][number];
export type Overview = Json<OverviewView>;
export type History = Json<HistoryView>;
export type EventHistory = Json<EventHistoryView>;
export type Downtime = History['downtime'];
export type Entry = Json<EntryView>;
export type Line = Json<LineView>;
/** The response of `GET machines/<kind>/<id>`. */
export type Machine = Json<MachineView>;
export type Recent = Json<RecentView>;
export type Term = Json<TermView>;

/** The leader, the last election, and the latest terms, oldest first. */
export interface Leadership {
  readonly has_leader: boolean;
  readonly leader_id: string | null;
  readonly term: number;
  readonly last_duration_ms: number | null;
  readonly terms: readonly Term[];
}

export interface Page<Item> {
  readonly items: readonly Item[];
  readonly total: number | null;
  readonly next_cursor: string | null;
  /** Only with `where`: the tasks that it cannot judge. A page of the archive counts those that it has passed. */
  readonly unindexed?: number;
  readonly statistics?: {
    readonly by_status?: Readonly<Record<string, number>>;
    readonly by_type?: Readonly<Record<string, number>>;
    readonly archived_runs?: number;
    readonly awaiting_caller?: number;
  };
  readonly as_of: Json<AsOf>;
}

export interface Session {
  /** Null if the user is not logged in or no login is needed. */
  readonly name: string | null;
  readonly scopes: readonly ('read' | 'operate' | 'admin' | 'vote')[];
  /** Whether the server requires a token. */
  readonly has_tokens: boolean;
  /** A proxy has signed the user in. */
  readonly is_proxy_user?: boolean;
  /** The browser's session has expired or was logged out, or its token was revoked. */
  readonly has_ended?: boolean;
  /** The server cannot follow the fleet. */
  readonly is_stale?: boolean;
  /** The name also matches in another case of A to Z. */
  readonly folds_case?: boolean;
  /** For a person without access, which groups the proxy has sent. */
  readonly groups_read?: string;
}

/** Form errors, keyed by the server's field names. */
export type Problems = Readonly<Record<string, string>>;

export interface ActorEvents {
  readonly events: readonly { readonly number: number; readonly text: string }[];
  readonly listeners: number;
}
