/** Settings for real fleets in tests that are not about silence. */
import { PATIENCE_MS } from './until.ts';

/**
 * With the defaults, a process that a busy machine stalls for a few seconds is declared dead or loses its term, which changes what a
 * test sees. With these it does not. A process that leaves or is killed is noticed as soon as ever, because NATS reports that.
 */
export const patientSettings = {
  suspectAfterIntervals: 1_000,
  deadAfterIntervals: 2_000,
  leaderSilenceMs: PATIENCE_MS,
  appendTimeoutMs: PATIENCE_MS,
  appendResignReplicatedMs: 2 * PATIENCE_MS,
} as const;
