/** Why a pending or scheduled task waits: a code, the cause, and what else there is to say. */
import { waitsForHook } from '../../failure-hooks/announced-hooks.ts';
import { NAMES_MAX, namesAndRest } from '../../../lib/name-list.ts';
import { errorText } from '../../base/error-text.ts';
import type { ObstacleKind, Wait } from './explanation.ts';
import { mustRunAlone, waitingAloneOn } from '../../tasks/running-alone.ts';
import { holdText } from '../../pauses/holds.ts';
import { pauseOfTask } from '../../pauses/pauses.ts';
import { currentAttempt, type FleetState, type Task } from '../../base/state.ts';
import { RETRY_LATER, capacityWaitOf, waitsForStream } from '../../capacity/capacity-wait.ts';
import { costFailureTime } from '../order/overpriced.ts';
import { hasRunStably } from '../../base/daemon.ts';
import { textsForLack } from './rule-texts.ts';
import type { CodedObstacle, CodedVerdict } from './verdicts.ts';
import type { Facts } from './facts.ts';

/** A clause, or none. */
type Clause = string | [];

export interface WordedWait extends Wait {
  /** What precedes the cause in a sentence whose subject is the task. */
  readonly lead: string;
}

export function waitOf(code: Wait['code'], lead: string, cause: string, ...notes: Clause[]): WordedWait {
  return { code, lead, cause, notes: notes.flat() };
}

export function formatWait({ lead, cause, notes }: WordedWait): string {
  return [lead + cause, ...notes].join('; ');
}

export function pendingWait(facts: Facts): WordedWait {
  const { state, task } = facts;
  if (waitsForHook(state, task.spec))
    return waitOf('hook', '', 'waits for the end of its failure hook', hookText(facts));
  const { why, isCertain } = facts.streamWait ?? {};
  if (isCertain === true)
    return waitOf(
      'data',
      '',
      `waits for its data: ${why}`,
      'that uses no retry, and conclave doctor has the remedies',
    );
  const doubt: Clause = why === undefined ? [] : `it may be waiting for its data, since ${why}`;
  const { code, lead, cause, notes } = placementWait(facts);
  return waitOf(code, lead, cause, ...notes, aloneText(facts), aheadText(facts), doubt, daemonHint(task));
}

/** What keeps the task from an agent. */
export function placementWait(facts: Facts): WordedWait {
  const { task, limits, verdicts, state, now } = facts;
  const waits = (code: Wait['code'], cause: string, ...notes: Clause[]): WordedWait =>
    waitOf(code, 'waits: ', cause, ...notes);
  const pause = pauseOfTask(state, task.spec);
  if (pause !== undefined) {
    const { name, since, by, reason, until } = pause;
    const who = by === undefined ? '' : ` by ${by}`;
    const why = reason === undefined ? '' : `: ${reason}`;
    if (until !== undefined)
      return waits('paused', `${name} is paused for another ${span(until - now)}, as a handler asked${why}`);
    return waits(
      'paused',
      `${name} was paused${who} ${span(now - since)} ago${why}`,
      `to go on: conclave resume '${name}'`,
    );
  }
  const [hold] = limits ?? [];
  // A task that no agent could ever take has the more urgent problem.
  if (hold !== undefined && verdicts.some(({ obstacles }) => obstacles.every(({ kind }) => isPassing(kind))))
    return waits('limit', holdText(state, task, hold, now), costFailureText(state, task, now));
  if (facts.isFullOfResults === true)
    return waits(
      'capacity',
      'outcomes that clients await fill keptBytesMax, so no task starts until some are fetched',
    );
  if (facts.isHeldBack === true)
    return waits(
      'capacity',
      'the fleet is full (keptBytesMax), and starts no new run while others wait for memory',
    );
  const takers = verdicts.filter(({ canTake }) => canTake).map(({ id }) => id);
  if (takers.length > 0)
    return waitOf(
      'turn',
      'waits for its turn: ',
      `${takers.length === 1 ? takers.join() : `${takers.length} agents`} can take it`,
    );
  const { abilities, requirement, lack } = facts;
  if (abilities.length === 0 && requirement.agent === undefined)
    return waits('no_agent', 'there are no agents');
  if (lack === null) return waits('busy', busyText(verdicts));
  const texts = textsForLack(lack);
  return waits('no_agent', texts.waits(lack, requirement, verdicts), texts.remedy?.(lack, requirement) ?? []);
}

