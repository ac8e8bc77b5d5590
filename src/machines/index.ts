/** The entry point `conclave/machines`: XState machines that run as tasks, and survive their agents. */
export type { StateOf } from '../lib/state-paths.ts';
export { ActorError, fromTask, fromVote, named, type FleetActor, type VoteOutput } from './actors.ts';
export type { ActorOptions, Migrate, OldInstance } from './chart.ts';
export { eventTime } from './event-time.ts';
export { reject, reply } from './answers.ts';
export { startTask } from './start-task.ts';
export { tagTask } from './tag-task.ts';
export { defineMachine, fromSnapshot, type MachineOptions, type MachineType } from './define.ts';
export type { InstanceHandle, InstanceObserver, InstanceSnapshot, RequestSnapshot } from './instance.ts';
export type { HistoryOptions } from '../sdk/fleet/history.ts';
export type { HistoryEntry, InstanceHistory } from '../wire/messages/instance-history.ts';
export type { WaitForOptions } from '../sdk/requests/wait-limit.ts';
export type { IndexedSnapshot } from './indexed-snapshot.ts';
