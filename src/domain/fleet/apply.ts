/**
 * The only code that changes fleet state. It handles every ledger event and is deterministic: it uses no clock, randomness or
 * settings. Status changes follow the charts (I3); an event that matches no transition breaks an invariant.
 */
import { lowerReminders, resumeReminders } from '../messages/messages-feature.ts';
import { applyLowered } from '../versions/apply-versions.ts';
import { assert, InvariantBroken, present } from '../../lib/assert.ts';
import { firstEntry } from '../../lib/first-entry.ts';
import { applyMember } from '../members/apply-member.ts';
import { applyFormatRaised } from './apply-format.ts';
import { eraseDropped } from '../retention/erasure-feature.ts';
import { removeTask } from './remove-task.ts';
import { applyTask } from './apply-task.ts';
import { keyBytes } from '../base/bytes.ts';
import type { Entry, EntryContext, EventOf, LedgerEvent } from '../base/events.ts';
import { FORMAT_UNRAISED } from '../../migrations/old-formats.ts';
import { NewerFormat } from '../formats/format.ts';
import { expireKeys, remember, reviewMessageKeysOf } from '../keys/key-lifetimes.ts';
import { applyFeatureEvent } from './features.ts';
import { attemptKey, noteCompany, TERMS_MAX, type FleetState } from '../base/state.ts';
import type { Charts } from '../base/transitions.ts';
import { sweepWindows } from '../limits/apply-starts.ts';
import { forgetScopes } from '../limits/lingering.ts';
import { applyOutput } from '../output/record-output.ts';
import { keepIncident } from '../incidents/keep-incident.ts';
import { applyCallDropped } from '../tasks/drop-call.ts';
import { applyMoving, applyStabilized } from '../tasks/apply-daemon.ts';
import { countLingering } from '../base/pool-counts.ts';
import { guardingColdTasks, isGuarding } from '../base/cold-tasks.ts';

/** A gap between terms this long means that the fleet was stopped: an election takes less. */
const STOPPED_MS = 10_000;

/** Applies a whole entry. The caller has checked genesis, term and chain. */
export function applyEntry(state: FleetState, entry: Entry, sequence: number, charts: Charts): void {
  state.tasks.compress();
  beginEntry(state, { sequence, term: entry.term, at: entry.at, events: entry.events });
  const author = leaderOf(entry);
  for (const event of entry.events) apply(state, event, author, charts);
}

/** Advances the state to a new entry, to which the following events belong. */
export function beginEntry(state: FleetState, context: EntryContext): void {
  if (state.coldTasks > 0 && !isGuarding(state)) {
    guardingColdTasks(state, beginEntry.bind(null, state, context));
    return;
  }
  if (context.sequence !== state.sequence + 1)
    throw new InvariantBroken(`entry ${context.sequence} after ${state.sequence}`);
  if (!(context.at >= state.at))
    throw new InvariantBroken(`ledger time went back from ${state.at} to ${context.at}`);
  if (context.term > state.term) allowForStop(state, context.at - state.at);
  state.sequence = context.sequence;
  state.at = context.at;
  expire(state.requests, context.at, (key, remembered) => {
    state.bytes.kept -= keyBytes(key, remembered);
  });
  if (!beginsHeldTerm(state, context)) expireKeys(state);
  expire(state.removed, context.at);
  if (state.limits.size > 0) sweepWindows(state);
}

/** The hold is not in the state yet, and must already keep the keys whose time has passed since the backup. */
function beginsHeldTerm(state: FleetState, { term, events }: EntryContext): boolean {
  return term > state.term && events?.some(({ type }) => type === 'fleet.held') === true;
}

/**
 * Extends request keys by the length of a full stop. The process that restarts the fleet may have a wrong clock, which would
 * expire the keys and let a retried call run twice. Idempotency keys are not extended, because they are used for new calls.
 */
function allowForStop({ requests }: FleetState, ms: number): void {
  if (ms < STOPPED_MS) return;
  for (const [key, value] of requests) requests.set(key, { ...value, expiresAt: value.expiresAt + ms });
}

export interface Author {
  readonly term: number;
  readonly id: Entry['leader'];
  readonly incarnation: Entry['incarnation'];
  readonly genesis: string;
}

export function leaderOf(entry: Entry): Author {
  return { term: entry.term, id: entry.leader, incarnation: entry.incarnation, genesis: entry.genesis };
}

