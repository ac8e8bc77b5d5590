import { recogniseAcrossCopies } from '../../lib/across-copies.ts';

/** What a step with `atMostOnce` throws if it was interrupted, as by a crash. Its side effect may or may not have happened. */
export class Interrupted extends Error {
  static {
    recogniseAcrossCopies(this, 'Interrupted');
  }

  override readonly name = 'Interrupted';
  /** The name of the step. */
  readonly step: string;

  constructor(step: string) {
    super(`step ${step} was cut off, so its effect is unknown; it has atMostOnce, and does not run again`);
    this.step = step;
  }
}
