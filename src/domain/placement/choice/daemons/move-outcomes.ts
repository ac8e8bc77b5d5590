/**
 * What came of the moves for balance in this term. A daemon that fails on its new agent may be unable to go back, because its error was
 * final or it now needs that agent's version. The agent then stays below its share, and would be sent one working daemon after another.
 */
import type { AgentId, TaskId } from '../../../base/ids.ts';
import { currentAttempt, type FleetState, type Member, type Task } from '../../../base/state.ts';
import { isStableDaemon } from '../../../tasks/decide-daemons.ts';

/** One failure may be the daemon's own, such as a camera that has just gone offline. */
const FAILURES_MAX = 2;

interface Move extends Pick<Member, 'id' | 'incarnation'> {
  readonly type: string;
}

export class MoveOutcomes {
  /** The moved daemons that have neither failed nor become stable yet, with the process that received each. */
  readonly #open = new Map<TaskId, Move>();
  /** Those that failed there, and have not been stable since. */
  readonly #failed = new Map<TaskId, Move>();

  moved({ spec }: Task, { id, incarnation }: Member): void {
    this.#open.set(spec.id, { id, incarnation, type: spec.type });
  }

  /** Call when the daemon has changed, or has become stable. */
  update(task: Task, at: number): void {
    const { spec, status, daemon } = task;
    const isWorking = status === 'running' && daemon?.move === undefined && isStableDaemon(task, at);
    if (isWorking || status === 'completed' || status === 'cancelled') {
      this.#open.delete(spec.id);
      this.#failed.delete(spec.id);
      return;
    }
    const [move, attempt] = [this.#open.get(spec.id), currentAttempt(task)];
    if (move === undefined || attempt?.end !== 'failed') return;
    this.#open.delete(spec.id);
    if (attempt.incarnation === move.incarnation) this.#failed.set(spec.id, move);
  }

  /** Forgets the failures of processes that have been restarted or forgotten. */
  prune({ members }: FleetState): void {
    for (const [task, { id, incarnation }] of this.#failed)
      if (members.get(id)?.incarnation !== incarnation) this.#failed.delete(task);
  }

  /** Whether no further daemon of the type may move to this agent. */
  bars(id: AgentId, type: string): boolean {
    let failures = 0;
    for (const move of this.#failed.values()) if (move.id === id && move.type === type) failures += 1;
    return failures >= FAILURES_MAX;
  }
}
