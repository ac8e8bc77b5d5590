/**
 * Random delays that suppress duplicate actions in a large group. They are exponentially distributed, mostly near the maximum, so
 * only a few members act early whatever the group's size, and their messages suppress the rest. With uniform delays, a fixed
 * fraction of the group would act before hearing anyone. See Nonnenmacher and Biersack, "Scalable Feedback for Large Groups",
 * IEEE/ACM Transactions on Networking 7(3), 1999.
 */

/** The largest group for which only a few members are early. */
const CROWD = 1_000;

/** 0 to `longestMs`. `randomness` is in [0, 1). */
export function staggeredMs({ longestMs, randomness }: { longestMs: number; randomness: number }): number {
  return Math.max(0, longestMs * (1 + Math.log(randomness) / Math.log(CROWD)));
}
