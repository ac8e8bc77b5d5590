/**
 * Signal handling for long-running commands. The first signal requests a graceful shutdown. The second exits at once, which
 * also ends handler programs and a private server.
 */
import { endingSignals, exitCodeOfSignal, isSamePress } from '../sdk/agent/signals.ts';

export class Interrupt {
  readonly happened: Promise<void>;
  /** What a shell reports for a process that the first signal has ended. Null until there is one. */
  exitCode: number | null = null;
  #happenedAt: number | null = null;
  #beforeExit: () => void = () => undefined;

  constructor() {
    this.happened = new Promise((resolve) => {
      const hear = (signal: NodeJS.Signals): void => {
        const now = performance.now();
        if (this.#happenedAt === null) {
          this.#happenedAt = now;
          this.exitCode = exitCodeOfSignal(signal);
          resolve();
        } else if (!isSamePress(this.#happenedAt, now)) {
          this.#beforeExit();
          process.exit(exitCodeOfSignal(signal));
        }
      };
      for (const signal of endingSignals) process.on(signal, hear);
    });
  }

  get hasHappened(): boolean {
    return this.#happenedAt !== null;
  }

  /** Sets the cleanup to run before the second signal exits the process. */
  onSecond(act: () => void): void {
    this.#beforeExit = act;
  }

  /** The work's result, or undefined if an interrupt came first. */
  or<T>(work: Promise<T>): Promise<T | undefined> {
    return Promise.race([work, this.happened.then(() => undefined)]);
  }
}
