/** How long a voter may stay silent before it, or another agent for its seat, is asked again. */
export const VOTER_SILENCE_MS = 300_000;
