/** The read side's entry point for the HTTP server and the command: a replica, its queries and events, and historical state. */
export { appendBucketsMs } from '../ledger/append-times.ts';
export { OutputReader } from '../output/output-reader.ts';
export { readFamily, type OutputSource } from '../output/family-reader.ts';
export {
  CURSOR_PATTERN,
  FAMILY_CURSOR_PATTERN,
  type OutputOptions,
  type OutputPiece,
} from '../output/pieces.ts';
export { ElectionWatch, type ElectionNews } from './election-watch.ts';
export { namesIn } from './events/event-lines.ts';
export { InstanceLogs, type InstanceAddress } from './instances/instance-logs.ts';
export { encodedSnapshot, type StoredInstanceRecord } from './instances/instance-records.ts';
export { eventsAfter, isKnownPosition, latestPosition } from './instances/emitted-events.ts';
export { EventWatches } from './instances/event-watches.ts';
export { LedgerMoves } from './events/ledger-moves.ts';
export { newestBase, usableSnapshots } from './past/base-states.ts';
export { STEPS, STEPS_MAX } from './past/chronicle.ts';
export { connectLedger, LedgerSource } from './past/ledger-source.ts';
export { look, type ElectionAnswer, type QueryName, type NamedQueries } from './past/named-queries.ts';
export type { Unseen, When } from './past/past.ts';
export { piecesOf, Unreadable, unshortened } from './past/source.ts';
export { PublicEvents, type PublicEvent } from './events/public-events.ts';
export type { Queries } from './queries.ts';
export type { ReadReplica } from './read-replica.ts';
export { RecentLines } from './events/recent-lines.ts';
export { attemptOf, Recoveries } from './events/recoveries.ts';
export { needsDetails } from '../../domain/tasks/filters.ts';
export { firstEntryIn } from './indexes/lane-counts.ts';
export { scheduleStreaks } from './views/schedule-views.ts';
export { Timeout } from '../messaging/timeout.ts';
export { chainCursorOf } from '../output/family-reader.ts';
export type { ProposalsAnswer } from './views/proposal-pages.ts';
export { leaderCauses } from './findings/table.ts';
