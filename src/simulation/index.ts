/** The entry point `conclave/testing`: a seeded world with fault injection, in which a fleet runs on virtual time. */
export type { SimulatedBroker } from './broker/broker.ts';
export type { Fault, FaultRates } from './engine/faults.ts';
export type { SimulatedHost } from './host.ts';
export { SimulationFailed, type Constants } from './engine/laws.ts';
export type { SimulatedBackup, SimulatedLedger } from './broker/ledger.ts';
export {
  restlessPace,
  strikeKinds,
  unleash,
  worstRates,
  type NemesisOptions,
  type Pace,
  type StrikeKind,
  type Victims,
} from './nemesis.ts';
export { Processor } from './engine/processor.ts';
export { SeededRandom, type Range } from './engine/random.ts';
export type { SnapshotShelf } from './broker/snapshot-shelf.ts';
export type { StoredEntry } from './broker/stream.ts';
export type { Trace, TraceSink } from './engine/trace.ts';
export { SimulatedWorld, type WorldOptions } from './world.ts';
export { simulateFleet, type Simulation, type SimulationOptions } from './sdk.ts';
export type { SimulatedUserStream } from './user-streams.ts';
export type { TroubleOptions } from './trouble.ts';
export type { HistoryReport } from '../domain/checks/history.ts';
export { SimulatedFleet, type SimulatedAgentOptions, type SimulatedFleetOptions } from './fleet.ts';
export { violations } from '../domain/checks/invariants.ts';
export { canonical } from '../domain/checks/state-hash.ts';
export {
  fakeContext,
  fakeHandle,
  fakeRequest,
  fakeTask,
  type FakeContextOptions,
  type FakeRequest,
} from './fakes.ts';
export { fakeActor, type FakeActor, type FakeActorOptions } from './fake-actor.ts';
