/**
 * Numbers the children and messages whose agent names no cause, such as those of a statechart, so that each gets a seed of its own. A
 * state that is entered again starts an equal child, and only a count tells the two apart.
 *
 * One counter would make every seed depend on the order of parallel regions, which a restore does not preserve. A counter for each input
 * would grow without bound. So effects are counted in rounds, and within a round only among those with the same input.
 */

/** Changing either value changes seeds. */
const ROUND = 64;
export const FINGERPRINT_LENGTH = 5;

export interface EffectCounts {
  /** How many rounds are complete. */
  readonly rounds: number;
  /** Of the inputs in the current round, joined. */
  readonly fingerprints: string;
}

export const noEffects: EffectCounts = { rounds: 0, fingerprints: '' };

/** The round of the next effect, and how many in that round had the same fingerprint. No two effects with one fingerprint agree in both. */
export function positionOf({ rounds, fingerprints }: EffectCounts, fingerprint: string): readonly number[] {
  let earlier = 0;
  for (let at = 0; at < fingerprints.length; at += FINGERPRINT_LENGTH)
    if (fingerprints.startsWith(fingerprint, at)) earlier += 1;
  return [rounds, earlier];
}

/** `added` are joined fingerprints. */
export function withEffects({ rounds, fingerprints }: EffectCounts, added: string): EffectCounts {
  const all = fingerprints + added;
  const complete = Math.floor(all.length / (ROUND * FINGERPRINT_LENGTH));
  return { rounds: rounds + complete, fingerprints: all.slice(complete * ROUND * FINGERPRINT_LENGTH) };
}
