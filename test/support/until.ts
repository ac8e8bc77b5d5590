/** The timeout for an expected state. It is generous, so that a busy machine does not fail a test. */
export const PATIENCE_MS = 120_000;

/** That timeout as the options of a NATS request or a poll. */
export const patiently = { timeout: PATIENCE_MS };

/** Polls until the condition holds, bounded only by the test's timeout. */
export async function until(holds: () => boolean | Promise<boolean>): Promise<void> {
  while (!(await holds())) await new Promise((resolve) => setTimeout(resolve, 25));
}
