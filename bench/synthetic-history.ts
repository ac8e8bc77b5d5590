/**
 * Generates the history of a fleet of any size: entries as a leader would write them, and the resulting state. Tasks end, others
 * start in their place, new ones are submitted, and the oldest are dropped.
 */
import { charts } from '../actors/table.ts';
import { applyEntry } from '../src/domain/fleet/apply.ts';
import type { Entry, LedgerEvent, Profile, TaskSpec } from '../src/domain/base/events.ts';
import { timeOrderedId, type AgentId, type Incarnation, type TaskId } from '../src/domain/base/ids.ts';
import { snapshotOf } from '../src/domain/fleet/snapshot.ts';
import { emptyState } from '../src/domain/fleet/empty-state.ts';
import type { FleetState } from '../src/domain/base/state.ts';
import { encode } from '../src/wire/encoding/codec.ts';
import { encodeEntry, hashOf } from '../src/wire/encoding/entry.ts';

export interface FleetShape {
  readonly agents: number;
  /** Slots of each agent. */
  readonly slots: number;
  /** Share of the slots that are in use; above 0, each agent has a task. Default 0.75. */
  readonly busyShare?: number;
  readonly pending: number;
  /** Tasks that have ended and are kept. */
  readonly ended: number;
  /** Ledger time of the first entry. */
  readonly startedAt: number;
}

/** Receives the bytes of each entry, with its sequence. */
export type EntrySink = (data: Uint8Array, sequence: number) => void;

interface Running {
  readonly id: TaskId;
  readonly agent: AgentId;
  readonly kind: number;
}

const kinds = [
  { name: 'edge', types: ['probe', 'scan', 'patch'] },
  { name: 'analyst', types: ['triage', 'classify', 'summarise', 'enrich'] },
  { name: 'archive', types: ['archive', 'index', 'restore'] },
  { name: 'responder', types: ['isolate_host', 'block_address'] },
] as const;
/** The kinds of twenty agents. */
const kindOfAgent = [0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 1, 1, 1, 1, 1, 2, 2, 3] as const;
const zones = ['ams', 'fra', 'lon', 'nyc'];
const GENESIS = 'invented';
export const incarnation = 'life' as Incarnation;
/** The approximate number of events per entry, which keeps a message under a megabyte. */
const EVENTS_AT_ONCE = 4_000;
const FAILED_OF = 500;
const REMEMBERED_MS = 120_000;

export class SyntheticHistory {
  /** The state after the last entry. Do not modify it. */
  readonly state: FleetState = emptyState();
  readonly #shape: FleetShape;
  readonly #take: EntrySink;
  /** By kind, the oldest first. */
  readonly #pending: TaskId[][] = kinds.map(() => []);
  #running: Running[] = [];
  #previous = '';
  #made = 0;

  /** Starts with all agents joined and the tasks matching `shape`. */
  constructor(shape: FleetShape, take: EntrySink) {
    this.#shape = shape;
    this.#take = take;
    this.#begin();
  }

