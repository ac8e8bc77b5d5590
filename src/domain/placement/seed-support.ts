/** Which task types have a present agent that ignores the seeds of step keys: see `src/domain/step-keys/choice.ts`. */
import { getOrMake } from '../../lib/get-or-make.ts';
import type { TaskSpec } from '../base/events.ts';
import type { AgentId } from '../base/ids.ts';
import { isPresent, type Member } from '../base/state.ts';

export class SeedSupport {
  /** The agents that lack the feature, by each entry of their `handles`. No set is empty. */
  readonly #lacking = new Map<string, Set<AgentId>>();
  readonly #handles = new Map<AgentId, readonly string[]>();

  /** A failure hook never goes to the handler of all types. */
  isUnanimous({ type, failure }: TaskSpec): boolean {
    return !this.#lacking.has(type) && (failure !== undefined || !this.#lacking.has('*'));
  }

  /**
   * A member that has not been heard does not count. A restored ledger lists the agents from the time of its backup, and their silence
   * must not take the seeds from the very work that is being repeated.
   */
  update(id: AgentId, member: Member | undefined, features: readonly string[] | undefined): void {
    const lacks = features?.includes('causalKeys') === false && member !== undefined && isPresent(member);
    const [before, now] = [this.#handles.get(id), lacks ? member.profile.handles : undefined];
    if (before === now) return;
    for (const type of before ?? []) {
      const agents = this.#lacking.get(type);
      agents?.delete(id);
      if (agents?.size === 0) this.#lacking.delete(type);
    }
    for (const type of now ?? []) getOrMake(this.#lacking, type, () => new Set<AgentId>()).add(id);
    if (now === undefined) this.#handles.delete(id);
    else this.#handles.set(id, now);
  }
}
