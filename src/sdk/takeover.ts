/**
 * Hot reload: a program whose module is evaluated a second time joins again, and its agent from before still runs in the same
 * process. The later agent takes the earlier one's place, with its own handlers: the earlier one leaves in order, so its tasks are
 * finished or handed over, and ends with `REPLACED`. An agent of another process is never touched.
 */
import { ConclaveError, problem, type Problem } from '../domain/model/errors.ts';
import { processWide } from './process-wide.ts';

interface LocalAgent {
  readonly incarnation: string;
  /** Which call of `joinFleet` in this process made it: the first is 1. */
  readonly turn: number;
  readonly ended: Promise<void>;
  readonly leave: (why: Problem) => void;
}

interface LocalAgents {
  turns: number;
  readonly running: Set<LocalAgent>;
}

/** One call of `joinFleet`, among all of this process. */
export class Takeover {
  readonly #locals = processWide<LocalAgents>('agents', () => ({ turns: 0, running: new Set() }));
  readonly #turn: number;

  constructor() {
    this.#locals.turns += 1;
    this.#turn = this.#locals.turns;
  }

  /** From now on a later agent of this process can take its place. */
  offer(agent: Omit<LocalAgent, 'turn'>): void {
    const local = { ...agent, turn: this.#turn };
    const { running } = this.#locals;
    running.add(local);
    const forget = (): void => void running.delete(local);
    agent.ended.then(forget, forget);
  }

  /**
   * Whether it is worth joining again after this error: the id was held by an earlier agent of this process, which has ended
   * now. Throws `REPLACED` if a later one holds it.
   */
  async makesRoom(error: unknown): Promise<boolean> {
    if (!(error instanceof ConclaveError) || error.code !== 'ID_TAKEN') return false;
    // The refusal names the incarnation that holds the id (docs/reference/errors.md).
    const holder = [...this.#locals.running].find(({ incarnation }) => error.message.includes(incarnation));
    if (holder === undefined) return false;
    const why = problem('REPLACED', 'a later agent of this process has taken its place, and its id');
    if (holder.turn > this.#turn) throw new ConclaveError(why.code, why.message);
    holder.leave(why);
    await holder.ended.catch(() => undefined);
    return true;
  }
}
