/** A progress bar on standard error, shown only on a terminal. */
import { SingleBar } from 'cli-progress';

interface Progress {
  /** Advances the bar by one and returns its argument, for use in a promise chain. */
  readonly count: <T>(done: T) => T;
  /** Sets the progress directly. */
  readonly show: (done: number, total: number) => void;
}

/** Shows the bar until `work` settles. `of` labels what is counted. */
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
