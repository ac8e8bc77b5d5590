/**
 * Finds the attempts and tries that seem to hang, and records them. That is a guess, so it aborts nothing. The watch has a timer only while
 * something can become a hang, or has yet to be checked after an event.
 */
import type { DecisionContext } from '../../../domain/base/decision.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import { formatFor } from '../../../domain/base/format-table.ts';
import { usesSlot } from '../../../domain/base/pool-counts.ts';
import { isSourceTask } from '../../../domain/base/source.ts';
import { currentAttempt, type FleetState, type Member, type Task } from '../../../domain/base/state.ts';
import { DEFAULT_SLOTS } from '../../../domain/formats/agent-features.ts';
import { hangKey, type Hang } from '../../../domain/hangs/hangs-model.ts';
import { holdsSlot } from '../../../domain/hangs/hangs.ts';
import { MINUTE_MS } from '../../../lib/duration.ts';
import { runningStepsOf, unfinishedSteps } from '../../heartbeats/progress.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { LeaderOptions } from '../options.ts';
import { SuccessTimes } from './success-times.ts';

/** Work seems to hang once it has run for this long, and for `LONGEST_TIMES` the longest success. */
const HANG_MS_MIN = 10 * MINUTE_MS;
const LONGEST_TIMES = 100;
/** The shortest time between two reviews. It also lets the heartbeats catch up with an event. */
const REVIEW_MS = 30_000;

interface HangLeader {
  readonly options: Pick<LeaderOptions, 'clock' | 'roster' | 'log'>;
  readonly committer: { poke(): void };
  context(): DecisionContext;
  whileLeading(what: string, run: () => void): void;
}

type Work = Pick<Hang, 'step' | 'since'>;

export class HangWatch {
  readonly #leader: HangLeader;
  readonly #successes: SuccessTimes;
  readonly #timer: Timeout;
  /** The last review has met a hang or a long attempt, so any success or end may change the next one's result. */
  #isAlert = false;
  #isSoon = false;

  constructor(leader: HangLeader, state: FleetState) {
    const { clock } = leader.options;
    this.#leader = leader;
    this.#successes = new SuccessTimes(state);
    this.#timer = new Timeout(clock.ledgerClock ?? clock);
    if (state.hangs.size + state.counts.tasks.running > 0) this.#reviewIn(REVIEW_MS);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    const { type } = event;
    if (type === 'task.saved' || type === 'task.completed' || type === 'task.suspended')
      this.#successes.observe(event);
    if (this.#isAlert && !this.#isSoon && !type.startsWith('hang.')) this.#reviewIn(REVIEW_MS);
    else if (type === 'task.started' && !this.#timer.isSet) this.#reviewIn(HANG_MS_MIN);
  }

  close(): void {
    this.#timer.clear();
  }

  #reviewIn(ms: number): void {
    this.#isSoon = ms <= REVIEW_MS;
    this.#timer.set(Math.max(ms, REVIEW_MS), () => {
      this.#isSoon = false;
      this.#leader.whileLeading('looking for hangs', () => this.#review(this.#leader.context()));
    });
  }

  #review(context: DecisionContext): void {
    const { state, at } = context;
    let nextAt = Infinity;
    this.#isAlert = false;
    for (const hang of [...state.hangs.values()]) if (!holdsSlot(state, hang)) this.#end(context, hang);
    for (const member of state.members.values())
      for (const id of [...member.held]) {
        const task = state.tasks.get(id);
        if (task !== undefined && mayHang(task))
          nextAt = Math.min(nextAt, this.#check(context, member, task));
      }
    this.#isAlert ||= state.hangs.size > 0;
    if (nextAt < Infinity) this.#reviewIn(nextAt - at);
  }

  /** Returns the ledger time at which to check the task again, unless an event comes first. */
  #check(context: DecisionContext, member: Member, task: Task): number {
    const { state, at } = context;
    const { roster, log } = this.#leader.options;
    const {
      spec: { id, type },
      attempt,
    } = task;
    const startedAt = currentAttempt(task)?.startedAt ?? at;
    if (at < startedAt + HANG_MS_MIN) return startedAt + HANG_MS_MIN;
    this.#isAlert = true;
    const heartbeat = roster.get(member.id);
    if (heartbeat?.incarnation !== member.incarnation || state.format < formatFor.hangs) return Infinity;
    const running = this.#workOf(task, startedAt);
    const known = state.hangs.get(hangKey({ id, attempt }));
    if (running.some(({ step, since }) => step === known?.step && since === known.since)) return Infinity;
    if (known !== undefined) this.#end(context, known);
    let nextAt = Infinity;
    for (const { step, since } of running) {
      const longestMs = this.#successes.longestMs(type, step);
      const dueAt = since + Math.max(HANG_MS_MIN, LONGEST_TIMES * (longestMs ?? 0));
      if (dueAt > at) nextAt = Math.min(nextAt, dueAt);
      else if (longestMs !== null) {
        const addsSlot = usesSlot(task) && heartbeat.features?.includes(DEFAULT_SLOTS) === true;
        const agent = member.id;
        this.#emit(context, {
          type: 'hang.suspected',
          id,
          attempt,
          agent,
          taskType: type,
          step,
          since,
          longestMs,
          addsSlot,
        });
        log.warn(
          { task: id, type, step, agent },
          `task ${id} seems to hang: \`conclave retry ${id} --now\` abandons its attempt`,
        );
        return Infinity;
      }
    }
    return nextAt;
  }

  /** The running tries. Without any, it is the attempt since it last saved something. */
  #workOf(task: Task, startedAt: number): Work[] {
    const saved = task.durable?.saved;
    const steps = runningStepsOf(task, this.#leader.options.roster);
    const tries = (steps === null ? [] : unfinishedSteps(task, steps)).map((step) => {
      // A heartbeat may give the beginning of the step's first try.
      const failedAt = saved?.get(step)?.journal?.errors?.at(-1)?.at ?? 0;
      return { step, since: Math.max(startedAt, failedAt, steps?.since?.[steps.names.indexOf(step)] ?? 0) };
    });
    if (tries.length > 0) return tries;
    return [
      {
        step: null,
        since: saved?.values().reduce((last, { at }) => Math.max(last, at), startedAt) ?? startedAt,
      },
    ];
  }

  #end(context: DecisionContext, { id, attempt }: Hang): void {
    this.#emit(context, { type: 'hang.ended', id, attempt });
  }

  #emit(context: DecisionContext, event: LedgerEvent): void {
    context.mayBreak?.();
    context.emit(event);
    this.#leader.committer.poke();
  }
}

/** Daemons, sources and callbacks run without end, and an attempt that has freed its slot only waits. */
function mayHang({ spec, daemon, durable, status }: Task): boolean {
  if (status !== 'running' || daemon !== undefined || durable?.hasFreedSlot === true) return false;
  return !isSourceTask(spec) && spec.parent?.actor !== 'listener';
}
