/** How a call awaits the fleet. On NATS this is a plain await. In the simulation, waiting also advances the simulated world. */
export type Awaiter = <T>(promise: Promise<T>) => Promise<T>;

export const plainAwait: Awaiter = (promise) => promise;

/** Settles like the promise, unless the signal is aborted first. Then it calls `onAbort`, and rejects with the signal's reason. */
export function untilAborted<T>(
  promise: Promise<T>,
  signal: AbortSignal | undefined,
  onAbort?: () => void,
): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      onAbort?.();
      reject(signal.reason as Error);
    };
    const stopListening = (): void => signal.removeEventListener('abort', abort);
    void promise.finally(stopListening).then(resolve, reject);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
  });
}
