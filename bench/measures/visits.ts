/** The order in which the many actors of one contestant get their requests. None gets two at once. */
import { SeededRandom } from '../../src/simulation/engine/random.ts';
import { UNDER_WAY, type Actors } from '../contestants/durable.ts';

export class Visits {
  /** The shortest time for which any actor has been idle between two requests. */
  idleMsMin = Infinity;
  readonly #actors: Pick<Actors, 'request'>;
  readonly #random = new SeededRandom('visits');
  /** From `#next` on, the actors without a request in flight, with the time of their last answer. */
  readonly #queue: { readonly instance: number; readonly answeredAt: number }[];
  #next = 0;

  constructor(actors: Pick<Actors, 'request'>, count: number) {
    this.#actors = actors;
    this.#queue = Array.from({ length: count }, (_, instance) => ({ instance, answeredAt: -Infinity }));
  }

  /** Gives each actor its first request, which creates it. */
  async createAll(): Promise<void> {
    const count = this.#queue.length;
    const loop = async (): Promise<void> => {
      while (this.#next < count) await this.inTurn();
    };
    await Promise.all(Array.from({ length: UNDER_WAY }, loop));
  }

  /** Visits the next actor of the round. Neighbours in a round go cold together, and so share their reads. */
  readonly inTurn = (): Promise<void> => this.#visit(this.#next);

  /** Visits any actor, as independent users do. */
  readonly atRandom = (): Promise<void> =>
    this.#visit(this.#next + this.#random.below(this.#queue.length - this.#next));

  async #visit(index: number): Promise<void> {
    const [actor, first] = [this.#queue[index], this.#queue[this.#next++]];
    if (actor === undefined || first === undefined)
      throw new Error('there are fewer actors than requests in flight');
    this.#queue[index] = first;
    this.idleMsMin = Math.min(this.idleMsMin, performance.now() - actor.answeredAt);
    await this.#actors.request(actor.instance);
    this.#queue.push({ instance: actor.instance, answeredAt: performance.now() });
  }
}
