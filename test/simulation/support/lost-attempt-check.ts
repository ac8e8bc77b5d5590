/**
 * Checks every task that failed as lost: its last agent must have run nothing else but daemons, and must not have been removed by an
 * operator. Tracks who runs what from the events alone.
 */
import type { LedgerEvent } from '../../../src/domain/base/events.ts';

export class LostAttemptCheck {
  /** Task → the agent of its current attempt. */
  readonly #agents = new Map<string, string>();
  /** Agent → tasks that have started and not ended there. */
  readonly #atWork = new Map<string, Set<string>>();
  readonly #daemons = new Set<string>();

  /** Takes the events of one entry, and returns the violations. */
  hear(events: readonly LedgerEvent[]): string[] {
    const removed = new Set<string>(
      events.flatMap((event) => (event.type === 'member.removed' ? event.id : [])),
    );
    const problems = events.flatMap((event) => {
      if (event.type !== 'task.failed' || event.end !== 'lost') return [];
      const agent = this.#agents.get(event.id) ?? '';
      const others = [...(this.#atWork.get(agent) ?? [])].filter(
        (id) => id !== event.id && !this.#daemons.has(id),
      );
      if (removed.has(agent)) return [`task ${event.id} failed because ${agent} was removed`];
      return others.length === 0
        ? []
        : [`task ${event.id} failed because of the tasks beside it: ${others.join()}`];
    });
    for (const event of events) this.#note(event);
    return problems;
  }

  #note(event: LedgerEvent): void {
    switch (event.type) {
      case 'task.submitted':
        if (event.task.options?.daemon !== undefined) this.#daemons.add(event.task.id);
        break;
      case 'task.assigned':
        this.#agents.set(event.id, event.agent);
        break;
      case 'task.started':
      case 'task.attemptResumed':
        this.#on(this.#agents.get(event.id) ?? '').add(event.id);
        break;
      case 'task.completed':
      case 'task.suspended':
      case 'task.attemptFailed':
      case 'task.attemptLost':
      case 'task.attemptReturned':
      case 'task.failed':
      case 'task.cancelled':
        this.#on(this.#agents.get(event.id) ?? '').delete(event.id);
        break;
      case 'member.joined':
      case 'member.died':
      case 'member.left':
        this.#atWork.delete(event.id);
        break;
      default:
        break;
    }
  }

  #on(agent: string): Set<string> {
    let tasks = this.#atWork.get(agent);
    if (tasks === undefined) this.#atWork.set(agent, (tasks = new Set()));
    return tasks;
  }
}
