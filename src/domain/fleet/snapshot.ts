/**
 * Converts the fleet's state to plain data and back, so that a process need not replay the whole ledger. Maps and sets become
 * lists in iteration order, because later decisions depend on that order. A snapshot shares no mutable data with the state that it
 * was taken from or is restored to.
 *
 * Each ledger format has one snapshot version, and a snapshot is written in the format of its state. Only a leader writes
 * one, so never below the floor. Every earlier version is read, and an unknown one is refused.
 */
import { emptyState } from './empty-state.ts';
import { type Records, taskBytes, bytesWithGate, keyBytes } from '../base/bytes.ts';
import { endedQueues, queueOf } from '../base/ended-tasks.ts';
import type { Candidate, ElectionCause, HandoverReason } from '../base/events.ts';
import { broken, Fields } from '../base/fields.ts';
import { FORMAT_FLOOR, FORMAT_LATEST } from '../base/format-table.ts';
import { FORMAT_UNRAISED, introducedIn } from '../../migrations/old-formats.ts';
import { NewerFormat } from '../formats/format.ts';
import { IdMap, IdSet } from '../base/id-map.ts';
import type { AgentId, TaskId } from '../base/ids.ts';
import { linkKeys } from '../keys/key-lifetimes.ts';
import { peopleVotesIn } from '../votes/open-votes.ts';
import { indexRuns } from '../schedules/open-runs.ts';
import { restoreFeatureState, saveFeatureState } from './models.ts';
import {
  leadershipIn,
  memberIn,
  memberRow,
  rememberedIn,
  rememberedRow,
  removedIn,
  removedRow,
  termIn,
  termRow,
} from './snapshot-rows.ts';
import { isGate, type Counts, type FleetState, type KeptBytes, type Member } from '../base/state.ts';
import { assert, present } from '../../lib/assert.ts';
import { sumOf } from '../../lib/sum.ts';
import { bytesOfWindows } from '../limits/window.ts';
import { chartBytes } from '../statecharts/statecharts-model.ts';
import { TaskTable } from './task-table.ts';
import { CompressedTask } from '../base/task-store.ts';
import { recordBytes } from '../answers/answers-model.ts';
import { RECIPIENT_BYTES } from '../keys/recipients-model.ts';
import type { Covers } from '../../lib/covers.ts';
import { taskIn, taskRow } from './task-rows.ts';

/** The snapshot version is the ledger format plus this. */
const VERSION_OFFSET = 4;

/** Plain data: arrays, objects, primitives and user-supplied values. */
export type Snapshot = Readonly<ReturnType<typeof snapshotOf>>;

/** Every field of the state must be saved, unless it follows from the others. */
type SnapshotFields = Record<
  | Exclude<
      keyof FleetState,
      'format' | 'keysByWork' | 'keysByRecipient' | 'keysByType' | 'openRuns' | 'peopleVotes' | 'bytes'
    >
  | 'v'
  | 'lastHash',
  unknown
>;

export interface Restored {
  readonly state: FleetState;
  readonly lastHash: string;
}

/** `state` must be between two entries. `lastHash` is the hash of the bytes of its last entry. */
export function snapshotOf(state: FleetState, { lastHash }: { readonly lastHash: string }) {
  const { format } = state;
  assert(format >= FORMAT_FLOOR, 'a snapshot in a format that is not written');
  return {
    v: format + VERSION_OFFSET,
    genesis: state.genesis,
    sequence: state.sequence,
    term: state.term,
    at: state.at,
    /** SHA-256 in hex. It must equal the next entry's `previous`. */
    lastHash,
    fencingToken: state.fencingToken,
    leader: state.leader,
    handover: state.handover,
    previousLeader: state.previousLeader,
    previousHandover: state.previousHandover,
    leaderSince: state.leaderSince,
    lastElection: state.lastElection,
    terms: state.terms.map(termRow),
    tasksCreated: state.tasksCreated,
    members: Array.from(state.members.values(), memberRow),
    unlisted: Array.from(state.unlisted.values(), memberRow),
    removed: Array.from(state.removed, removedRow),
    tasks: Array.from(state.tasks.values(), taskRow),
    requests: Array.from(state.requests, rememberedRow),
    keys: Array.from(state.keys, rememberedRow),
    ended: [...state.ended],
    failed: [...state.failed],
    runs: [...state.runs],
    failedRuns: [...state.failedRuns],
    counts: plainCounts(state.counts),
    ...saveFeatureState(state, format),
  } satisfies SnapshotFields;
}

