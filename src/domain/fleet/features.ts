/** The behaviour of all features, as `apply`, the timers and the checkers call it. */
import { divergenceFeature, noteFollowed } from '../divergence/apply-divergence.ts';
import { failureHooksFeature } from '../failure-hooks/failure-hooks-feature.ts';
import { callsFeature, countCalls } from '../calls/calls-feature.ts';
import { limitsFeature } from '../limits/limits-feature.ts';
import type { Entry, EventOf, LedgerEvent } from '../base/events.ts';
import type { FleetState, Task } from '../base/state.ts';
import type { Charts } from '../base/transitions.ts';
import { pausesFeature } from '../pauses/pauses-feature.ts';
import { statechartsFeature } from '../statecharts/statecharts-feature.ts';
import { votersFeature } from '../votes/voters-feature.ts';
import { votesFeature } from '../votes/votes-feature.ts';
import type { AppliedChanges, InvariantCheck, Feature, TimerSource } from '../base/feature.ts';
import type { FeatureEventFields, FeatureName } from './models.ts';
import { schedulesFeature } from '../schedules/schedules-feature.ts';
import { incidentsFeature } from '../incidents/incidents-feature.ts';
import { lifetimeFeature } from '../workflows/lifetime-feature.ts';
import { messagesFeature, resumeReminders } from '../messages/messages-feature.ts';
import { noteDaemonSaved } from '../tasks/apply-daemon.ts';
import { noteSaved } from '../versions/apply-versions.ts';
import { applyTask } from './apply-task.ts';
import { applyMessaged, applySaved } from '../workflows/apply-workflow.ts';
import { checkWorkflow, checkReferences, saveProblem, wakeProblem } from '../workflows/check-workflows.ts';
import { valuesFeature } from '../values/values-feature.ts';
import { erasureFeature } from '../retention/erasure-feature.ts';
import { archiveFeature } from './archive-feature.ts';
import { reachFeature } from '../retention/reach.ts';
import { censusFeature } from '../census/census.ts';
import { coldFeature } from '../cold/cold-feature.ts';
import { noteOvertake, overtakesFeature } from '../workflows/overtakes.ts';
import { sparedRunsFeature } from '../retention/spared-runs.ts';
import { stopsFeature } from '../workflows/stops.ts';
import { tagsFeature } from '../tags/tags-feature.ts';
import { answersFeature } from '../answers/answers-feature.ts';
import { requestOutcome, settleAnswered } from '../workflows/apply-requests.ts';
import { failedActorsFeature } from '../retention/failed-actors.ts';
import { checkIdleTime, idleEndProblem } from '../tasks/idle-actors.ts';
import { noteEndedMessages } from '../keys/key-lifetimes.ts';
import { sourcesFeature } from '../sources/sources-feature.ts';
import { roomsFeature } from '../rooms/series.ts';
import { recipientsFeature } from '../keys/key-recipients.ts';
import { keysFeature } from '../keys/keys-feature.ts';
import { restoresFeature } from '../restores/restores-feature.ts';
import { holdFeature } from '../pauses/hold-feature.ts';
import { present } from '../../lib/assert.ts';
import { getOrMake } from '../../lib/get-or-make.ts';
import { typesFeature } from '../types/types-feature.ts';
import { bulkSendsFeature } from '../messages/bulk-sends-feature.ts';
import { encryptionFeature } from '../encryption/encryption-feature.ts';
import { hangsFeature } from '../hangs/hangs-feature.ts';
import { settingsFeature } from '../settings/settings-feature.ts';
import { coldRowsFeature } from './cold-rows-feature.ts';

