/** A bar on the terminal while many things are waited for; nothing where nobody looks. */
import { SingleBar } from 'cli-progress';

interface Progress {
  /** One more is done. Gives back what it is given. */
  readonly count: <T>(done: T) => T;
  /** For who counts elsewhere: so many are done, of so many. */
  readonly show: (done: number, total: number) => void;
}

/** The bar is there until the work ends. `of`: what is counted. */
export async function withProgress<T>(
  options: { readonly total: number; readonly isQuiet: boolean; readonly of?: string },
  work: (progress: Progress) => Promise<T>,
): Promise<T> {
  if (options.isQuiet || !process.stderr.isTTY) return work({ count: (done) => done, show: () => undefined });
  const bar = new SingleBar({
    stream: process.stderr,
    format: `{bar} {value}/{total} ${options.of ?? ''}`,
    barCompleteChar: '█',
    barIncompleteChar: '░',
    clearOnComplete: true,
  });
  bar.start(options.total, 0);
  return work({
    count: (done) => {
      bar.increment();
      return done;
    },
    show: (done, total) => {
      if (bar.getTotal() !== total) bar.setTotal(total);
      bar.update(done);
    },
  }).finally(() => bar.stop());
}