  /** Writes one entry at ledger time `at`, in which this many tasks end and others start. */
  work(tasks: number, at: number): void {
    const ending = this.#running.slice(0, tasks);
    this.#running = this.#running.slice(tasks);
    const events: LedgerEvent[] = ending.map(({ id }, i) =>
      (this.#made + i) % FAILED_OF === 0
        ? { type: 'task.failed', id, end: 'failed', error: { message: 'no route to host' }, lingers: false }
        : { type: 'task.completed', id, attempt: 1, result: '{"clean":true}' },
    );
    events.push(
      ...this.#submitted(
        ending.map(({ kind }) => kind),
        at,
      ),
    );
    events.push(...ending.flatMap((each) => this.#started(each.agent, each.kind)));
    const spare = this.state.ended.size + ending.length - this.#shape.ended;
    if (spare > 0) events.push({ type: 'tasks.dropped', ids: [...this.state.ended].slice(0, spare) });
    this.#write(events, at);
  }

  /** A snapshot of the state after the last entry. */
  snapshot(): { readonly sequence: number; readonly data: Uint8Array } {
    const data = encode(snapshotOf(this.state, { lastHash: this.#previous }), 'msgpack');
    return { sequence: this.state.sequence, data };
  }

  #begin(): void {
    const { agents, slots, pending, startedAt, busyShare = 0.75 } = this.#shape;
    const ids = Array.from({ length: agents }, (_, i) => `agent_${i}` as AgentId);
    const joins = ids.map((id, i): LedgerEvent => ({
      type: 'member.joined',
      id,
      incarnation,
      profile: profileOf(i, slots),
    }));
    this.#write(
      [{ type: 'term.started', cause: 'start', candidates: [], durationMs: 0, vacancyMs: 0 }],
      startedAt,
    );
    this.#writeAll(joins, startedAt);
    const running = Math.max(Math.ceil(busyShare), Math.round(slots * busyShare));
    const busy = ids.flatMap((agent, i) =>
      Array.from({ length: running }, () => ({ agent, kind: kindAt(i) })),
    );
    const waiting = Array.from({ length: pending }, (_, i) => kindAt(i));
    this.#writeAll(this.#submitted([...busy.map(({ kind }) => kind), ...waiting], startedAt), startedAt);
    this.#writeAll(
      busy.flatMap(({ agent, kind }) => this.#started(agent, kind)),
      startedAt,
    );
  }

  #submitted(of: readonly number[], at: number): LedgerEvent[] {
    return of.map((kind) => {
      const ordinal = this.#made;
      this.#made += 1;
      const id = timeOrderedId({ kind: 'task', at, genesis: GENESIS, ordinal }) as TaskId;
      this.#pending[kind]?.push(id);
      return { type: 'task.submitted', task: specOf(id, kind, ordinal) };
    });
  }

  /** Assigns the oldest pending task of this kind to the agent. */
  #started(agent: AgentId, kind: number): LedgerEvent[] {
    const id = this.#pending[kind]?.shift();
    if (id === undefined) return [];
    this.#running.push({ id, agent, kind });
    return [
      { type: 'task.assigned', id, agent, attempt: 1 },
      { type: 'task.started', id, attempt: 1 },
    ];
  }

  #writeAll(events: readonly LedgerEvent[], at: number): void {
    for (let from = 0; from < events.length; from += EVENTS_AT_ONCE)
      this.#write(events.slice(from, from + EVENTS_AT_ONCE), at);
  }

  #write(given: readonly LedgerEvent[], at: number): void {
    const tasks = given.flatMap((event) => (event.type === 'task.submitted' ? [event.task.id] : []));
    const request = { key: `request_${this.#made}`, digest: 'x', expiresAt: at + REMEMBERED_MS };
    const accepted: LedgerEvent[] = tasks.length === 0 ? [] : [{ type: 'request.accepted', request, tasks }];
    const entry: Entry = {
      v: 1,
      genesis: GENESIS,
      term: 1,
      leader: 'agent_0' as AgentId,
      incarnation,
      at: Math.max(at, this.state.at),
      previous: this.#previous,
      events: [...given, ...accepted],
    };
    const data = encodeEntry(entry);
    const sequence = this.state.sequence + 1;
    applyEntry(this.state, entry, sequence, charts);
    this.#previous = hashOf(data);
    this.#take(data, sequence);
  }
}

function kindAt(i: number): number {
  return kindOfAgent[i % kindOfAgent.length] ?? 0;
}

function profileOf(i: number, slots: number): Profile {
  const { name, types } = kinds[kindAt(i)] ?? kinds[0];
  const labels = { kind: name, zone: zones[i % zones.length] ?? '' };
  return { capabilities: [name], priority: 0, slots, electable: true, labels, handles: types };
}

function specOf(id: TaskId, kind: number, i: number): TaskSpec<string> {
  const { name, types } = kinds[kind] ?? kinds[0];
  return {
    id,
    type: types[i % types.length] ?? '',
    payload: `{"depth":${i % 9}}`,
    priority: 5,
    requiredCapabilities: [name],
    target: `host_${i}`,
    maxRetries: 3,
    runTimeoutMs: null,
    notBefore: null,
    proposal: null,
  };
}
