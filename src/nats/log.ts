/**
 * The adapters' logger (pino's argument order), and the guard around every callback. An exception that reaches nats.js 2.29
 * permanently ends its read loop while the connection stays open.
 */
export interface NatsLog {
  warn(fields: object, message: string): void;
  error(fields: object, message: string): void;
}

/** Runs an external callback, and logs any exception instead of propagating it. */
export function fence(log: NatsLog, where: string, run: () => void): void {
  try {
    run();
  } catch (error) {
    log.error({ err: error, where }, 'a handler failed');
  }
}
