/** Records the starts of the attempts that a leader assigns to its own process. `src/domain/placement/own-starts.ts` has the rule. */
import type { LedgerEvent } from '../../domain/base/events.ts';
import type { TaskId } from '../../domain/base/ids.ts';
import { currentAttempt, type FleetState } from '../../domain/base/state.ts';
import { mayStartWithAssignment } from '../../domain/placement/own-starts.ts';
import type { Committer } from './committer.ts';
import type { LeaderOptions } from './options.ts';

/** What this needs of the leader. */
export interface StartingLeader {
  readonly options: Pick<LeaderOptions, 'author'>;
  readonly state: FleetState;
  readonly committer: Pick<Committer, 'emit' | 'capacity'>;
  readonly values: { readonly recalls: { readonly isRecalling: (id: TaskId) => boolean } };
}

export class OwnStarts {
  readonly #leader: StartingLeader;
  /** The assignments to this agent's id since the last `record`, each with the sequence of its entry. */
  readonly #assigned: { readonly id: TaskId; readonly sequence: number }[] = [];

  constructor(leader: StartingLeader) {
    this.#leader = leader;
  }

  /** Call after the event has been applied. */
  observe(event: LedgerEvent): void {
    if (event.type === 'task.assigned' && event.agent === this.#leader.options.author.id)
      this.#assigned.push({ id: event.id, sequence: this.#leader.state.sequence });
  }

  /**
   * Call after placement. A start must share the entry of its assignment, since the handler runs as soon as that is committed. One that
   * does not fit is left to the agent's report.
   */
  record(): void {
    const { state, committer, options, values } = this.#leader;
    for (const { id, sequence } of this.#assigned.splice(0)) {
      const task = state.tasks.get(id);
      if (task?.status !== 'assigned' || sequence !== state.sequence || committer.capacity === 0) continue;
      if (currentAttempt(task)?.incarnation !== options.author.incarnation) continue;
      if (mayStartWithAssignment(state, task) && !values.recalls.isRecalling(id))
        committer.emit({ type: 'task.started', id, attempt: task.attempt });
    }
  }
}
