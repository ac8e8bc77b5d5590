/** The text of an explanation: what a task is waiting for, and the remedy. */
import { departureText, remediedOf, remediesFor } from '../../divergence/divergence-text.ts';
import { isDiverged, type DivergenceRecord } from '../../workflows/workflow-state.ts';
import { namesAndRest } from '../../../lib/name-list.ts';
import { ranVersion } from '../../versions/task-versions.ts';
import { assertNever } from '../../../lib/assert.ts';
import { errorText, UNFINISHED_CLEANUP } from '../../base/error-text.ts';
import type { Clauses, AskedPeople, RunProgress, Wait } from './explanation.ts';
import { emptiedFor } from '../../tasks/running-alone.ts';
import { deliveriesToTask, hasRacingTimer } from '../../sources/delivered-until.ts';
import { pauseOfTask } from '../../pauses/pauses.ts';
import { currentAttempt, slotsBesideDaemons, type Task } from '../../base/state.ts';
import { expiryOf } from '../../tasks/expiry.ts';
import { awaitingRetry } from '../../tasks/refused-messages.ts';
import { idleEndOf } from '../../tasks/idle-actors.ts';
import { cleanupDeadlineOf, isCleanupPaused } from '../../tasks/cleanup.ts';
import { duration } from '../../../lib/duration.ts';
import { counted } from '../../../lib/counted.ts';
import type { WorkflowState } from '../../workflows/workflow-state.ts';
import { runningStepsText } from '../../workflows/running-steps-text.ts';
import { triesOf } from '../../workflows/workflow-outline.ts';
import { nameRecordOf } from '../../workflows/names.ts';
import { currentCallOf, numberAndMethodOf } from '../../workflows/current-call.ts';
import { isSourceTask } from '../../base/source.ts';
import { moveReasons, progressTimeoutOf } from '../../base/daemon.ts';
import { unprovenUpgradeOf } from '../../tasks/decide-daemons.ts';
import { standstillOf, standstillText } from './standstill.ts';
import type { TaskId } from '../../base/ids.ts';
import { mayTryEarly } from '../../tasks/early-tries.ts';
import { failingText } from '../../workflows/failing-text.ts';
import {
  daemonHint,
  formatWait,
  hookText,
  pendingWait,
  placementWait,
  scheduledWait,
  span,
  waitOf,
  type WordedWait,
} from './waits.ts';
import type { Facts } from './facts.ts';
import { hasPendingUndos } from '../../workflows/undos.ts';
import { noteOf } from '../../workflows/stored-waits.ts';
import { undosText } from '../../workflows/undo-views.ts';
import { finishingText } from '../../tasks/finishing-text.ts';
import { given } from '../../base/fields.ts';

export function explanationText(facts: Facts): string {
  return [situationText(facts), ...notesOn(facts)].join('; ');
}

/** Undefined unless the task waits for something that the explanation has no other field for. */
export function waitIn(facts: Facts): Wait | undefined {
  const wait = wordedWaitIn(facts);
  return wait && { code: wait.code, cause: wait.cause, notes: [...wait.notes, ...notesOn(facts)] };
}

export function clausesIn(facts: Facts): Clauses | undefined {
  const { task, proposal } = facts;
  if (task.status === 'cancelled')
    return cleanupErrorOf(task) === null ? undefined : { warning: explanationText(facts) };
  if (isHeld(facts) || isDiverged(task)) return undefined;
  const [wakes, call] = [isOverdue(facts) ? undefined : wakesText(facts), callText(facts)];
  if ((wakes ?? call) === undefined) return undefined;
  const line = [wakes ?? statusText(facts), expiryText(facts) ?? [], notesOn(facts)].flat().join('; ');
  if (wakes === undefined) return given({ why: line, call });
  return given({ wakes: line, call, vote: proposal === null ? undefined : approvalText(facts) });
}

