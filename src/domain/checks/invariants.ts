/**
 * The invariants that hold between decisions: I4, I5 and the internal consistency of each record. The checks are thorough and
 * slow; the simulation and the tests run them after every entry.
 */
import { addedSlots } from '../hangs/hangs.ts';
import { hasActorState } from '../base/task-kind.ts';
import { measured } from '../fleet/snapshot.ts';
import { valuesIn } from '../base/bytes.ts';
import { endedQueues, queueOf } from '../base/ended-tasks.ts';
import { introducedIn } from '../../migrations/old-formats.ts';
import { mustRunAlone, waitingAloneOn } from '../tasks/running-alone.ts';
import type { LedgerEvent } from '../base/events.ts';
import type { InvariantCheck, Touched } from '../base/feature.ts';
import { checkFeatures } from '../fleet/features.ts';
import { endStatuses, isOneOf } from '../base/statuses.ts';
import { isAscending, isEach } from '../base/queue-checks.ts';
import {
  attemptKey,
  currentAttempt,
  isEnded,
  isPresent,
  partsOfKey,
  TERMS_MAX,
  usedSlots,
  type Attempt,
  UNLISTED_MAX,
  type FleetState,
  type Member,
  type Task,
  type TaskStatus,
} from '../base/state.ts';
import { isDaemon } from '../base/daemon.ts';
import { runningRoleOf } from '../base/actor-tasks.ts';
import { poolOf, slotsIn, usedIn } from '../base/slots.ts';
import { recountPools } from '../base/pool-counts.ts';

/**
 * Describes every violated invariant. `since` holds the events applied since the last check, if known; each agent assigned a task
 * by them must have had a free slot.
 */
export function violations(state: FleetState, since: readonly LedgerEvent[] = []): string[] {
  const found: string[] = [];
  const check = (holds: boolean, what: string): void => {
    if (!holds) found.push(what);
  };
  for (const task of state.tasks.values()) checkTask(state, task, check);
  for (const member of state.members.values()) checkMember(state, member, check);
  checkTerms(state, check);
  checkEmptied(state, check);
  checkRemoved(state, check);
  checkUnlisted(state, check);
  checkFeatures(state, check);
  checkCounts(state, check);
  checkTotals(state, check);
  checkKept(state, check);
  checkBytes(state, check);
  checkSlots(state, since, check);
  return found;
}

/**
 * Incremental form of `violations`, for a state that was valid before these events. It checks only the touched records and the
 * totals, in time independent of the size of the state.
 */
export function violationsIn(
  state: FleetState,
  { tasks, members, proposals }: Touched,
  since: readonly LedgerEvent[],
): string[] {
  const found: string[] = [];
  const check = (holds: boolean, what: string): void => {
    if (!holds) found.push(what);
  };
  for (const id of tasks) {
    const task = state.tasks.get(id);
    if (task !== undefined) checkTask(state, task, check);
  }
  for (const id of members) {
    const member = state.members.get(id);
    if (member !== undefined) checkMember(state, member, check);
  }
  if (members.size > 0) checkUnlisted(state, check);
  checkFeatures(state, check, { tasks, members, proposals, events: since });
  if (since.some(({ type }) => type === 'term.started')) checkTerms(state, check);
  checkTotals(state, check);
  checkSlots(state, since, check);
  return found;
}

const activeStatuses: readonly TaskStatus[] = ['assigned', 'running', 'cancelling'];

