/** Child processes of the benchmark. Each sends a message when it is ready, and exits with this process. */
import { fork, type ChildProcess } from 'node:child_process';
import { once } from 'node:events';

/**
 * When a process is idle, V8's memory reducer collects the shapes of short-lived objects, and with them the optimised code that uses them.
 * A contestant is idle while the others have their turns, so `make bench` turns the reducer off, and its children inherit that.
 */
export const inheritedFlags = process.execArgv.filter((flag) => flag === '--no-memory-reducer');

/** Resolves when the child is ready. If the child fails, this process fails too, because the measurement would never finish. */
export async function startProcess(
  program: string,
  words: readonly string[],
  nodeFlags: readonly string[] = [],
): Promise<ChildProcess> {
  const child = fork(program, words, { execArgv: [...inheritedFlags, ...nodeFlags] });
  child.once('exit', failIfCrashed);
  await once(child, 'message');
  return child;
}

/** Node aborts when its heap is full. Other signals come from the benchmark itself. */
export function failIfCrashed(this: ChildProcess, code: number | null, signal: string | null): void {
  if ((code !== null && code !== 0) || signal === 'SIGABRT')
    throw new Error(`${this.spawnargs.join(' ')} has ended with ${code ?? signal}`);
}

/** Treats the child's next message as the reply. */
export async function ask<Answer>(child: ChildProcess, question: string | object): Promise<Answer> {
  const answered = once(child, 'message');
  child.send(question);
  const [answer] = (await answered) as [Answer];
  return answer;
}

export async function endProcess(child: ChildProcess): Promise<void> {
  const ended = once(child, 'exit');
  child.disconnect();
  await ended;
}