function wordedWaitIn(facts: Facts): WordedWait | undefined {
  const { task } = facts;
  if (isHeld(facts)) return waitOf('held', '', HELD);
  if (isDiverged(task)) return waitOf('diverged', '', 'it has diverged from its code');
  if (task.status === 'pending') return pendingWait(facts);
  if (task.status === 'scheduled') return scheduledWait(facts);
  if (task.status === 'suspended') return suspensionWait(facts);
  return task.status === 'assigned' ? aloneWait(facts) : undefined;
}

function isHeld({ state, task }: Facts): boolean {
  return state.hold !== null && task.endedAt === null && !isSourceTask(task.spec);
}

const HELD = 'the fleet is held after a restore, so no work starts and no timer fires';

function notesOn(facts: Facts): string[] {
  const notes = [upgradeText(facts), refusedText(facts), triedAgainText(facts), undosText(facts.task)].filter(
    (each) => each !== '',
  );
  const standstill = facts.streamWait?.isCertain === true ? null : standstillOf(facts.task, facts);
  if (standstill === null) return notes;
  return [
    ...notes,
    `it has been ready for at least ${duration(facts.now - standstill.since)}, and ${standstillText(standstill)}`,
  ];
}

function aloneWait({ state, task }: Facts): WordedWait | undefined {
  const emptied = emptiedFor(state, task);
  if (emptied === null) return undefined;
  const cause = `waits to run alone: ${emptied.id} is reserved for it, and still runs ${slotsBesideDaemons(emptied) - 1} more`;
  return waitOf('alone', '', cause, daemonHint(task));
}

/** The text of a task in its backoff has the error already. */
function triedAgainText({ state, task, failing }: Facts): string {
  if (failing === undefined || isDiverged(task) || state.hold !== null) return '';
  const { id } = task.spec;
  const work = task.status === 'scheduled' ? [] : [failingText(failing, id)];
  const paused = state.tasks.peek(failing.id as TaskId);
  const mayEnd = paused !== undefined && mayTryEarly(paused);
  return [...work, ...(mayEnd ? [`\`conclave retry ${id} --now\` ends the pause`] : [])].join('; ');
}

function situationText(facts: Facts): string {
  // Every other text would promise a time or an agent.
  if (isHeld(facts)) return heldText(facts.task);
  if (isDiverged(facts.task)) return divergedText(facts);
  const deadline = cleanupDeadlineOf(facts.task);
  if (deadline !== null) {
    const cause = facts.task.durable?.cleanup?.expiry === undefined ? 'was cancelled' : 'has expired';
    if (facts.task.durable?.cleanup?.countsFrom === null)
      return `${cause}, and its cleanupMs counts once its cancelled descendants have ended: it ${statusText(facts)}`;
    if (isCleanupPaused(facts.task))
      return `${cause}, and its cleanupMs counts from the resume: it ${statusText(facts)}`;
    return `${cause} and is cleaning up, for ${span(deadline - facts.now)} more at most: it ${statusText(facts)}`;
  }
  const call = callText(facts);
  const rest = expiryText(facts) ?? (call === undefined ? undefined : `it has been in call ${call}`);
  return rest === undefined ? statusText(facts) : `${statusText(facts)}; ${rest}`;
}

function expiryText({ state, task, now }: Facts): string | undefined {
  const expiry = expiryOf(state, task);
  if (expiry === null) return undefined;
  const left = span(expiry - now);
  return idleEndOf(task) === null
    ? `it expires in ${left}`
    : `without a call, it ends in ${left} (idleMs), and its state goes`;
}

function refusedText({ state, task }: Facts): string {
  const { length } = task.endedAt === null ? awaitingRetry(state, task) : [];
  return length === 0 ? '' : `its schema has refused ${counted(length, 'message')}, listed under failures`;
}

function noteText(durable: Task['durable']): string {
  const note = noteOf(durable);
  return note === null ? '' : ` (${note})`;
}

function heldText({ status, durable }: Task): string {
  const sent = durable?.sent ?? 0;
  const unread = sent === 0 ? '' : `, with ${counted(sent, 'unread message')}`;
  return `is ${status.replace('_', ' ')}${noteText(durable)}${unread}: ${HELD}; to go on: conclave resume '*'`;
}