/**
 * Throws `LEDGER_BROKEN` when the value is not a snapshot of a known version, or contradicts itself. A caller that has no further use for
 * the value passes `takeTaskFrom`.
 */
export function restore(value: unknown, readTask = taskIn): Restored {
  const { records, lastHash } = recordsIn(value, readTask);
  return { state: completed(records), lastHash };
}

/** The first half of `restore`. */
export function recordsIn(
  value: unknown,
  readTask = taskIn,
): { readonly records: Records; readonly lastHash: string } {
  const field = Fields.named(value, 'it');
  const version = field('v').count();
  const format = version - VERSION_OFFSET;
  if (format > FORMAT_LATEST) throw new NewerFormat(`a snapshot of version ${version}`);
  if (format < FORMAT_UNRAISED) throw broken(`its version is ${version}, which no release reads`);
  return { lastHash: field('lastHash').text(), records: stateIn(field, format, readTask) };
}

/** The second half: checks the records, and adds what follows from them. */
export function completed(records: Records, bytes?: KeptBytes): FleetState {
  checkReferences(records);
  linkKeys(records);
  indexRuns(records);
  return { ...records, peopleVotes: peopleVotesIn(records), bytes: bytes ?? measured(records) };
}

function stateIn(field: (name: keyof Snapshot) => Fields, format: number, readTask: typeof taskIn): Records {
  return {
    genesis: field('genesis').text(),
    format,
    sequence: field('sequence').count(),
    term: field('term').count(),
    at: field('at').number(),
    fencingToken: field('fencingToken').count(),
    leader: field('leader').orNull(leadershipIn),
    handover: field('handover').textOrNull() as HandoverReason | null,
    previousLeader: field('previousLeader').orNull(leadershipIn),
    previousHandover: field('previousHandover').textOrNull() as HandoverReason | null,
    leaderSince: field('leaderSince').number(),
    lastElection: field('lastElection').orNull(electionIn),
    terms: field('terms').list(termIn),
    tasksCreated: field('tasksCreated').count(),
    members: membersById(field('members').list(memberIn)),
    unlisted: membersById(format >= introducedIn.unlistedMembers ? field('unlisted').list(memberIn) : []),
    removed: new Map(field('removed').list(removedIn)),
    tasks: new TaskTable(field('tasks').list((row) => readTask(row, format))),
    requests: new Map(field('requests').list(rememberedIn)),
    keys: new Map(field('keys').list(rememberedIn)),
    keysByWork: new IdMap(),
    keysByRecipient: new Map(),
    keysByType: new Map(),
    openRuns: new Map(),
    peopleVotes: { open: 0, bytes: 0, awaitingAgents: 0 },
    ended: new IdSet(field('ended').texts<TaskId>()),
    failed: new IdSet(format >= introducedIn.failedRetention ? field('failed').texts<TaskId>() : []),
    runs: new IdSet(format >= introducedIn.runRetention ? field('runs').texts<TaskId>() : []),
    failedRuns: new IdSet(format >= introducedIn.runRetention ? field('failedRuns').texts<TaskId>() : []),
    ...restoreFeatureState(field, format),
    counts: countsIn(field('counts').any(), format),
  };
}

function membersById(members: readonly Member[]): Map<AgentId, Member> {
  return new Map(members.map((member) => [member.id, member]));
}

true satisfies Covers<NonNullable<FleetState['lastElection']>, 'cause' | 'candidates' | 'durationMs'>;

function electionIn(value: unknown): NonNullable<FleetState['lastElection']> {
  const field = Fields.named(value, 'the last election');
  const cause = field('cause').text() as ElectionCause;
  return {
    cause,
    candidates: field('candidates').list(candidateIn),
    durationMs: field('durationMs').number(),
  };
}

true satisfies Covers<Candidate, 'id' | 'score'>;

function candidateIn(value: unknown): Candidate {
  const field = Fields.named(value, 'a candidate');
  return { id: field('id').text() as AgentId, score: field('score').number() };
}

