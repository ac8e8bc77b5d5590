/** Runs the command in processes that are reused (`command-host.cjs`). They end with this process. */
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import type { Socket } from 'node:net';
import { join } from 'node:path';

export interface Ended {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

export interface Run {
  readonly words: readonly string[];
  /** The whole environment. */
  readonly env: Readonly<Record<string, string | undefined>>;
  readonly cwd: string;
}

/** Each host runs one command at a time, so concurrent runs start further hosts. */
export class CommandHosts {
  readonly #program: string;
  readonly #env: Run['env'];
  readonly #idle = new Set<Host>();

  /** `env` is the environment in which Node starts. */
  constructor(program: string, env: Run['env']) {
    this.#program = program;
    this.#env = env;
  }

  /** The command's standard input is empty. */
  async run(run: Run): Promise<Ended> {
    const host = [...this.#idle].find(({ isRunning }) => isRunning) ?? new Host(this.#program, this.#env);
    this.#idle.delete(host);
    const ended = await host.run(run);
    if (host.isRunning) this.#idle.add(host);
    return ended;
  }
}

class Host {
  isRunning = true;
  readonly #separator = randomUUID();
  readonly #stdout: Socket;
  readonly #stderr: Socket;
  readonly #runs: Socket;
  readonly #exitCode: Promise<number>;

  constructor(program: string, env: Run['env']) {
    const words = [join(import.meta.dirname, 'command-host.cjs'), program, this.#separator];
    const child = spawn(process.execPath, words, { env, stdio: ['ignore', 'pipe', 'pipe', 'pipe'] });
    const [, stdout, stderr, runs] = child.stdio as unknown[] as Socket[];
    [this.#stdout, this.#stderr, this.#runs] = [stdout!, stderr!, runs!];
    for (const each of [child, this.#stdout, this.#stderr, this.#runs]) each.unref();
    this.#exitCode = once(child, 'exit').then(([code]) => {
      this.isRunning = false;
      return Number(code ?? -1);
    });
  }

  async run(run: Run): Promise<Ended> {
    this.#runs.write(`${JSON.stringify(run)}\n`);
    const [[stdout = '', code], [stderr = '']] = await Promise.all([
      this.#read(this.#stdout),
      this.#read(this.#stderr),
    ]);
    return { exitCode: code === undefined ? await this.#exitCode : Number(code), stdout, stderr };
  }

  /** The output of one run, and then its exit code. The code is missing if the host has exited instead. */
  #read(output: Socket): Promise<string[]> {
    return new Promise((resolve) => {
      let text = '';
      const end = (): void => {
        output.off('data', hear).off('end', end);
        resolve(text.split(this.#separator));
      };
      const hear = (more: string): void => {
        text += more;
        if (text.endsWith('\n') && text.slice(-64).includes(this.#separator)) end();
      };
      output.setEncoding('utf8').on('data', hear).on('end', end);
    });
  }
}