/** Completes "it has been in call …", if the task is an actor in a call. */
function callText({ task, run, now }: Facts): string | undefined {
  const current = task.status === 'cancelling' ? null : currentCallOf(task);
  if (current === null) return undefined;
  const { call, since, waiting } = current;
  const behind = waiting === 0 ? '' : `, with ${counted(waiting, 'call')} behind it`;
  const label = `${numberAndMethodOf(call)} for ${span(now - since)}${behind}`;
  if (task.durable?.callDroppedAt !== undefined) return `${label}; that call has been dropped`;
  const drop = `\`conclave retry ${task.spec.id} --skip --call ${call.number}\``;
  // A restart cannot end a wait of the call, which occupies no agent.
  const restart =
    task.status === 'running' && run !== null
      ? `if it hangs, first restart agent ${run.agent}, and the call goes on after its saved steps; if it can never end, `
      : '';
  return `${label}; ${restart}${drop} drops that call and its changes to the state, although the effects of its steps ${hasPendingUndos(task) ? 'without an undo ' : ''}stay`;
}

function divergedText(facts: Facts): string {
  const { task, state, now } = facts;
  const cleanup = task.durable?.cleanup;
  const divergence = task.durable?.divergence as DivergenceRecord;
  const { agent, since } = divergence;
  const expiry = expiryOf(state, task);
  const remedies = remediesFor(remediedOf(task), divergence);
  const clauses = [
    `has been diverged from its code for ${span(now - since)}: on ${agent}, ${departureText(divergence)}`,
    task.status !== 'suspended' ? `it ${statusText(facts)}` : offersText(facts, divergence),
    cleanup === undefined
      ? []
      : `it ${cleanup.expiry === undefined ? 'was cancelled' : 'has expired'}, and cleans up once some code follows it, unless \`conclave cancel ${task.spec.id} --force\` ends it`,
    expiry === null ? [] : `it expires in ${span(expiry - now)}`,
  ];
  return `${clauses.flat().join('; ')}. To fix: ${remedies.join('; or ')}`;
}

function offersText(facts: Facts, { offerAt }: DivergenceRecord): string {
  const { task, state, now } = facts;
  const pause = pauseOfTask(state, task.spec);
  if (pause !== undefined) return `it is offered to no agent while ${pause.name} is paused`;
  if (facts.lack !== null) return `it is offered to no agent, and ${formatWait(placementWait(facts))}`;
  const again = offerAt > now ? `in ${span(offerAt - now)}` : 'once a capable agent has capacity';
  return `it is offered to each agent that has not declined it, and again ${again}`;
}

function statusText(facts: Facts): string {
  const { task } = facts;
  switch (task.status) {
    case 'awaiting_approval':
      return approvalText(facts);
    case 'scheduled':
      return formatWait(scheduledWait(facts));
    case 'pending':
      return formatWait(pendingWait(facts));
    case 'assigned': {
      const alone = aloneWait(facts);
      if (alone !== undefined) return formatWait(alone);
      return `is assigned to ${runText(facts)}; its handler has not reported that it started`;
    }
    case 'suspended':
      return formatWait(suspensionWait(facts));
    case 'running':
      return `runs on ${runText(facts)}${task.daemon === undefined ? stepsText(facts) : moveText(facts)}`;
    case 'cancelling':
      return `is being cancelled: the handler on ${runText(facts)} was told to stop and has not ended yet`;
    case 'completed':
      if (task.durable?.successor !== undefined) return `continues as task ${task.durable.successor}`;
      return `was completed by ${currentAttempt(task)?.agent ?? 'nobody'}${hasWaited(task) ? '' : ` in attempt ${task.attempt}`}`;
    case 'failed':
      if (task.spec.refused !== undefined)
        return `keeps a message that task ${task.spec.refused.id} has refused: ${errorText(task.error)}`;
      return [`has failed${triesText(task)}: ${errorText(task.error)}`, hookText(facts)].flat().join('; ');
    case 'cancelled':
      return cancelledText(task);
    default:
      return assertNever(task.status);
  }
}

