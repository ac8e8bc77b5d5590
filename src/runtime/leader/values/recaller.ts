/**
 * Brings cold tasks back through the ledger: when they are assigned, and before a retry that discards saved values. An assignment is sent
 * only when its recall is committed, so no report ever meets a cold task. It also waits until the task's bases have been read.
 */
import type { DecisionContext } from '../../../domain/base/decision.ts';
import { errorKinds, type Problem } from '../../../domain/base/errors.ts';
import type { LedgerEvent } from '../../../domain/base/events.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import { currentAttempt, type Task } from '../../../domain/base/state.ts';
import type { BaseTexts } from '../../../domain/cold/bases.ts';
import type { Piece } from '../../../domain/cold/core.ts';
import { decideRecall } from '../../../domain/cold/departures.ts';
import { fail, takeBack } from '../../../domain/tasks/decide-attempts.ts';
import { lackedByRetry, type RetryRequest } from '../../../domain/tasks/retry-refusals.ts';
import { Timeout } from '../../messaging/timeout.ts';
import type { ColdReader, ColdOutcome } from '../../values/cold-reader.ts';
import type { AttemptBases } from './attempt-bases.ts';
import type { StreamKeeper, ValuesLeader } from './stream-keeper.ts';

/** What an attempt needs from the stream. `pieces` is null unless its task is cold. */
interface Recalled {
  readonly pieces: readonly Piece[] | null;
  readonly bases: BaseTexts;
}

/** How often a stream that could not be read is tried again. */
const PROBE_MS = 1_000;

export class Recaller {
  readonly #leader: ValuesLeader;
  readonly #keeper: StreamKeeper;
  readonly #cold: ColdReader;
  readonly #bases: AttemptBases;
  /** Assigned tasks, from their assignment until their recall is committed or given up. */
  readonly #recalling = new Set<TaskId>();
  readonly #unread: TaskId[] = [];
  readonly #soon: Timeout;
  readonly #flush: Timeout;
  readonly #probe: Timeout;
  /** False from a read that the stream did not answer until it answers one. */
  canRecall = true;

  constructor(leader: ValuesLeader, keeper: StreamKeeper, bases: AttemptBases) {
    this.#bases = bases;
    this.#leader = leader;
    this.#keeper = keeper;
    this.#cold = leader.queries.cold;
    this.#soon = new Timeout(leader.options.clock);
    this.#flush = new Timeout(leader.options.clock);
    this.#probe = new Timeout(leader.options.clock);
    for (const { held } of leader.state.members.values()) for (const id of held) this.#want(id);
  }

