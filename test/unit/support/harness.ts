/** An in-memory fleet: a state, a clock that the test advances, and every decision that a leader can make. */
import { charts } from '../../../actors/table.ts';
import { apply, applyEntry, beginEntry, type Author } from '../../../src/domain/fleet/apply.ts';
import type { DecisionContext, Verdict } from '../../../src/domain/base/decision.ts';
import { decideJoin, type ProbedHolder } from '../../../src/domain/members/decide-members.ts';
import { decidePropose } from '../../../src/domain/votes/decide-proposals.ts';
import type { ProposalRequest } from '../../../src/domain/votes/proposal-request.ts';
import { decideReport, type Report, type ReportAnswer } from '../../../src/domain/reports/decide-reports.ts';
import { decideSubmit, type TaskRequest } from '../../../src/domain/tasks/decide-tasks.ts';
import type { ErrorCode } from '../../../src/domain/base/errors.ts';
import type {
  ElectionCause,
  Entry,
  EventOf,
  EventType,
  LedgerEvent,
  Profile,
  TypeDigest,
} from '../../../src/domain/base/events.ts';
import type { AgentId, Incarnation, ProposalId, TaskId } from '../../../src/domain/base/ids.ts';
import { defaultSettings, derivedSettings, type Settings } from '../../../src/domain/settings/settings.ts';
import { FORMAT_FLOOR } from '../../../src/domain/base/format-table.ts';
import { assert } from '../../../src/lib/assert.ts';
import { supportedFormat } from '../../../src/domain/formats/format.ts';
import { emptyState } from '../../../src/domain/fleet/empty-state.ts';
import type { Attempt, FleetState, Member, Proposal, Task } from '../../../src/domain/base/state.ts';
import type { Announcement } from '../../../src/domain/types/types-model.ts';

export const agent = (name: string): AgentId => name as AgentId;
export const life = (name: string): Incarnation => name as Incarnation;

export const profileOf = (given: Partial<Profile> = {}): Profile => ({
  capabilities: [],
  priority: 0,
  slots: 1,
  electable: true,
  labels: {},
  handles: ['*'],
  ...given,
});

/** The digest stands for the announcement: `v2-approval` has version 2 and an approval, and `v1-computed` computed defaults. */
function announcementFor({ type, digest }: TypeDigest): Announcement {
  const [version, ...traits] = digest.slice(1).split('-');
  const definition = {
    type,
    kind: 'task',
    version: Number(version),
    ...(traits.includes('approval') && { hasApproval: true }),
    ...(traits.includes('computed') && { defaults: 'computed' }),
  } as const;
  return { digest, definition };
}

export const taskOf = (given: Partial<TaskRequest> = {}): TaskRequest => ({
  type: 'scan',
  payload: null,
  priority: 5,
  requiredCapabilities: [],
  target: null,
  maxRetries: null,
  runTimeoutMs: null,
  delayMs: null,
  idempotencyKey: null,
  digest: 'body',
  approval: null,
  ...given,
});

export const proposalOf = (given: Partial<ProposalRequest> = {}): ProposalRequest => ({
  type: 'policy_change',
  description: '',
  data: null,
  proposer: 'client',
  quorum: null,
  timeoutMs: null,
  weighting: 'equal',
  voters: [],
  people: null,
  hasFleet: true,
  ...given,
});

/** A fake random source that cycles through these numbers. */
const cycle = (numbers: readonly number[]): (() => number) => {
  let turn = 0;
  return () => numbers[turn++ % numbers.length] ?? 0;
};

export interface HarnessSettings extends Partial<Settings> {
  /** For a test of an upgrade. By default the fleet begins in the highest format that `formatMax` allows, as a real one does. */
  readonly firstFormat?: number;
}

export class Harness implements DecisionContext {
  readonly state: FleetState = emptyState();
  readonly settings: Settings;
  readonly health = new Map<string, number>();
  readonly randomness: () => number;
  /** Every entry so far; the last one may still be open. */
  readonly entries: Entry[] = [];
  at = 1_750_000_000_000;
  #author: Author = { term: 0, id: agent('leader'), incarnation: life('leader-1'), genesis: 'genesis' };
  #isOpen = false;
  #keys = 0;

  constructor({ firstFormat, ...settings }: HarnessSettings = {}, chances: readonly number[] = [0.5]) {
    this.settings = {
      ...defaultSettings,
      ...derivedSettings({ ...defaultSettings, ...settings }),
      ...settings,
    };
    this.randomness = cycle(chances);
    this.lead();
    const format = firstFormat ?? supportedFormat(this.settings);
    assert(format >= FORMAT_FLOOR, 'no leader decides below the floor');
    // A leader raises a new fleet's format in the entry that starts its term.
    this.#isOpen = true;
    this.emit({ type: 'format.raised', format });
    this.#isOpen = false;
  }

