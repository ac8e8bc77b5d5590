/**
 * A process may hold hundreds of agents that all start at the same moment. They open their connections a few at a time:
 * so each is open within its time limit, and those that are open can be heard meanwhile.
 */

const AT_ONCE_MAX = 8;

const waiting: (() => void)[] = [];
let underWay = 0;

/** Runs it as soon as fewer than eight others are under way in this process, in the order of asking. */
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