export function scheduledWait({ task, until, now }: Facts): WordedWait {
  const inTime = until === null ? 'later' : `in ${span(until - now)}`;
  const last = currentAttempt(task);
  if (last === undefined) return waitOf('delay', 'is delayed; it is ', `due ${inTime}`);
  const { attempt, error } = last;
  const wait = capacityWaitOf(task);
  if (wait !== null) {
    const what = waitsForStream(task) ? 'what it has to store' : 'the results of its steps';
    return waitOf(
      'capacity',
      '',
      `waits for room: ${error?.message ?? ''}`,
      wait === 'held' ? `${last.agent} holds ${what}` : [],
    );
  }
  if (error?.code === RETRY_LATER)
    return waitOf(
      'retry',
      '',
      `runs again ${inTime}, as its handler asked in attempt ${attempt} (${error.message})`,
      'that uses no retry',
    );
  if (task.daemon !== undefined)
    return waitOf(
      'retry',
      '',
      `starts again ${inTime}: attempt ${attempt} ${last.end === 'lost' ? 'was lost' : 'failed'} (${errorText(error)})`,
    );
  return waitOf('retry', '', `will be retried ${inTime}: attempt ${attempt} failed (${errorText(error)})`);
}

/** The clause for a task whose failure hook has not ended, if any. */
export function hookText({ task, state }: Facts): Clause {
  const { id } = task.spec;
  const [open] = state.openHooks.get(id)?.hooks ?? [];
  if (open !== undefined) return `its onFailure is the open task ${open}`;
  return state.dueHooks.has(id)
    ? 'its onFailure is submitted once the fleet has capacity and the payload can be read'
    : [];
}

/** The clause for a task that must run alone, if any. */
function aloneText({ task, state }: Facts): Clause {
  if (!mustRunAlone(task)) return [];
  for (const member of state.members.values()) {
    const other = waitingAloneOn(state, member);
    if (other !== null)
      return `it must run alone, and ${member.id} is reserved for task ${other.spec.id} first`;
  }
  return 'it must run alone, since its agents died when it ran beside others';
}

/** The clause for a task that must run alone although it had run long when it was lost, if any. */
export function daemonHint(task: Task): Clause {
  const isLong =
    mustRunAlone(task) && task.attempts.some((each) => each.loss === 'beside' && hasRunStably(each));
  return isLong
    ? 'if it is meant to run for ever, submit it with `daemon: true`, which never runs alone'
    : [];
}

/** For a task that has capable agents, none of which is available now. */
function busyText(verdicts: readonly CodedVerdict[]): string {
  const capable = verdicts.filter(({ obstacles }) => obstacles.every(({ kind }) => isPassing(kind)));
  const full = capable.filter(({ obstacles }) => obstacles.every(isLackOfSlots));
  if (full.length === capable.length) {
    const [only] = capable;
    return capable.length === 1 && only !== undefined
      ? `the only capable agent, ${only.id}, is full`
      : `all ${capable.length} capable agents are full`;
  }
  const why = capable
    .slice(0, NAMES_MAX)
    .map(({ id, obstacles }) => `${id} ${obstacles.map(shortText).join(' and ')}`);
  return `none of ${capable.length} capable agents can take it now: ${namesAndRest(why, capable.length)}`;
}

function isPassing(kind: ObstacleKind): boolean {
  return kind === 'slots' || kind === 'apart' || kind === 'suspect' || kind === 'draining';
}

function isLackOfSlots({ code }: CodedObstacle): boolean {
  return code === 'slots' || code === 'fullRole';
}

function shortText(obstacle: CodedObstacle): string {
  const { kind, text } = obstacle;
  if (kind === 'apart') return 'is reserved for a task that must run alone';
  if (kind !== 'slots') return `is ${kind}`;
  return isLackOfSlots(obstacle) ? 'is full' : text;
}

function aheadText({ ahead }: Facts): Clause {
  if (ahead === null || ahead.tasks === 0) return [];
  const count = `${ahead.isAtLeast ? 'at least ' : ''}${ahead.tasks}`;
  return `${count} ${ahead.tasks === 1 ? 'task' : 'tasks'} ${ahead.tasks === 1 ? 'is' : 'are'} ahead of it, by priority or age`;
}

/** None unless the task costs more than a limit allows. */
function costFailureText(state: FleetState, task: Task, now: number): Clause {
  const at = costFailureTime(state, task);
  return at === Infinity
    ? []
    : `it fails within ${span(Math.max(0, at - now))} unless the limit is raised or removed`;
}

/** `350 ms`, `12 s`, `3 min`, `24 h`: rounded up, so that it is never "in 0 s". */
export function span(ms: number): string {
  if (ms < 1_000) return `${Math.max(0, Math.ceil(ms))} ms`;
  if (ms < 120_000) return `${Math.ceil(ms / 1_000)} s`;
  return ms < 7_200_000 ? `${Math.ceil(ms / 60_000)} min` : `${Math.ceil(ms / 3_600_000)} h`;
}
