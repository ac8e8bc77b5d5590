/**
 * Limits concurrent dials. A process may start hundreds of agents at once; connecting a few at a time keeps each dial within
 * its timeout and leaves time to serve the connections that are already open.
 */

const AT_ONCE_MAX = 8;

const waiting: (() => void)[] = [];
let underWay = 0;

/** Runs `run` once fewer than eight other calls are in progress in this process, in FIFO order. */
export async function inTurn<T>(run: () => Promise<T>): Promise<T> {
  if (underWay < AT_ONCE_MAX) underWay += 1;
  else await new Promise<void>((resolve) => waiting.push(resolve));
  try {
    return await run();
  } finally {
    const next = waiting.shift();
    if (next === undefined) underWay -= 1;
    else next();
  }
}