function checkTask(state: FleetState, task: Task, check: InvariantCheck): void {
  const { spec, status, attempts } = task;
  const what = `task ${spec.id} (${status})`;
  const current = currentAttempt(task);
  const isActive = activeStatuses.includes(status);
  check(isOneOf(endStatuses, status) === isEnded(task), `${what}: endedAt is ${String(task.endedAt)}`);
  check(status !== 'scheduled' || task.dueAt !== null, `${what}: has no due time`);
  check(
    status === 'failed' || isDaemon(spec) || task.failures <= spec.maxRetries,
    `${what}: ${task.failures} failures`,
  );
  check((status === 'failed') === (task.error !== null), `${what}: error is ${JSON.stringify(task.error)}`);
  check(task.ordinal < state.tasksCreated, `${what}: ordinal ${task.ordinal} of ${state.tasksCreated}`);

  check(task.valueBytes === valuesIn(task), `${what}: valueBytes wrongly says ${task.valueBytes} bytes`);
  check((current?.attempt ?? 0) === task.attempt, `${what}: latest attempt is not ${task.attempt}`);
  attempts.forEach((attempt, i) => {
    const name = `${what}, attempt ${attempt.attempt}`;
    const before = attempts[i - 1];
    if (before !== undefined)
      check(before.attempt + 1 === attempt.attempt, `${name}: follows ${before.attempt}`);
    const isOpen = attempt === current && isActive;
    check((attempt.endedAt === null) === isOpen, `${name}: endedAt is ${String(attempt.endedAt)}`);
    check((attempt.end === null) === isOpen, `${name}: end is ${String(attempt.end)}`);
    check((attempt.end === 'lost') === (attempt.loss !== null), `${name}: loss is ${String(attempt.loss)}`);
    checkTimes(state, attempt, name, check);
  });
  checkDaemon(task, what, check);
  const { agent, expiresMs } = spec.options ?? {};
  // The attempt that evaluated the defaults was assigned without them.
  const isDefaulted = task.defaultedIn === task.attempt;
  if (agent !== undefined && !isDefaulted)
    check((current?.agent ?? agent) === agent, `${what}: is for ${agent}, but ran elsewhere`);
  // A workflow outlives the default expiry of a broadcast, and may complete in its cleanup.
  const mayOutlive =
    task.durable !== undefined && (task.defaultExpiresMs !== undefined || status === 'completed');
  const mayExpire = task.durable?.cleanup === undefined && !hasActorState(task) && !mayOutlive;
  if (expiresMs !== undefined && current !== undefined && mayExpire && !isDefaulted)
    check(
      current.assignedAt < (task.retriedAt ?? task.submittedAt) + expiresMs,
      `${what}: was assigned after it expired`,
    );
  check(status !== 'assigned' || current?.startedAt === null, `${what}: has started`);
  check(status !== 'running' || current?.startedAt !== null, `${what}: has not started`);

  if (isActive) {
    const holder = current === undefined ? undefined : state.members.get(current.agent);
    check(holder?.held.has(spec.id) === true, `I4: ${what}: ${String(current?.agent)} does not hold it`);
    check(holder?.incarnation === current?.incarnation, `${what}: its agent is another incarnation`);
  }
  const approval = spec.proposal === null ? undefined : state.proposals.get(spec.proposal);
  if (approval === undefined) return;
  check(
    (status === 'awaiting_approval') === (approval.status === 'open'),
    `${what}: its proposal is ${approval.status}`,
  );
  if (task.attempt > (task.typeApproval?.attempt ?? 0))
    check(approval.status === 'approved', `${what}: ran, its proposal is ${approval.status}`);
}

function checkDaemon(task: Task, what: string, check: InvariantCheck): void {
  const { spec, status, daemon } = task;
  check(
    isDaemon(spec) === (daemon !== undefined),
    `${what}: its option and its state disagree on whether it is a daemon`,
  );
  if (daemon === undefined) return;
  check(!mustRunAlone(task), `${what}: is a daemon, and must run alone`);
  check(daemon.move === undefined || status === 'assigned' || status === 'running', `${what}: is moving`);
  const isStopping = daemon.move !== undefined || status === 'cancelling';
  check(isStopping === (daemon.stopBy !== undefined), `${what}: must stop by ${String(daemon.stopBy)}`);
}

function checkTimes(state: FleetState, attempt: Attempt, name: string, check: InvariantCheck): void {
  const { assignedAt, startedAt, endedAt } = attempt;
  const times = [assignedAt, startedAt, endedAt, state.at].filter((each) => each !== null);
  check(
    times.every((each, i) => i === 0 || each >= (times[i - 1] ?? 0)),
    `${name}: times out of order: ${times.join(', ')}`,
  );
  check(attempt.fencingToken <= state.fencingToken, `${name}: token of a later term`);
  check(
    attempt.attemptToken >= attempt.fencingToken && attempt.attemptToken <= state.sequence,
    `${name}: attempt token ${attempt.attemptToken} is outside its term`,
  );
}

