/** Settings for real fleets in tests that are not about silence. */
import { defaultSettings, type JoinOptions } from '../../src/index.ts';
import { PATIENCE_MS } from './until.ts';

/**
 * With the defaults, a process that a busy machine stalls for a few seconds is declared dead or loses its term, which changes what a
 * test sees. With these it does not. A process that leaves is noticed as soon as ever, and so is a killed one that is sent a message,
 * because NATS reports that.
 */
export const patientSettings = {
  suspectAfterIntervals: 1_000,
  deadAfterIntervals: 2_000,
  leaderSilenceMs: PATIENCE_MS,
  appendTimeoutMs: PATIENCE_MS,
  appendResignReplicatedMs: 2 * PATIENCE_MS,
} as const;

/**
 * Patient settings for a fleet whose leader may leave, with the test's own on top. If it leaves before it has named a standby, a dormant
 * agent wakes only after one to two times `deadAfterIntervals`. So that must be well within a test's patience, whatever the interval.
 */
export function patientWith(own: JoinOptions['settings'] = {}): NonNullable<JoinOptions['settings']> {
  const intervalMs = own.heartbeatIntervalMs ?? defaultSettings.heartbeatIntervalMs;
  const deadAfterIntervals = Math.ceil(PATIENCE_MS / 4 / intervalMs);
  return { ...patientSettings, suspectAfterIntervals: deadAfterIntervals - 1, deadAfterIntervals, ...own };
}

/**
 * For tests in which a killed agent must be declared dead although nobody has a message for it. The leader suspects it as soon as
 * ever, and learns from its probe that it is gone. An agent that is only slow is suspect for a while, and lives.
 */
export const probingSettings = {
  ...patientSettings,
  suspectAfterIntervals: 3,
  deadAfterIntervals: 100,
  // An append can be lost with a server.
  appendTimeoutMs: 20_000,
} as const;
