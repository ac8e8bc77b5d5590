/** Runs the agent under test in its own process group, which is killed when the trial ends. */
import { spawn, type ChildProcess } from 'node:child_process';
import { createInterface } from 'node:readline';
import { invalidField, type ConclaveError } from '../../domain/base/errors.ts';

/** Lines of output kept for the failure report. */
const LINES_KEPT = 10;

export class TriedProcess {
  /** How the process ended, or null while it runs. */
  end: { readonly code: number | null; readonly how: string } | null = null;
  /** Why the process could not be started, or null. */
  startProblem: ConclaveError | null = null;
  readonly #child: ChildProcess;
  readonly #lines: string[] = [];
  readonly #kill = (): void => this.kill();

  /** `onEnd` is also called when it cannot be started. */
  constructor(
    [program = '', ...words]: readonly string[],
    options: { readonly env: NodeJS.ProcessEnv; readonly onEnd: () => void },
  ) {
    this.#child = spawn(program, words, {
      env: options.env,
      detached: true,
      stdio: ['ignore', 'pipe', 'pipe'],
    });
    const ended = (code: number | null, how: string): void => {
      process.off('exit', this.#kill);
      this.end ??= { code, how };
      options.onEnd();
    };
    this.#child.once('error', (error) => {
      this.startProblem = invalidField('command', `cannot be started: ${error.message}`, error);
      ended(null, 'it never began');
    });
    this.#child.once('close', (code, signal) =>
      ended(code, `it ended with ${signal ?? `exit code ${code}`}`),
    );
    for (const stream of [this.#child.stdout, this.#child.stderr]) {
      if (stream === null) continue;
      createInterface({ input: stream }).on('line', (line) => {
        if (this.#lines.push(line) > LINES_KEPT) this.#lines.shift();
      });
    }
    process.once('exit', this.#kill);
  }

  /** The last lines of output. */
  get lastWords(): readonly string[] {
    return this.#lines;
  }

  /** Sends SIGTERM, as a service manager does. */
  terminate(): void {
    this.#child.kill('SIGTERM');
  }

  /** Kills the whole process group. */
  kill(): void {
    if (this.end !== null || this.#child.pid === undefined) return;
    try {
      process.kill(-this.#child.pid, 'SIGKILL');
    } catch {
      // The process group has already exited.
    }
  }
}
