import { recogniseAcrossCopies } from '../../lib/across-copies.ts';

/** What `continueAsNew` returns. A handler that returns it ends its task, and starts the successor. */
export class Continuation {
  static {
    recogniseAcrossCopies(this, 'Continuation');
  }

  /** @internal */
  readonly payload: unknown;
  /** @internal */
  declare isAwaited?: true;
  /** Keeps other objects from passing for one. */
  // oxlint-disable-next-line no-unused-private-class-members -- It exists only in the type.
  declare private readonly brand: never;

  /** @internal */
  constructor(payload: unknown) {
    this.payload = payload;
  }
}

// `await` reads `then`. That tells a forgotten `return` from a continuation that was prepared and not needed.
Object.defineProperty(Continuation.prototype, 'then', {
  get(this: Continuation): undefined {
    Reflect.defineProperty(this, 'isAwaited', { value: true });
    return undefined;
  },
});