  emit = (event: LedgerEvent): void => {
    if (!this.#isOpen) this.#open();
    apply(this.state, event, this.#author, charts);
    (this.entries.at(-1)!.events as LedgerEvent[]).push(event);
  };

  healthOf(id: AgentId): number {
    return this.health.get(id) ?? 1;
  }

  /** Every event so far, in order, optionally filtered by type. */
  events(): LedgerEvent[];
  events<T extends EventType>(type: T): EventOf<T>[];
  events(type?: EventType): LedgerEvent[] {
    const all = this.entries.flatMap((entry) => entry.events);
    return type === undefined ? all : all.filter((event) => event.type === type);
  }

  /** The types of the events that `decide` emits. */
  typesOf(decide: () => unknown): string[] {
    const before = this.events().length;
    decide();
    return this.events()
      .slice(before)
      .map((event) => event.type);
  }

  /** Ends the current entry and advances ledger time. */
  wait(ms: number): void {
    this.#isOpen = false;
    this.at += ms;
  }

  /** A term-start, of this agent or of another one. */
  lead(id = 'leader', cause: ElectionCause = 'start', incarnation = `${id}-1`): void {
    this.#isOpen = false;
    this.#author = {
      ...this.#author,
      id: agent(id),
      incarnation: life(incarnation),
      term: this.state.term + 1,
    };
    this.emit({ type: 'term.started', cause, candidates: [], durationMs: 0, vacancyMs: 0 });
    this.#isOpen = false;
  }

  join(id: string, profile: Partial<Profile> = {}, incarnation = `${id}-1`): Member {
    const announcements = (profile.types ?? []).map(announcementFor);
    const request = {
      id: agent(id),
      incarnation: life(incarnation),
      profile: profileOf(profile),
      announcements,
    };
    accept(decideJoin(this, request));
    return this.member(id);
  }

  submit(given: Partial<TaskRequest> = {}): TaskId {
    return this.submitAll([given])[0] as TaskId;
  }

  submitAll(given: readonly Partial<TaskRequest>[]): readonly TaskId[] {
    const key = `request-${this.#keys++}`;
    return accept(decideSubmit(this, { key, digest: 'body', tasks: given.map(taskOf) }));
  }

  assign(id: TaskId, to: string): Attempt {
    this.emit({ type: 'task.assigned', id, agent: agent(to), attempt: this.task(id).attempt + 1 });
    return this.task(id).attempts.at(-1) as Attempt;
  }

  /** Submitted, assigned and, unless told otherwise, started. */
  running(to: string, given: Partial<TaskRequest> = {}): TaskId {
    const id = this.submit(given);
    this.assign(id, to);
    this.started(id);
    return id;
  }

  report(id: TaskId, report: ReportBody, attempt = this.task(id).attempt): ReportAnswer {
    const recorded = this.task(id).attempts.find((each) => each.attempt === attempt);
    if (recorded === undefined) throw new Error(`no attempt ${attempt} of ${id}`);
    return decideReport(this, recorded, { ...report, id, attempt });
  }

  started(id: TaskId): ReportAnswer {
    return this.report(id, { kind: 'started' });
  }

  completed(id: TaskId, result: unknown = 'done'): ReportAnswer {
    return this.report(id, { kind: 'completed', result });
  }

  failed(id: TaskId, isFinal = false): ReportAnswer {
    return this.report(id, { kind: 'failed', error: { message: 'broke' }, isFinal });
  }

  propose(given: Partial<ProposalRequest> = {}): ProposalId {
    const key = { key: `request-${this.#keys++}`, digest: 'body' };
    return accept(decidePropose(this, proposalOf(given), key));
  }

  member(id: string): Member {
    return found(this.state.members.get(agent(id)), id);
  }

  task(id: TaskId): Task {
    return found(this.state.tasks.get(id), id);
  }

  proposal(id: ProposalId): Proposal {
    return found(this.state.proposals.get(id), id);
  }

  /** A second fleet, rebuilt from this one's entries. */
  replayed(through: (entry: Entry) => Entry = (entry) => entry): FleetState {
    const state = emptyState();
    this.entries.forEach((entry, i) => applyEntry(state, through(entry), i + 1, charts));
    return state;
  }

  #open(): void {
    const { term, id, incarnation, genesis } = this.#author;
    this.#isOpen = true;
    this.entries.push({
      v: 1,
      genesis,
      term,
      leader: id,
      incarnation,
      at: this.at,
      previous: '',
      events: [],
    });
    beginEntry(this.state, { sequence: this.state.sequence + 1, term, at: this.at });
  }
}

type WithoutName<T> = T extends unknown ? Omit<T, 'id' | 'attempt'> : never;
export type ReportBody = WithoutName<Report>;

export function accept<T>(verdict: Verdict<T>): T {
  if (verdict.kind === 'accepted') return verdict.value;
  throw new Error(`refused: ${verdict.problem.code} ${verdict.problem.message}`);
}

/** The code of a refusal, or `accepted`. */
export function refusalOf(verdict: Verdict<unknown>): ErrorCode | 'accepted' {
  return verdict.kind === 'refused' ? verdict.problem.code : 'accepted';
}

function found<T>(value: T | undefined, what: string): T {
  if (value === undefined) throw new Error(`${what} is not there`);
  return value;
}

/** A probe result which says that the id's current holder is gone. */
export function goneHolder(fleet: Harness, id: string): ProbedHolder {
  return { incarnation: fleet.member(id).incarnation, verdict: 'gone' };
}

/** A ledger time by which every timer is due. Finite, because a timer that repeats is set again after it. */
export const END_OF_TIME = 1e15;