/** A cancelled task has no error of its own, so that of its cleanup is on its last attempt. */
function cleanupErrorOf(task: Task): Task['error'] {
  return task.durable?.cleanup === undefined ? null : (currentAttempt(task)?.error ?? null);
}

function cancelledText(task: Task): string {
  const error = cleanupErrorOf(task);
  const text =
    error === null ? `was cancelled${triesText(task)}` : `${UNFINISHED_CLEANUP}: ${errorText(error)}`;
  if (task.unfinished === undefined) return text;
  return `${text}; it is unfinished, and a retry with \`finish\` ${finishingText(task.unfinished)}`;
}

function approvalText({ proposal, now }: Facts): string {
  if (proposal === null) return 'waits for the approval of the fleet';
  const { id, approve, reject, abstain, notVoted, awaited, people, deadlineAt, obstacle = '' } = proposal;
  const missing = notVoted === 0 ? '' : ` (${namesAndRest(awaited, notVoted)})`;
  const votes = `${approve} for, ${reject} against, ${abstain} abstained, ${notVoted} not voted${missing}`;
  const hasFleet = approve + reject + abstain + notVoted > 0;
  const [whom, how] =
    people === null
      ? ['the fleet', votes]
      : hasFleet
        ? ['people and the fleet', `people: ${peopleText(people)}; fleet: ${votes}`]
        : ['people', peopleText(people)];
  return `waits for the approval of ${whom} by proposal ${id}: ${how}${obstacle}; decided in ${span(deadlineAt - now)} at the latest`;
}

function peopleText({ approve, approvals, awaited }: AskedPeople): string {
  const missing = awaited.length === 0 ? '' : `, waiting for: ${namesAndRest(awaited)}`;
  return `${approve} of ${approvals} needed approvals${missing}`;
}

/** The clause for a daemon that is down on a new version, or an empty string. A lack of that version has its own remedy. */
function upgradeText({ task, now, lack }: Facts): string {
  const { status, spec } = task;
  const upgrade = unprovenUpgradeOf(task, now);
  const isDown =
    status === 'scheduled' || status === 'failed' || (status === 'pending' && lack?.kind !== 'version');
  if (upgrade === undefined || !isDown) return '';
  const lowering = `conclave lower-version ${spec.type} ${upgrade.from}`;
  return `it has not been stable on its new version ${ranVersion(task)}: to go back, stop that version's agents and run \`${lowering}\``;
}

function moveText({ task, now }: Facts): string {
  const { move, stopBy = now } = task.daemon ?? {};
  if (move === undefined) return '';
  return `; ${moveReasons[move.cause]}, and its handler has ${span(stopBy - now)} left to stop`;
}

function runText({ run, now, task }: Facts): string {
  if (run === null) return 'an agent';
  const { agent, attempt, since, retriesLeft, progress } = run;
  const left = retriesLeft === 1 ? '1 retry left' : `${retriesLeft} retries left`;
  const done = progress === null ? '' : progressText(task, progress);
  const note = progress?.note ?? null;
  const number = hasWaited(task) ? '' : `, attempt ${attempt}`;
  return `${agent} for ${span(now - since)}${number}, ${task.daemon === undefined ? left : 'as a daemon'}${done}${note === null ? '' : ` (${note})`}`;
}

/** A daemon with `progressTimeoutMs` reports progress as a sign of life, so its share says nothing. */
function progressText({ spec }: Task, { share, agoMs }: RunProgress): string {
  return progressTimeoutOf(spec) === undefined
    ? `, ${Math.floor(share * 100)} % done`
    : `, with progress ${span(agoMs)} ago`;
}

function stepsText({ runningSteps = null }: Facts): string {
  if (runningSteps === null) return '';
  if (runningSteps.total === 0)
    return '; at its last heartbeat it was in no step, so it may be waiting for a limiter, a timer or I/O outside steps';
  return `; it is in ${runningSteps.total === 1 ? 'step' : 'steps'} ${runningStepsText(runningSteps)}`;
}

