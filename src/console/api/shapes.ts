/**
 * What the HTTP API answers, derived from the wire's own types: the same fields in snake_case, and the few names that
 * differ. See `src/http/schemas/schemas.ts`, which does the same to the values.
 */
import type { ExplanationView } from '../../wire/explanation.ts';
import type { MachineView } from '../../wire/machines.ts';
import type { EntryView, HistoryView, LineView, RecentView, TermView } from '../../wire/history.ts';
import type { OverviewView } from '../../wire/overview.ts';
import type { AgentView, AsOf, ProposalView, StatusView, TaskView } from '../../wire/views.ts';

type Snake<Name extends string> = Name extends `${infer First}${infer Rest}`
  ? `${First extends Lowercase<First> ? First : `_${Lowercase<First>}`}${Snake<Rest>}`
  : Name;

/** A record of a user's own keys stays as it is. */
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
export type Explanation = Renamed<Omit<Json<ExplanationView>, 'agents'>, { id: 'task_id' }> & {
  readonly agents: readonly Renamed<Json<ExplanationView>['agents'][number], { id: 'agent_id' }>[];
};
export type Status = Json<StatusView>;
export type Overview = Json<OverviewView>;
export type History = Json<HistoryView>;
export type Entry = Json<EntryView>;
export type Line = Json<LineView>;
/** `GET machines/<kind>/<id>`; asked again while it is looked at. */
export type Machine = Json<MachineView>;
export type Recent = Json<RecentView>;
export type Term = Json<TermView>;

/** Who leads, how the last election went, and who led when: the latest terms, oldest first. */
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
  readonly statistics?: {
    readonly by_status?: Readonly<Record<string, number>>;
    readonly by_type?: Readonly<Record<string, number>>;
  };
  readonly as_of: Json<AsOf>;
}

export interface Session {
  /** Null: nobody has logged in, or nobody needs to. */
  readonly name: string | null;
  readonly scopes: readonly ('read' | 'operate' | 'admin')[];
  /** Whether this server asks who one is. */
  readonly has_tokens: boolean;
}

/** What is wrong in a form, by the server's names of the fields. */
export type Problems = Readonly<Record<string, string>>;