  isRecalling(id: TaskId): boolean {
    return this.#recalling.has(id);
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'task.assigned') this.#want(event.id);
  }

  /** Calls `done` once the state has what this retry needs. It need not be committed, since the retry follows it. */
  forRetry(id: () => TaskId, request: RetryRequest, done: (refusal: Problem | null) => void): void {
    let isNeeded = true;
    const lacking = (): { task: Task; pieces: readonly Piece[] } | null => {
      const task = this.#leader.state.tasks.get(id());
      if (task === undefined) return null;
      const needed = lackedByRetry(task, request);
      isNeeded = needed !== null;
      // The warning about a failure hook names the task's steps. If they cannot be read, the retry goes on without their names.
      const lacksNames =
        task.status === 'failed' && task.cold !== undefined && task.hookedFailures !== undefined;
      const lacked = needed ?? (lacksNames ? 'core' : null);
      if (lacked === null) return null;
      if (lacked === 'core') return { task, pieces: this.#cold.pieces(task) ?? [] };
      return {
        task,
        pieces: lacked.map((each) => ({ value: { ...each, value: this.#cold.saved(task, each) } })),
      };
    };
    this.#cold.complete(lacking, (outcome) => {
      if ('problem' in outcome) done(isNeeded ? outcome.problem : null);
      else if (outcome.value === null) done(null);
      else {
        const { task, pieces } = outcome.value;
        this.#decide((context) => decideRecall(context, task, pieces, this.#keeper.eventBytes));
        if (this.#leader.phase === 'leading') this.forRetry(id, request, done);
      }
    });
  }

  close(): void {
    this.#soon.clear();
    this.#flush.clear();
    this.#probe.clear();
  }

  #want(id: TaskId): void {
    const task = this.#leader.state.tasks.get(id);
    if (task?.segments === undefined || this.#recalling.has(id)) return;
    if (task.cold === undefined && this.#bases.keepCached(task)) return;
    this.#recalling.add(id);
    // A cached message would be recalled in the middle of the decision that assigned the task.
    if (this.#unread.push(id) > 1) return;
    this.#soon.set(0, () => {
      for (const each of this.#unread.splice(0)) this.#read(each, (outcome) => this.#recall(each, outcome));
    });
  }

  /** The value is null if the task is gone. */
  #read(id: TaskId, done: (outcome: ColdOutcome<Recalled | null>) => void): void {
    this.#cold.complete(() => {
      const task = this.#leader.state.tasks.get(id);
      return task === undefined ? null : { pieces: this.#cold.pieces(task), bases: this.#cold.bases(task) };
    }, done);
  }

  #recall(id: TaskId, outcome: ColdOutcome<Recalled | null>): void {
    const { state, committer, dispatch } = this.#leader;
    const task = state.tasks.get(id);
    if (task?.status !== 'assigned' || 'problem' in outcome) this.#recalling.delete(id);
    if (task?.status !== 'assigned') return;
    // The task's next move merges this segment, which came in the same pack as its core.
    const history = task.segments?.findLast(({ kind }) => kind === 'history');
    if (history !== undefined) this.#keeper.segments.retain(state.valueStream?.id ?? '', history);
    this.#decide((context) => {
      if ('value' in outcome) {
        const { pieces = null, bases = new Map() } = outcome.value ?? {};
        this.#bases.keep(id, bases);
        if (pieces !== null) decideRecall(context, task, pieces, this.#keeper.eventBytes);
        return;
      }
      const { code, message } = outcome.problem;
      context.mayBreak?.();
      if (errorKinds[code].isRetryable) {
        takeBack(context, task);
        // One unreadable record holds only the tasks that need it.
        if (this.canRecall && !this.#isUnreadable(id)) this.#awaitStream(id);
      } else fail(context, task, { end: 'failed', error: { message, code }, isFinal: true });
    });
    if ('problem' in outcome || this.#leader.phase !== 'leading') return;
    committer.afterCommit(() => {
      this.#recalling.delete(id);
      const now = state.tasks.get(id);
      const attempt = now?.status === 'assigned' ? currentAttempt(now) : undefined;
      if (attempt === undefined) return;
      // It may have gone cold again meanwhile.
      this.#want(id);
      dispatch.release(attempt.agent);
      // One message carries all that this entry has recalled.
      if (!this.#flush.isSet) this.#flush.set(0, () => dispatch.flush());
    });
  }

  /** Cold tasks stay pending until this one can be read, or no longer needs it. */
  #awaitStream(id: TaskId): void {
    this.canRecall = false;
    if (this.#leader.phase === 'over') return;
    this.#probe.set(PROBE_MS, () => {
      this.#read(id, (outcome) => {
        this.canRecall =
          'value' in outcome || !errorKinds[outcome.problem.code].isRetryable || this.#isUnreadable(id);
        if (this.canRecall) this.#leader.committer.poke();
        else this.#awaitStream(id);
      });
    });
  }

  #isUnreadable(id: TaskId): boolean {
    const task = this.#leader.state.tasks.get(id);
    return task !== undefined && this.#keeper.damage.obstacleTo(task) !== null;
  }

  #decide(decide: (context: DecisionContext) => void): void {
    this.#leader.whileLeading('a recall', () => decide(this.#leader.context()));
  }
}
