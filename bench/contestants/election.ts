/** A group of processes whose leader is killed repeatedly. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { startProcess } from '../processes.ts';

export interface Election {
  readonly name: string;
  /** Kills the leader with SIGKILL. Resolves with the fail-over time in milliseconds, once all candidates are back. */
  killLeader(): Promise<number>;
  /** A breakdown of the fail-over time. */
  explain?(): string;
  close(): Promise<void>;
}

export interface FreezableElection extends Election {
  /** Like `killLeader`, but the leader gets SIGSTOP, and is killed only once it has a successor. */
  freezeLeader(): Promise<number>;
}

export interface Candidates {
  readonly name: string;
  /** A program that sends a message when it is ready, campaigns when it receives one, and sends another when it leads. */
  readonly program: string;
  readonly words: readonly string[];
  readonly count: number;
  /** Stops the server that the candidates use. */
  readonly stop: () => Promise<void>;
}

/** Resolves when one of them leads. */
export async function electionOf({
  name,
  program,
  words,
  count,
  stop,
}: Candidates): Promise<FreezableElection> {
  const children = new Set<ChildProcess>();
  let leader: ChildProcess | undefined;
  let onLeader: () => void = () => undefined;
  const elected = (): Promise<void> =>
    new Promise((resolve) => {
      onLeader = resolve;
    });
  const start = async (): Promise<void> => {
    const child = await startProcess(program, words);
    children.add(child);
    child.on('message', () => {
      leader = child;
      onLeader();
    });
    child.send('stand');
  };
  const first = elected();
  for (let i = 0; i < count; i += 1) await start();
  await first;
  const replaceLeader = async (signal: 'SIGKILL' | 'SIGSTOP'): Promise<number> => {
    const replaced = leader;
    if (replaced === undefined) throw new Error('nobody leads');
    const next = elected();
    const ended = once(replaced, 'exit');
    const startedAt = performance.now();
    replaced.kill(signal);
    await next;
    const ms = performance.now() - startedAt;
    replaced.kill('SIGKILL');
    await ended;
    children.delete(replaced);
    await start();
    return ms;
  };
  return {
    name,
    killLeader: () => replaceLeader('SIGKILL'),
    freezeLeader: () => replaceLeader('SIGSTOP'),
    close: async () => {
      // End all at once, or the next one would become leader and write to a closed channel.
      const ended = Array.from(children, (child) => once(child, 'exit'));
      for (const child of children) child.kill('SIGKILL');
      await Promise.all(ended);
      await stop();
    },
  };
}