function checkMember(state: FleetState, member: Member, check: InvariantCheck): void {
  const what = `member ${member.id} (${member.status})`;
  check(member.status !== 'suspect', `${what}: the status suspect must not be stored`);
  check(isPresent(member) || usedSlots(member) === 0, `${what}: still has ${usedSlots(member)} slots`);
  for (const id of member.held) {
    const task = state.tasks.get(id);
    const isHolder =
      task !== undefined && activeStatuses.includes(task.status) && currentAttempt(task)?.agent === member.id;
    check(isHolder, `I4: ${what}: holds task ${id}, which is not its own`);
  }
  for (const key of member.lingering) {
    const { id, attempt } = partsOfKey(key);
    const task = state.tasks.get(id);
    const ended = task?.attempts.find((each) => attemptKey(task.spec.id, each.attempt) === key);
    const mayLinger =
      ended === undefined ||
      ended.end === 'timedOut' ||
      ended.loss === 'excused' ||
      (ended.end === 'returned' && task?.daemon !== undefined) ||
      (state.format >= introducedIn.forcedCancellation &&
        (ended.end === 'lost' || ended.end === 'cancelled'));
    check(mayLinger, `${what}: lingers in attempt ${attempt} of ${id}`);
  }
  const recounted = { ...member };
  recountPools(state, recounted);
  check(
    recounted.workflows === member.workflows && recounted.actors === member.actors,
    `${what}: counts ${member.workflows ?? 0} workflows and ${member.actors ?? 0} actors`,
  );
  const others = [...member.held].filter((id) => {
    const spec = state.tasks.get(id)?.spec;
    return !isDaemon(spec) || runningRoleOf(spec ?? {}) !== undefined;
  });
  check(
    others.length + (member.daemons ?? 0) === member.held.size,
    `${what}: counts ${String(member.daemons)} daemons`,
  );
  const latest = others.at(-1) ?? null;
  check(
    member.apart === null || member.apart === latest,
    `${what}: was given ${String(latest)} beside a task that must run alone`,
  );
}

/** The retained terms are consecutive and end with the current one. */
function checkTerms(state: FleetState, check: InvariantCheck): void {
  const { terms, term, leader, fencingToken, leaderSince } = state;
  // Fewer are kept after a snapshot of format 1, which holds only its own term.
  check(terms.length <= Math.min(term, TERMS_MAX), `${terms.length} terms are kept of ${term}`);
  const last = terms.at(-1);
  const isPresent =
    last === undefined
      ? leader === null
      : last.leader === leader?.id && last.sequence === fencingToken && last.startedAt === leaderSince;
  check(isPresent, `the last term that is kept is not that of ${String(leader?.id)}`);
  terms.forEach((each, i) => {
    check(each.term === term - terms.length + 1 + i, `term ${each.term} is out of order`);
    const before = terms[i - 1];
    const isLater =
      before === undefined || (before.sequence < each.sequence && before.startedAt <= each.startedAt);
    check(isLater, `term ${each.term} starts before its predecessor`);
  });
}

function checkEmptied(state: FleetState, check: InvariantCheck): void {
  const emptied = [...state.members.values()].filter((member) => waitingAloneOn(state, member) !== null);
  check(
    emptied.length <= 1,
    `${emptied.map(({ id }) => id).join(', ')} are reserved for isolated tasks at the same time`,
  );
}

function checkUnlisted({ unlisted, members, removed, format }: FleetState, check: InvariantCheck): void {
  const max = format >= introducedIn.unlistedMembers ? UNLISTED_MAX : 0;
  check(unlisted.size <= max, `${unlisted.size} members are unlisted in format ${format}`);
  for (const { id, incarnation, status, held, lingering } of unlisted.values()) {
    check(!members.has(id) && !removed.has(incarnation), `unlisted member ${id} has joined or was removed`);
    check(status === 'dead', `unlisted member ${id} is ${status}`);
    check(held.size + lingering.size === 0, `unlisted member ${id} holds work`);
  }
}

function checkRemoved({ members, removed, at }: FleetState, check: InvariantCheck): void {
  for (const [incarnation, { id, expiresAt }] of removed) {
    check(members.get(id)?.incarnation !== incarnation, `member ${id} was removed`);
    check(expiresAt > at, `the removal of ${id} has expired`);
  }
}

/** I5. */
function checkCounts(state: FleetState, check: InvariantCheck): void {
  const { counts } = state;
  const tasks = tallyOf([...state.tasks.values()].map((task) => task.status));
  const proposals = tallyOf([...state.proposals.values()].map((each) => each.status));
  const types = tallyOf([...state.tasks.values()].map((task) => task.spec.type));
  tasks.set('suspended', (tasks.get('suspended') ?? 0) + state.coldTasks);
  for (const each of state.coldTypes.values()) types.set(each.type, (types.get(each.type) ?? 0) + each.tasks);
  const compare = (
    what: string,
    recorded: Iterable<[string, number]>,
    counted: ReadonlyMap<string, number>,
  ): void => {
    const names = new Set([...new Map(recorded).keys(), ...counted.keys()]);
    for (const name of names) {
      const [one, other] = [new Map(recorded).get(name) ?? 0, counted.get(name) ?? 0];
      check(one === other, `I5: ${what} ${name}: counted ${other}, counts say ${one}`);
    }
  };
  compare('tasks', Object.entries(counts.tasks), tasks);
  compare('proposals', Object.entries(counts.proposals), proposals);
  compare('type', counts.tasksByType, types);
  check(counts.leaderChanges <= counts.elections, 'more changes of leader than elections');
  check(counts.elections === state.term, `${counts.elections} elections in ${state.term} terms`);
}

