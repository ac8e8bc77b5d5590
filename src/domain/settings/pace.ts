/**
 * Chooses the heartbeat interval. It grows with the fleet to keep heartbeats per second under a cap. Coarse steps and hysteresis
 * prevent a single join or leave from changing every agent's interval.
 */

/** Bounds on the interval that an agent accepts, regardless of the leader's settings. */
export const HEARTBEAT_MS_MIN = 10;
export const HEARTBEAT_MS_MAX = 60_000;

/** Ratio between consecutive intervals. */
const STEP = 1.5;
/** The interval shrinks only if the fleet would then use at most this fraction of the cap. */
const SHRINK_SHARE = 0.8;

export interface HeartbeatPace {
  /** Number of agents that send heartbeats. */
  readonly agents: number;
  /** The current interval. */
  readonly presentMs: number;
}

/** The interval that the leader should announce. */
export function intervalFor(
  { agents, presentMs }: HeartbeatPace,
  settings: { readonly heartbeatIntervalMs: number; readonly heartbeatsPerSecondMax: number },
): number {
  const { heartbeatIntervalMs, heartbeatsPerSecondMax } = settings;
  const neededMs = (agents * 1_000) / heartbeatsPerSecondMax;
  const longer = stepFor(neededMs, heartbeatIntervalMs);
  if (longer >= presentMs) return longer;
  const shorter = stepFor(neededMs / SHRINK_SHARE, heartbeatIntervalMs);
  return Math.min(presentMs, shorter);
}

/** Clamps an interval, so that no directive can stop an agent's heartbeats or make it flood the broker. */
export function bearable(intervalMs: number): number {
  return Math.min(HEARTBEAT_MS_MAX, Math.max(HEARTBEAT_MS_MIN, intervalMs));
}

/** The first step that is at least `neededMs`. */
function stepFor(neededMs: number, firstMs: number): number {
  let stepMs = firstMs;
  while (stepMs < neededMs && stepMs < HEARTBEAT_MS_MAX) stepMs = Math.ceil(stepMs * STEP);
  return bearable(stepMs);
}
