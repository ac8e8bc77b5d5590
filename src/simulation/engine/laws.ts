/** The state that all parts of a simulated world share: time, randomness, faults, trace and constants. */
import { snapshotBytesMax } from '../../snapshots/manifest.ts';
import type { Faults } from './faults.ts';
import type { Range, SeededRandom } from './random.ts';
import type { Scheduler } from './scheduler.ts';
import type { Trace } from './trace.ts';
import { recogniseAcrossCopies } from '../../lib/across-copies.ts';

/** Simulated code threw, or a condition was not reached in time. The message gives the virtual time and the seed. */
export class SimulationFailed extends Error {
  static {
    recogniseAcrossCopies(this, 'SimulationFailed');
  }

  override readonly name = 'SimulationFailed';
}

export interface Laws {
  readonly seed: string;
  readonly scheduler: Scheduler;
  readonly random: SeededRandom;
  readonly faults: Faults;
  readonly trace: Trace;
  readonly constants: Constants;
  /** Called when a callback of a simulated process throws. */
  readonly onError: (error: SimulationFailed) => void;
  /** Set once a workflow has run. Its steps may outlast its handler, so promise callbacks must then run after every event. */
  hasWorkflowSteps?: true;
  /** A step has just thrown. Node.js reports an unhandled rejection only when the event loop turns. */
  expectsRejections?: boolean;
}

export interface Constants {
  /** One-way latency between a host and the broker, drawn for each message. */
  readonly latencyMs: Range;
  /** Time from accepting an append to storing it. */
  readonly commitMs: Range;
  /** Silence after which either end closes a connection. */
  readonly pingTimeoutMs: Range;
  /** Delay between a bus's reconnect attempts. */
  readonly reconnectMs: Range;
  /** Timeout for opening a ledger connection, and for a read. */
  readonly answerTimeoutMs: number;
  readonly payloadBytesMax: number;
  /** Size limit of a ledger, and separately of its snapshot store. */
  readonly ledgerBytesMax: number;
  /** Size limit of one snapshot. */
  readonly snapshotBytesMax: number;
  /** Small, so that a snapshot has many chunks and faults can occur between them. */
  readonly snapshotChunkBytes: number;
  /** The replica count that a ledger connection reports. */
  readonly ledgerReplicas: number;
  /** Wall clock at the start of the world, milliseconds since 1970. */
  readonly wallStartMs: number;
}

export const defaultConstants: Constants = {
  latencyMs: { min: 0.1, max: 0.6 },
  commitMs: { min: 0.2, max: 1.2 },
  pingTimeoutMs: { min: 2_000, max: 4_000 },
  reconnectMs: { min: 100, max: 500 },
  answerTimeoutMs: 2_000,
  payloadBytesMax: 1_048_576,
  ledgerBytesMax: 1_073_741_824,
  snapshotBytesMax,
  snapshotChunkBytes: 16_384,
  ledgerReplicas: 1,
  wallStartMs: 1_750_000_000_000,
};
