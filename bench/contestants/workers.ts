/**
 * The processes that work for a rival. They report finished jobs and their results over Node's own channel, as soon as those are
 * recorded: no rival pays for reading them from its store.
 */
import type { ChildProcess } from 'node:child_process';
import { ask, endProcess, startProcess } from '../processes.ts';
import { PROCESSES } from './contestant.ts';
import { ownTally, totalOf, type Tally } from './values.ts';

export interface Workers {
  /** Resolves when all of these jobs are done. */
  done(ids: readonly string[]): Promise<void>;
  tally(): Promise<Tally>;
  end(): Promise<void>;
}

type Done = readonly [id: string, result?: unknown];

/** `program`: a file that calls `tellDone`, and sends `ready` first. */
export async function startWorkers(program: string, words: readonly string[]): Promise<Workers> {
  const children: ChildProcess[] = [];
  /** Jobs that finished before anything waited for them. */
  const early = new Set<string>();
  const waiting = new Map<string, () => void>();
  const hear = (message: readonly Done[] | Tally): void => {
    if ('jobs' in message) return;
    for (const [id] of message) {
      const tell = waiting.get(id);
      if (tell === undefined) early.add(id);
      else tell();
      waiting.delete(id);
    }
  };
  const start = async (): Promise<void> => {
    const child = await startProcess(program, words);
    children.push(child);
    child.on('message', hear);
  };
  await Promise.all(Array.from({ length: PROCESSES }, start));
  return {
    done: (ids) =>
      new Promise((resolve) => {
        let left = ids.length;
        const tell = (): void => {
          left -= 1;
          if (left === 0) resolve();
        };
        for (const id of ids) {
          if (early.delete(id)) tell();
          else waiting.set(id, tell);
        }
      }),
    tally: async () => totalOf(await Promise.all(children.map((child) => ask<Tally>(child, 'tally')))),
    end: async () => {
      for (const child of children) await endProcess(child);
    },
  };
}

/** For workers: reports the jobs of one event loop turn in one message. */
export function tellDone(): (...job: Done) => void {
  const jobs: Done[] = [];
  process.on('disconnect', () => process.exit(0));
  process.on('message', () => process.send?.(ownTally()));
  return (...job) => {
    if (jobs.push(job) === 1) setImmediate(() => process.send?.(jobs.splice(0)));
  };
}