/** Copies the counts, with maps as lists of pairs. */
function plainCounts(counts: Counts): Readonly<Record<string, unknown>> {
  const { tasks, tasksByType, proposals, outcomes, decisions, ...numbers } = counts;
  return {
    ...numbers,
    tasks: { ...tasks },
    tasksByType: [...tasksByType],
    proposals: { ...proposals },
    outcomes: { ...outcomes },
    decisions: { ...decisions },
  };
}

type RequiredCount = keyof { [Name in keyof Counts as undefined extends Counts[Name] ? never : Name]: true };
// The template lacks the optional counts, so `countsIn` reads each of them by name.
true satisfies Covers<Counts, RequiredCount | 'tasksDroppedEarly'>;

/** Uses the empty state as a template: each count is a number, a record of numbers, or a map. */
function countsIn(value: unknown, format: number): Counts {
  const template = Object.entries(emptyState().counts) as [string, unknown][];
  const field = Fields.named(value, 'the counts');
  const read = template.map(([name, like]) => {
    if (typeof like === 'number') return [name, field(name).count()];
    if (like instanceof Map) return [name, new Map(field(name).list(typeCountIn))];
    const part = Fields.named(field(name).any(), `the counts of ${name}`);
    const countOf = (each: string): number =>
      format < introducedIn.workflows && each === 'suspended' ? 0 : part(each).count();
    return [name, Object.fromEntries(Object.keys(like as object).map((each) => [each, countOf(each)]))];
  });
  if (format >= introducedIn.earlyDrops && Object.hasOwn(value as object, 'tasksDroppedEarly'))
    read.push(['tasksDroppedEarly', field('tasksDroppedEarly').count()]);
  return Object.fromEntries(read) as Counts;
}

function typeCountIn(row: unknown): [string, number] {
  const fields = Fields.row(row, 2, 'the count of a type');
  return [fields.text(), fields.count()];
}

/** Checks that every referenced record exists, and that the retention queues match the ended records. */
function checkReferences(state: Records): void {
  const { members, tasks, proposals, decided, counts } = state;
  for (const { id, held } of members.values())
    for (const task of held)
      if (!tasks.has(task)) throw broken(`${id} holds task ${task}, which does not exist`);
  for (const queue of endedQueues)
    for (const id of state[queue]) {
      const task = tasks.head(id);
      if (task === undefined || task.endedAt === null) throw broken(`task ${id} is wrongly listed as ended`);
      const right =
        task instanceof CompressedTask ? (task.shape.isRun ? 'runs' : 'ended') : queueOf(state, task);
      if (right !== queue) throw broken(`task ${id} is in the wrong list`);
    }
  for (const id of decided) {
    const proposal = proposals.get(id);
    const isOver = proposal !== undefined && proposal.decidedAt !== null && !isGate(state, proposal);
    if (!isOver) throw broken(`proposal ${id} is wrongly listed as decided`);
  }
  const { completed, failed, cancelled } = counts.tasks;
  if (
    sumOf(endedQueues, (queue) => state[queue].size) + state.failedActors.size !==
    completed + failed + cancelled
  )
    throw broken(`the list of ended tasks is incomplete`);
}

/** Recomputes the byte totals from the records. `state.bytes` must equal the result. */
export function measured(state: Records): KeptBytes {
  const bytes = { kept: 0, ended: 0, failed: 0, runs: 0, failedRuns: 0, decided: 0 };
  for (const task of state.tasks.values()) bytes.kept += taskBytes(task);
  for (const proposal of state.proposals.values()) bytes.kept += proposal.bytes;
  for (const { windows } of state.limits.values()) bytes.kept += bytesOfWindows(windows);
  for (const record of state.statecharts.values()) bytes.kept += chartBytes(record);
  for (const backlog of state.backlogs.values()) bytes.kept += backlog.bytes;
  for (const request of state.openRequests.byTicket.values()) bytes.kept += recordBytes(request);
  bytes.kept += state.dueAnswers.bytes + state.keyedAnswers.bytes;
  bytes.kept += state.keyRecipients.size * RECIPIENT_BYTES;
  for (const store of [state.requests, state.keys])
    for (const [key, remembered] of store) bytes.kept += keyBytes(key, remembered);
  for (const queue of endedQueues)
    for (const id of state[queue]) bytes[queue] += bytesWithGate(state, present(state.tasks.get(id), id));
  bytes.ended += bytes.failed + bytes.runs + bytes.failedRuns;
  for (const id of state.decided) bytes.decided += present(state.proposals.get(id), id).bytes;
  return bytes;
}