/** How the events of tasks that wait are applied and checked. A suspended task's timer is a task timer (`./timers.ts`). */
const workflowsFeature: Feature<'durable'> = {
  apply: {
    'task.saved': (state, event) => {
      const task = present(state.tasks.get(event.id), 'task ', event.id);
      countCalls(state, task, event);
      settleAnswered(state, event);
      applySaved(state, task, event);
      if (task.versions !== undefined) noteSaved(task, event);
      if (task.daemon !== undefined) noteDaemonSaved(state, task);
      noteOvertake(state, task, event);
      noteFollowed(state, event);
      requestOutcome(state, event);
      if (event.read !== undefined) resumeReminders(state, event.id);
      noteEndedMessages(state, event);
    },
    'task.messaged': applyMessaged,
    'task.suspended': (state, event, charts) => applyTask(state, event, charts.task),
    'task.woken': (state, event, charts) => applyTask(state, event, charts.task),
  },
  checkState: (state, check) => {
    for (const task of state.tasks.values()) checkTask(state, task, check);
    checkReferences(state, check);
  },
  checkChanges: (state, check, { tasks }) => {
    for (const id of tasks) {
      const task = state.tasks.get(id);
      if (task !== undefined) checkTask(state, task, check);
    }
  },
  checkHistory: { 'task.saved': saveProblem, 'task.woken': wakeProblem, 'task.completed': idleEndProblem },
};

function checkTask(state: FleetState, task: Task, check: InvariantCheck): void {
  checkWorkflow(state, task, check);
  checkIdleTime(state, task, check);
}

const features = Object.values({
  votes: votesFeature,
  voters: votersFeature,
  pauses: pausesFeature,
  limits: limitsFeature,
  statecharts: statechartsFeature,
  schedules: schedulesFeature,
  durable: workflowsFeature,
  incidents: incidentsFeature,
  lifetime: lifetimeFeature,
  messages: messagesFeature,
  values: valuesFeature,
  erasure: erasureFeature,
  reach: reachFeature,
  cold: coldFeature,
  archive: archiveFeature,
  coldRows: coldRowsFeature,
  census: censusFeature,
  stops: stopsFeature,
  tags: tagsFeature,
  answers: answersFeature,
  failedActors: failedActorsFeature,
  calls: callsFeature,
  keys: keysFeature,
  keyRecipients: recipientsFeature,
  restores: restoresFeature,
  hold: holdFeature,
  rooms: roomsFeature,
  sources: sourcesFeature,
  divergence: divergenceFeature,
  failureHooks: failureHooksFeature,
  types: typesFeature,
  settings: settingsFeature,
  bulkSends: bulkSendsFeature,
  hangs: hangsFeature,
  encryption: encryptionFeature,
  overtakes: overtakesFeature,
  sparedRuns: sparedRunsFeature,
} satisfies { readonly [Name in FeatureName]: Feature<Name> });

type Apply = (state: FleetState, event: LedgerEvent, charts: Charts) => void;
type HistoryCheck = (state: FleetState, event: LedgerEvent, entry: Entry) => string | null;

const historyChecks = new Map<LedgerEvent['type'], readonly HistoryCheck[]>();

const appliers = new Map(features.flatMap(({ apply }) => Object.entries(apply) as [string, Apply][]));

/** Returns false if no feature knows the event, which a newer release may have written. */
export function applyFeatureEvent(
  state: FleetState,
  event: EventOf<keyof FeatureEventFields>,
  charts: Charts,
): boolean {
  const apply = appliers.get(event.type);
  apply?.(state, event, charts);
  return apply !== undefined;
}

export const timerSources: readonly TimerSource[] = features.flatMap(({ timers = [] }) => timers);

/** Checks the invariants of every feature. `changes` limits the check to what changed since a valid state. */
export function checkFeatures(state: FleetState, check: InvariantCheck, changes?: AppliedChanges): void {
  for (const { checkState, checkChanges } of features) {
    if (changes === undefined || checkChanges === undefined) checkState(state, check);
    else checkChanges(state, check, changes);
  }
}

/** The problems that features find with a recorded event. Call before it is applied. */
export function historyProblems(state: FleetState, event: LedgerEvent, entry: Entry): string[] {
  const checks = getOrMake(historyChecks, event.type, (type) =>
    features.flatMap(({ checkHistory }) => (checkHistory?.[type] as HistoryCheck | undefined) ?? []),
  );
  if (checks.length === 0) return [];
  return checks.flatMap((check) => check(state, event, entry) ?? []);
}
