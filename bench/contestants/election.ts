/** Something with one leader among several processes, which is killed again and again. */
import type { ChildProcess } from 'node:child_process';
import { once } from 'node:events';
import { startProcess } from '../processes.ts';

export interface Election {
  readonly name: string;
  /** SIGKILL to the leader. Returns the milliseconds until another one leads. Resolves when all stand again. */
  killLeader(): Promise<number>;
  /** Where the time goes. */
  explain?(): string;
  close(): Promise<void>;
}

export interface Candidates {
  readonly name: string;
  /** A file whose processes send a message when they are ready, stand when they get one, and send another when they lead. */
  readonly program: string;
  readonly words: readonly string[];
  readonly count: number;
  /** What they needed. */
  readonly stop: () => Promise<void>;
}

/** Resolves when one of them leads. */
export async function electionOf({ name, program, words, count, stop }: Candidates): Promise<Election> {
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
  return {
    name,
    killLeader: async () => {
      const killed = leader;
      if (killed === undefined) throw new Error('nobody leads');
      const next = elected();
      const ended = once(killed, 'exit');
      const startedAt = performance.now();
      killed.kill('SIGKILL');
      await next;
      const ms = performance.now() - startedAt;
      await ended;
      children.delete(killed);
      await start();
      return ms;
    },
    close: async () => {
      // All at once: else the next would begin to lead, and say so to nobody.
      const ended = Array.from(children, (child) => once(child, 'exit'));
      for (const child of children) child.kill('SIGKILL');
      await Promise.all(ended);
      await stop();
    },
  };
}