/** Terms, members and tasks are in the switch, since tasks are the hot path. Other events belong to a feature. */
export function apply(state: FleetState, event: LedgerEvent, author: Author, charts: Charts): void {
  if (state.coldTasks > 0 && !isGuarding(state)) {
    guardingColdTasks(state, apply.bind(null, state, event, author, charts));
    return;
  }
  switch (event.type) {
    case 'term.started':
      startTerm(state, event, author);
      break;
    case 'term.handedOver':
      state.handover = event.reason;
      break;
    case 'format.raised':
      applyFormatRaised(state, event);
      break;
    case 'member.joined':
    case 'member.updated':
    case 'member.draining':
    case 'member.resumed':
    case 'member.left':
    case 'member.died':
    case 'member.forgotten':
    case 'member.removed':
      applyMember(state, event, charts.member);
      if (event.type === 'member.died') keepIncident(state, event);
      break;
    case 'request.accepted': {
      const { tasks, receipts } = event;
      remember(state, event.request, receipts === undefined ? { tasks } : { tasks, receipts });
      break;
    }
    case 'task.submitted':
      applyTask(state, event, charts.task);
      if (event.key !== undefined) remember(state, event.key, { tasks: [event.task.id] });
      break;
    case 'task.lowered':
      applyLowered(state, event);
      lowerReminders(state, event.id, event.version);
      break;
    case 'task.moving':
      applyMoving(state, event);
      break;
    case 'task.stabilized':
      applyStabilized(state, event);
      break;
    case 'task.callDropped':
      applyCallDropped(state, event);
      reviewMessageKeysOf(state, present(state.tasks.get(event.id), 'task ', event.id));
      resumeReminders(state, event.id);
      break;
    case 'task.approved':
    case 'task.defaulted':
    case 'task.due':
    case 'task.assigned':
    case 'task.started':
    case 'task.completed':
    case 'task.attemptFailed':
    case 'task.attemptLost':
    case 'task.attemptReturned':
    case 'task.attemptResumed':
    case 'task.failed':
    case 'task.cancelling':
    case 'task.cancelled':
    case 'task.retried':
      applyTask(state, event, charts.task);
      break;
    case 'tasks.dropped':
      for (const id of event.ids) removeTask(state, id);
      state.counts.tasksDropped += event.ids.length;
      if (event.isEarly === true)
        state.counts.tasksDroppedEarly = (state.counts.tasksDroppedEarly ?? 0) + event.ids.length;
      eraseDropped(state);
      break;
    case 'attempt.wrote':
      applyOutput(state, event);
      break;
    case 'attempt.released': {
      const member = state.members.get(event.agent);
      const key = attemptKey(event.id, event.attempt);
      if (member?.lingering.delete(key) === true) {
        countLingering(state, member, key, -1);
        noteCompany(member, state.at);
      }
      forgetScopes(state, event.agent, [key]);
      break;
    }
    default:
      if (!applyFeatureEvent(state, event, charts))
        throw new NewerFormat(`ledger entry ${state.sequence} (event ${event.type})`);
      if (event.type === 'archive.dropped' || event.type === 'proposals.dropped') eraseDropped(state);
  }
}

function startTerm(state: FleetState, event: EventOf<'term.started'>, author: Author): void {
  assert(author.term === state.term + 1, `term ${author.term} after ${state.term}`);
  const { counts } = state;
  counts.elections += 1;
  if (state.leader?.id !== author.id) counts.leaderChanges += 1;
  if (event.cause === 'leader.gone' || event.cause === 'leader.silent') counts.reElections += 1;
  if (state.genesis === '') state.genesis = author.genesis;
  state.format = event.format ?? Math.max(state.format, FORMAT_UNRAISED);
  state.term = author.term;
  state.fencingToken = state.sequence;
  state.previousLeader = state.leader;
  state.leader = { id: author.id, incarnation: author.incarnation };
  state.previousHandover = state.handover;
  state.handover = null;
  state.leaderSince = state.at;
  const { cause, candidates, durationMs, vacancyMs } = event;
  state.lastElection = { cause, candidates, durationMs };
  const { term, sequence, at: startedAt } = state;
  state.terms = [
    ...state.terms.slice(1 - TERMS_MAX),
    { term, leader: author.id, sequence, startedAt, cause, vacancyMs },
  ];
}

/** All values of one map have the same lifetime, so insertion order is expiry order. */
function expire<K, V extends { readonly expiresAt: number }>(
  remembered: Map<K, V>,
  at: number,
  gone?: (key: K, value: V) => void,
): void {
  for (let first = firstEntry(remembered); first !== undefined; first = firstEntry(remembered)) {
    const [key, value] = first;
    if (value.expiresAt > at) return;
    remembered.delete(key);
    gone?.(key, value);
  }
}