/** I5, for lifetime counters. */
function checkTotals(state: FleetState, check: InvariantCheck): void {
  const { counts } = state;
  const { outcomes, decisions, retriedByHand, tasksDropped, proposalsDropped } = counts;
  const compare = (what: string, recorded: number, counted: number): void => {
    if (recorded !== counted) check(false, `I5: ${what}: counted ${counted}, counts say ${recorded}`);
  };
  compare(
    'tasks submitted',
    state.tasksCreated,
    state.tasks.size + state.coldTasks + state.archivedRuns + tasksDropped,
  );
  compare(
    'ends of tasks',
    sum(outcomes),
    state.ended.size +
      state.failed.size +
      state.runs.size +
      state.failedRuns.size +
      state.failedActors.size +
      state.archivedRuns +
      tasksDropped +
      retriedByHand,
  );
  compare('proposals opened', state.proposalsCreated, state.proposals.size + proposalsDropped);
  compare('decisions', sum(decisions), state.proposals.size - counts.proposals.open + proposalsDropped);
  checkEver(outcomes, counts.tasks, check);
  checkEver(decisions, counts.proposals, check);
}

function checkEver<K extends string>(
  ever: Readonly<Record<K, number>>,
  kept: Readonly<Record<NoInfer<K>, number>>,
  check: InvariantCheck,
): void {
  for (const name in ever) {
    if (ever[name] < kept[name])
      check(false, `I5: ${ever[name]} were ${name} in total, but ${kept[name]} are kept`);
  }
}

function sum(numbers: Readonly<Record<string, number>>): number {
  let total = 0;
  for (const name in numbers) total += numbers[name] ?? 0;
  return total;
}

/** The retention queues hold exactly the ended tasks, oldest first. */
function checkKept(state: FleetState, check: InvariantCheck): void {
  check(
    isAscending(state.tasks.heads().map(({ ordinal }) => ordinal)),
    'the tasks are not in the order of their submission',
  );
  const ended = [...state.tasks.values()].filter(isEnded);
  for (const queue of endedQueues) {
    const ids = state[queue];
    const own = ended.filter((task) => queueOf(state, task) === queue);
    check(isEach(ids, own), `${ids.size} of ${own.length} ended tasks wait to be dropped`);
    const ends = [...ids].map((id) => state.recalledRuns.get(id)?.at ?? state.tasks.get(id)?.endedAt ?? 0);
    check(isAscending(ends), `ended tasks do not wait in the order of their ends: ${ends.join(', ')}`);
  }
}

/** I5, for byte totals. */
function checkBytes(state: FleetState, check: InvariantCheck): void {
  const counted = measured(state);
  for (const name of ['kept', ...endedQueues, 'decided'] as const) {
    const [recorded, right] = [state.bytes[name], counted[name]];
    check(recorded === right, `I5: bytes ${name}: counted ${right}, the sum says ${recorded}`);
  }
}

function tallyOf(names: readonly string[]): Map<string, number> {
  const counted = new Map<string, number>();
  for (const name of names) counted.set(name, (counted.get(name) ?? 0) + 1);
  return counted;
}

/** No assignment exceeds an agent's slots. An agent whose profile changed afterwards is exempt, since its slots may have shrunk. */
function checkSlots(state: FleetState, since: readonly LedgerEvent[], check: InvariantCheck): void {
  const changedLater = new Set<string>();
  for (const event of [...since].reverse()) {
    // It takes back a slot that an earlier assignment may have used.
    if (event.type === 'hang.ended') return;
    if (event.type === 'member.updated' || event.type === 'member.joined') changedLater.add(event.id);
    if (event.type !== 'task.assigned') continue;
    const member = state.members.get(event.agent);
    if (member === undefined || changedLater.has(member.id)) continue;
    const pool = poolOf(member.profile, state.tasks.peek(event.id)?.spec.type ?? '');
    const [used, slots] = [
      usedIn(member, pool),
      slotsIn(member.profile, pool) + addedSlots(state, member, pool),
    ];
    check(used <= slots, `member ${member.id} was given ${used} for ${slots} slots`);
  }
}
