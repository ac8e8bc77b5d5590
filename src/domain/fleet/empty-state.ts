/** The state before the first entry. */
import { initialFeatureState } from './models.ts';
import { FORMAT_UNRAISED } from '../../migrations/old-formats.ts';
import { IdMap, IdSet } from '../base/id-map.ts';
import { endStatuses, proposalOutcomes, proposalStatuses, taskStatuses, zeroFor } from '../base/statuses.ts';
import type { FleetState } from '../base/state.ts';
import { TaskTable } from './task-table.ts';

export function emptyState(): FleetState {
  return {
    genesis: '',
    format: FORMAT_UNRAISED,
    sequence: 0,
    term: 0,
    fencingToken: 0,
    leader: null,
    handover: null,
    previousLeader: null,
    previousHandover: null,
    leaderSince: 0,
    at: 0,
    lastElection: null,
    terms: [],
    members: new Map(),
    unlisted: new Map(),
    removed: new Map(),
    tasks: new TaskTable(),
    requests: new Map(),
    keys: new Map(),
    keysByWork: new IdMap(),
    keysByRecipient: new Map(),
    keysByType: new Map(),
    openRuns: new Map(),
    peopleVotes: { open: 0, bytes: 0, awaitingAgents: 0 },
    ended: new IdSet(),
    failed: new IdSet(),
    runs: new IdSet(),
    failedRuns: new IdSet(),
    tasksCreated: 0,
    ...initialFeatureState(),
    counts: {
      tasks: zeroFor(taskStatuses),
      tasksByType: new Map(),
      proposals: zeroFor(proposalStatuses),
      outcomes: zeroFor(endStatuses),
      decisions: zeroFor(proposalOutcomes),
      retriedByHand: 0,
      tasksDropped: 0,
      proposalsDropped: 0,
      elections: 0,
      leaderChanges: 0,
      reElections: 0,
      deaths: 0,
      reassigned: 0,
      retries: 0,
    },
    bytes: { kept: 0, ended: 0, failed: 0, runs: 0, failedRuns: 0, decided: 0 },
  };
}
