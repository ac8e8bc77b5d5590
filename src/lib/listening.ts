/** The types of `on`, which the SDK and a page's client share. */

/** Pass `id` as the option `after` to resume listening. */
export type ActorListener<Event> = (event: Event, id: string) => unknown;

export interface ListenOptions<Failure = unknown> {
  /** Resumes after the event with this id. Default: starts now. */
  readonly after?: string | undefined;
  /** Called if events may have been missed, because they are no longer kept. Listening continues. Default: logs a warning. */
  readonly onMissed?: (() => unknown) | undefined;
  /**
   * Gets the error that ends the listening, which is otherwise logged. In a web page, it also gets a retryable error for each failed
   * connection attempt.
   */
  readonly onError?: ((error: Failure) => unknown) | undefined;
}

/** Call it to stop listening. */
export interface StopListening {
  (): void;
  /** Resolves when every later event will reach the listener, or when the listening has ended. It never rejects. */
  readonly started: Promise<void>;
}