/** Each wait ends an attempt, so the attempt's number then says nothing about failures. */
function hasWaited({ attempts }: Task): boolean {
  return attempts.some(({ end }) => end === 'suspended');
}

function triesText(task: Task): string {
  if (task.attempt === 0) return ' before it ran';
  const tries = task.daemon === undefined ? triesOf(task.attempts) : task.attempt;
  if (tries > 1) return ` after ${tries} attempts`;
  return hasWaited(task) ? '' : ' in its first attempt';
}

// Explains what a suspended task waits for.

/** A timer that is not held back fires well within this time. */
const OVERDUE_MS = 1_000;

function suspensionWait(facts: Facts): WordedWait {
  const { state, until, now, proposal } = facts;
  const { spec, durable } = facts.task;
  const dueIn = until === null ? null : span(until - now);
  const record = nameRecordOf(state, spec);
  if (record?.next === spec.id)
    return waitOf('name', '', `waits for the end of task ${record.latest}, which has its name`);
  if ((durable?.wake ?? null) === null || durable === undefined)
    return waitOf('delay', 'is delayed; it is ', `due in ${dueIn ?? '0 ms'}`);
  const note = noteText(durable);
  const isHeld = waitsForSource(facts);
  if (until !== null && (isHeld || isOverdue(facts)))
    return waitOf(
      'wake',
      `is suspended${note}: `,
      `its timer has been due for ${span(now - until)}${isHeld ? '' : heldTimerText(facts)}`,
    );
  const reasons = wakesText(facts);
  const wakes =
    reasons === undefined ? 'nothing will wake it, so it can only be cancelled' : `it wakes ${reasons}`;
  const unread =
    durable.sent === 0 || durable.call !== undefined
      ? ''
      : `; it has ${counted(durable.sent, 'unread message')}`;
  const vote = proposal === null ? '' : `; it ${approvalText(facts)}`;
  return waitOf('wake', `is suspended${note}: `, `${wakes}${unread}${vote}`);
}

function isOverdue({ task, until, now }: Facts): boolean {
  return until !== null && now - until >= OVERDUE_MS && task.cold !== undefined;
}

function waitsForSource({ state, task, until, now }: Facts): boolean {
  if (until === null || until > now || !hasRacingTimer(task)) return false;
  return deliveriesToTask(state, task).some((each) => each.until < until);
}

/** Completes "it wakes …". */
function wakesText({ task: { durable }, until, now }: Facts): string | undefined {
  if (durable === undefined || durable.wake === null) return undefined;
  const reasons = [
    childrenText(durable),
    messagesText(durable),
    until === null ? null : `in ${span(until - now)}`,
  ];
  return reasons.filter((each) => each !== null).join(', or ') || undefined;
}

/** Only the leader knows which timers it holds back, but it has no other reason to leave one overdue. */
function heldTimerText({ state, task, lack }: Facts): string {
  const { type } = task.spec;
  const pause = pauseOfTask(state, task.spec);
  const until =
    pause !== undefined
      ? `${pause.name} is resumed`
      : lack !== null
        ? 'an agent can take it'
        : `the tasks of \`${type}\` that woke before it have run`;
  return `; a nearly full fleet (keptBytesMax) holds it back until ${until}`;
}

function childrenText({ wake, open, children }: WorkflowState): string | null {
  if (open === 0 || wake?.children === 'none') return null;
  if (open > 1)
    return wake?.children === 'all'
      ? `when all ${open} of its open children have ended`
      : `when one of its ${open} open children ends`;
  const only = [...children.values()].find(({ status }) => status === 'open');
  if (only?.kind === 'request') return `when task ${only.id} replies to its request`;
  return only?.kind === 'vote' ? 'when its vote is decided' : `when its child ${only?.id ?? ''} ends`;
}

function messagesText({ wake }: WorkflowState): string | null {
  const types = wake?.messages ?? 'any';
  if (types === 'any') return 'on any message';
  return types.length === 0 ? null : `on a message of type ${namesAndRest(types)}`;
}
