/** The types of `on`, which the SDK and a page's client share. */

/** `id` is for the option `after`. */
export type ActorListener<Event> = (event: Event, id: string) => unknown;

export interface ListenOptions<Failure = unknown> {
  /** Resumes after the event with this id. Default: starts now. */
  readonly after?: string | undefined;
  /** Called in place of events that are no longer kept, or that may have existed. Listening goes on. Default: logs a warning. */
  readonly onMissed?: (() => unknown) | undefined;
  /** Gets the error that ends the listening, which is otherwise logged. In a page it also gets each failed try to connect, whose error `isRetryable`. */
  readonly onError?: ((error: Failure) => unknown) | undefined;
}

/** Call it to stop listening. */
export interface StopListening {
  (): void;
  /** Resolves when every later event will reach the listener, or when the listening has ended. It never rejects. */
  readonly started: Promise<void>;
}
