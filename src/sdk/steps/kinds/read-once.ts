/**
 * Reads the arguments of a `call`, `send` or the like at most once. An operation usually does that as it begins. One that is held, as
 * after a caught failure, must do it ahead of its run, because the handler may change those objects meanwhile.
 */
export interface ReadOnce<Input> {
  /** Returns what the reading has returned, or throws what it has thrown. */
  readonly input: () => Input;
  /** Reads now, and leaves an error to `input`. */
  readonly readAhead: () => void;
}

export function readOnce<Input>(read: () => Input): ReadOnce<Input> {
  let outcome: { readonly value: Input } | { readonly error: unknown } | undefined;
  const readAhead = (): void => {
    try {
      outcome ??= { value: read() };
      // The operation may never run, and then nothing else would handle the rejection.
      if ('value' in outcome && outcome.value instanceof Promise) outcome.value.catch(() => undefined);
    } catch (error) {
      outcome = { error };
    }
  };
  const input = (): Input => {
    outcome ??= { value: read() };
    if ('error' in outcome) throw outcome.error;
    return outcome.value;
  };
  return { input, readAhead };
}
