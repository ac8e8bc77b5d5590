/** Stops waiting for a promise when a signal is aborted. */

/** The part of `AbortSignal` that is used here. This folder is compiled without the types of Node and of browsers. */
interface Signal {
  readonly aborted: boolean;
  readonly reason: unknown;
  addEventListener(type: 'abort', listener: () => void, options: { once: boolean }): void;
  removeEventListener(type: 'abort', listener: () => void): void;
}

/** Settles like the promise, unless the signal is aborted first. Then it calls `onAbort`, and rejects with the signal's reason. */
export function untilAborted<T>(
  promise: Promise<T>,
  signal: Signal | undefined,
  onAbort?: () => void,
): Promise<T> {
  if (signal === undefined) return promise;
  return new Promise((resolve, reject) => {
    const abort = (): void => {
      onAbort?.();
      const reason = signal.reason as Error;
      reject(reason);
    };
    const stopListening = (): void => signal.removeEventListener('abort', abort);
    void promise.finally(stopListening).then(resolve, reject);
    if (signal.aborted) abort();
    else signal.addEventListener('abort', abort, { once: true });
  });
}
