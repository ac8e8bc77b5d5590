/** The work's result, or null after `ms`. The work is not cancelled. */
export function within<T>(ms: number, work: Promise<T>): Promise<T | null> {
  return new Promise((resolve, reject) => {
    const timer = setTimeout(resolve, ms, null);
    work.finally(() => clearTimeout(timer)).then(resolve, reject);
  });
}
