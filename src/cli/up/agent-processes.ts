/**
 * The agents of `conclave up`: child processes of this same program, each in a process group of its own, so that
 * Ctrl-C in a terminal reaches only the parent, which then tells them to leave. They end when this process ends.
 */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { ConclaveError } from '../../domain/base/errors.ts';
import type { ParentMessage } from './parent-process.ts';

export interface AgentProcess {
  readonly id: string;
  readonly pid: number;
  /** Resolves when the agent has joined; rejects if it exits first. */
  readonly joined: Promise<void>;
}

export interface AgentEnd {
  readonly id: string;
  readonly pid: number;
  /** `exit code 1` or `SIGKILL`. */
  readonly how: string;
}

export interface AgentProcessesOptions {
  /** The agents' grace period for finishing running tasks. */
  readonly leaveGraceMs: number;
  /** Called for an agent that exits unexpectedly. */
  readonly onEnd: (end: AgentEnd) => void;
}

/** Extra time after the grace period to hand back tasks, leave and exit. */
const GOODBYE_MS = 3_000;

/** `joined` is the only message that agents send. */
function isFromAgent(message: unknown): message is ParentMessage {
  return typeof message === 'object' && message !== null && 'kind' in message && message.kind === 'joined';
}

export class AgentProcesses {
  readonly #running = new Set<ChildProcess>();
  readonly #options: AgentProcessesOptions;
  #isStopping = false;

  constructor(options: AgentProcessesOptions) {
    this.#options = options;
  }

  /** Starts `conclave` with the arguments of an `agent` command. */
  start(id: string, words: readonly string[]): AgentProcess {
    const child = fork(process.argv[1] ?? '', words, {
      detached: true,
      stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
    });
    const joined = new Promise<void>((resolve, reject) => {
      child.on('message', (message) => {
        if (isFromAgent(message)) resolve();
      });
      child.once('error', reject);
      child.once('exit', (code, signal) => {
        this.#running.delete(child);
        const how = signal ?? `exit code ${code ?? 0}`;
        reject(new ConclaveError('INTERNAL', `${id} ended with ${how} before it had joined`));
        if (!this.#isStopping) this.#options.onEnd({ id, pid: child.pid ?? 0, how });
      });
    });
    // Avoid an unhandled rejection if nothing awaits the promise.
    joined.catch(() => undefined);
    this.#running.add(child);
    return { id, pid: child.pid ?? 0, joined };
  }

  get count(): number {
    return this.#running.size;
  }

  /** Asks all agents to leave gracefully, and kills those that do not exit in time. */
  async stop(): Promise<void> {
    this.#isStopping = true;
    const children = [...this.#running];
    const ends = children.map((child) => once(child, 'exit'));
    for (const child of children) child.kill('SIGTERM');
    const force = setTimeout(() => this.kill(), this.#options.leaveGraceMs + GOODBYE_MS);
    await Promise.all(ends);
    clearTimeout(force);
  }

  kill(): void {
    this.#isStopping = true;
    for (const child of this.#running) child.kill('SIGKILL');
  }
}
