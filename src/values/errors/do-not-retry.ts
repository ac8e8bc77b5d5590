/** Throw this from a handler to fail the task at once, even if it has retries left. */
export class DoNotRetry extends Error {
  override readonly name: string = 'DoNotRetry';
}
