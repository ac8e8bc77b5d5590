/** The outcome of the work, or null when it takes longer. The work goes on then. */
export function within<T>(ms: number, work: Promise<T>): Promise<T | null> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, ms, null);
    work.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}
