/**
 * How long each of a crowd waits before it does what a few of them would do as well. The delays are exponentially
 * distributed, most of them near the longest: so a few are early, however many wait, and what they say keeps the others
 * from doing it too. A uniform delay would wake a share of the crowd before anybody is heard. Nonnenmacher and Biersack,
 * "Scalable Feedback for Large Groups", IEEE/ACM Transactions on Networking 7(3), 1999.
 */

/** So many may wait at once, and still only a few are early. */
const CROWD = 1_000;

/** 0 to `longestMs`. `chance` is in [0, 1). */
export function staggeredMs({ longestMs, chance }: { longestMs: number; chance: number }): number {
  return Math.max(0, longestMs * (1 + Math.log(chance) / Math.log(CROWD)));
}
