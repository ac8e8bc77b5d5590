/** Records a CPU profile of this process on demand, like `node --cpu-prof`, and sums it by function. */
import { Session, type Profiler } from 'node:inspector/promises';

export interface Profile {
  /** The most expensive functions, in descending order. */
  end(): Promise<readonly Share[]>;
}

export interface Share {
  readonly name: string;
  /** The function's self time as a share of the process's busy time, 0–1. */
  readonly share: number;
}

const SHOWN = 8;

export async function startProfile(): Promise<Profile> {
  const session = new Session();
  session.connect();
  await session.post('Profiler.enable');
  await session.post('Profiler.start');
  return {
    end: async () => {
      const { profile } = await session.post('Profiler.stop');
      session.disconnect();
      return sharesOf(profile);
    },
  };
}

export function sharesOf({ nodes, samples = [], timeDeltas = [] }: Profiler.Profile): readonly Share[] {
  const names = new Map(
    nodes.map(({ id, callFrame: { functionName, url } }) => [
      id,
      // Exclude the profiler's own overhead.
      url === 'node:inspector' || (url === '' && functionName === 'dispatch')
        ? '(idle)'
        : functionName || '(anonymous)',
    ]),
  );
  const times = new Map<string, number>();
  let busy = 0;
  samples.forEach((id, i) => {
    const name = names.get(id) ?? '';
    if (name === '(idle)') return;
    const time = timeDeltas[i] ?? 0;
    busy += time;
    times.set(name, (times.get(name) ?? 0) + time);
  });
  return [...times]
    .map(([name, time]) => ({ name, share: time / busy }))
    .sort((a, b) => b.share - a.share)
    .slice(0, SHOWN);
}
