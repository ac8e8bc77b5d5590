/**
 * Hot reload: when a module is evaluated again, it joins while its previous agent still runs in the same process. The new agent
 * replaces the old one, which leaves gracefully (finishing or handing back its tasks) and ends with `REPLACED`. Agents of other
 * processes are never affected.
 */
import { ConclaveError, obstacleOf, problem, type Problem } from '../../domain/base/errors.ts';
import { processWide } from '../../lib/process-wide.ts';
import { holderIn } from '../../migrations/leader-texts.ts';

interface LocalAgent {
  /** May be a getter, since an agent can take a new incarnation. */
  readonly incarnation: string;
  /** The ordinal of the `joinFleet` call that created the agent, starting at 1. */
  readonly turn: number;
  readonly ended: Promise<void>;
  readonly leave: (why: Problem) => void;
}

interface LocalAgents {
  turns: number;
  readonly running: Set<LocalAgent>;
}

/** The takeover state of one `joinFleet` call. */
export class Takeover {
  readonly #locals = processWide<LocalAgents>('agents', () => ({ turns: 0, running: new Set() }));
  readonly #turn: number;

  constructor() {
    this.#locals.turns += 1;
    this.#turn = this.#locals.turns;
  }

  /** Registers the agent so that a later one in this process can replace it. */
  offer(agent: Omit<LocalAgent, 'turn'>): void {
    const local = Object.assign(agent, { turn: this.#turn });
    const { running } = this.#locals;
    running.add(local);
    const forget = (): void => void running.delete(local);
    agent.ended.then(forget, forget);
  }

  /**
   * If the error says that an earlier agent of this process holds the id, makes that agent leave and returns true: the join should
   * be retried. Throws `REPLACED` if a later agent holds the id.
   */
  async freesCapacity(error: unknown): Promise<boolean> {
    if (!(error instanceof ConclaveError) || error.code !== 'ID_TAKEN') return false;
    const held = obstacleOf(error) ?? holderIn(error.message);
    const holder = [...this.#locals.running].find(({ incarnation }) => incarnation === held);
    if (holder === undefined) return false;
    const why = problem('REPLACED', 'replaced by a newer agent with the same id in this process');
    if (holder.turn > this.#turn) throw new ConclaveError(why.code, why.message);
    holder.leave(why);
    await holder.ended.catch(() => undefined);
    return true;
  }
}
