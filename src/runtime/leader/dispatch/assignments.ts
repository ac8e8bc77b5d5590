/** Builds the assignment of an attempt from its task. */
import { runningRoleOf } from '../../../domain/base/actor-tasks.ts';
import { emptyWorkflow, isDiverged } from '../../../domain/workflows/workflow-state.ts';
import { progressTimeoutOf } from '../../../domain/base/daemon.ts';
import { given } from '../../../domain/base/fields.ts';
import type { Attempt, FleetState, Task } from '../../../domain/base/state.ts';
import { textIn } from '../../../domain/base/stored-value.ts';
import { storedBytes } from '../../../domain/base/stored-bytes.ts';
import { knownDigests } from '../../../domain/statecharts/decide-statecharts.ts';
import { segmentsOf } from '../../../domain/values/segments.ts';
import type { Format } from '../../../wire/encoding/codec.ts';
import { isLongPayload, type Assignment } from '../../../wire/messages/work.ts';
import { encodedFor, largeIn, typeMarksFor } from '../../../wire/encoding/json-text.ts';
import { overdueRequestsOf } from '../../../domain/workflows/awaited-failures.ts';
import { pageOf } from './workflow-pages.ts';
import type { WorkflowState } from '../../../domain/workflows/workflow-state.ts';
import { isCachedAfter, isResidentAfter } from '../../../domain/workflows/cached-values.ts';
import type { CachedValues, Cancellation } from '../../../wire/messages/workflows.ts';
import { ranVersion } from '../../../domain/versions/task-versions.ts';
import type { AnnouncedVersions } from '../../../domain/versions/versions.ts';
import { instanceInputOf } from './instance-input.ts';
import { ownTagsOf } from '../../../domain/tags/tags.ts';
import { lateStartOf } from '../../../domain/workflows/start-time.ts';
import { carriedBytes } from '../../../domain/base/carried.ts';
import type { AssignedSource } from '../../../wire/messages/source-work.ts';
import { hasRecordedWork } from '../../../domain/workflows/recorded-work.ts';
import type { SourceHolds } from '../../../domain/fleet/source-holds.ts';
import { tokenOffsetOf } from '../../../domain/restores/tokens.ts';
import { awaitedRequestsOf } from '../../../domain/workflows/awaited-requests.ts';
import { preliminaryAttemptsOf } from '../../../domain/tasks/cleanup-terms.ts';
import { keepsSlotInShortSleeps } from '../../../domain/placement/short-sleeps.ts';
import { submitterBytes } from '../../../domain/base/submitter.ts';

/** One work message while it is being composed. */
export interface Draft {
  readonly format: Format;
  readonly state: FleetState;
  /** Ledger time. */
  readonly now: number;
  /** Estimated size that one assignment with durable state may have, and that all of them may exceed only by the last. */
  readonly bytesMax: number;
  bytes: number;
  /** The agent takes long payloads from its replica (`src/runtime/agent/payloads/replicated-payloads.ts`). */
  readonly omitsPayloads: boolean;
  /** The agent has the feature `cache`. */
  readonly hasCache: boolean;
  /** Whether the agent keeps residents, and has not said that it lacks this one. */
  readonly mayBeResident: (id: string) => boolean;
  /** The assignments that can be sent in their short form. */
  readonly residents: Set<Assignment>;
  /** What the agent has announced, which tells the types that are machines. Null before its first heartbeat. */
  readonly versions: AnnouncedVersions | null;
  readonly sourceHolds?: Pick<SourceHolds, 'limitFor'> | undefined;
}

/** `later`: the message has no capacity for this task's durable state. */
export function assignmentOf(task: Task, attempt: Attempt, draft: Draft): Assignment | 'later' {
  const { spec, generation, versions } = task;
  // A task that has saved nothing needs its generation too.
  const durable = task.durable ?? (generation === undefined ? undefined : emptyWorkflow());
  if (durable !== undefined && draft.bytes > draft.bytesMax) return 'later';
  const { id, type, payload, target, priority, runTimeoutMs, traceparent, options } = spec;
  const { format, now } = draft;
  // A replica has only the stub of a payload that is in a base.
  const isOmitted =
    draft.omitsPayloads && isLongPayload(textIn(payload)) && segmentsOf(task, 'payload').length === 0;
  const assignment: Assignment = {
    id,
    attempt: attempt.attempt,
    fencingToken: attempt.fencingToken,
    attemptToken: attempt.attemptToken,
    type,
    payload: isOmitted ? null : encodedFor(format, payload),
    target,
    priority,
  };
  Object.assign(assignment, typeMarksFor(format, payload));
  const tokenOffset = tokenOffsetOf(draft.state);
  if (tokenOffset > 0) assignment.tokenOffset = tokenOffset;
  const largePayload = largeIn(payload);
  if (largePayload !== undefined) assignment.largePayload = largePayload;
  if (isOmitted) assignment.isPayloadOmitted = true;
  if (runTimeoutMs !== null) assignment.isTimed = true;
  if (keepsSlotInShortSleeps(draft.state, task, attempt)) assignment.keepsSlotInShortSleeps = true;
  if (attempt.startedAt !== null) assignment.isStarted = true;
  if (spec.tick !== undefined) assignment.tick = spec.tick;
  if (spec.submitter !== undefined) assignment.submitter = spec.submitter;
  if (traceparent !== undefined)
    Object.assign(assignment, given({ traceparent, tracestate: options?.tracestate }));
  if (options?.carried !== undefined) assignment.carried = options.carried;
  if (options?.propagated !== undefined) assignment.propagated = options.propagated;
  if (options?.name !== undefined) assignment.name = options.name;
  if (options?.minVersion !== undefined) assignment.payloadVersion = options.minVersion;
  if (options?.group !== undefined) assignment.group = options.group;
  if ((options?.tags ?? task.addedTags) !== undefined) assignment.tags = [...ownTagsOf(task)];
  if (options?.values !== undefined) assignment.isExact = true;
  // A run that has begun keeps the options that it has.
  if (task.ownOptions !== undefined && !hasRecordedWork(task))
    assignment.needsDefaults = task.ownOptions as string[];
  // A daemon's stored output would grow for ever.
  if (task.daemon !== undefined) Object.assign(assignment, { isDaemon: true, keepOutput: false });
  if (task.daemon !== undefined && progressTimeoutOf(spec) !== undefined) assignment.needsProgress = true;
  if (options?.keepOutput !== undefined) assignment.keepOutput = options.keepOutput;
  if (spec.parent !== undefined)
    Object.assign(assignment, given({ parent: spec.parent.id, actor: runningRoleOf(spec) }));
  if (versions !== undefined) {
    assignment.version = versions.ran;
    if (versions.start !== null) assignment.startVersion = versions.start;
    if (versions.beforeRollback !== undefined) assignment.beforeRollback = versions.beforeRollback;
    if (versions.loweredTo !== null) assignment.isLowered = true;
    if (versions.ranBefore < versions.ran && task.attempts.at(-2)?.end === 'lost')
      assignment.lostVersion = versions.ranBefore;
  }
  if (task.typeApproval?.isGranted === true || durable?.predecessor !== undefined)
    assignment.isApproved = true;
  if (attempt.attempt > 1 && durable?.cleanup?.failed === undefined && hasLostAttempt(task))
    assignment.followsLoss = true;
  const startAt = lateStartOf(task);
  if (startAt !== undefined) assignment.startAt = startAt;
  if (task.freshGeneration !== undefined) assignment.freshGeneration = task.freshGeneration;
  if (task.keySeed !== undefined) assignment.keySeed = task.keySeed;
  if (spec.failure !== undefined) Object.assign(assignment, { failure: spec.failure });
  if (spec.source !== undefined) assignment.source = assignedSourceOf(draft.state, task, spec.source);
  const deliveredUntil = draft.sourceHolds?.limitFor(task, durable?.shown ?? 0);
  if (deliveredUntil !== undefined) assignment.deliveredUntil = deliveredUntil;
  const charts = knownDigests(draft.state, type, now);
  if (charts !== undefined) assignment.charts = charts;
  const instance = instanceInputOf(task, draft);
  if (instance !== undefined) Object.assign(assignment, { instance });
  if (durable === undefined) return assignment;
  const payloadBytes =
    storedBytes(payload) +
    carriedBytes(options) +
    (spec.submitter === undefined ? 0 : submitterBytes(spec.submitter));
  const previous = draft.hasCache ? previousOnSameAgent(task, attempt) : undefined;
  const isResident =
    previous !== undefined && draft.mayBeResident(id) && isResidentAfter(task, previous, now);
  const isCached = previous !== undefined && (isResident || isCachedAfter(task, previous));
  const cached = isCached ? cachedAfter(durable, previous) : undefined;
  const skipsSaved = cached !== undefined;
  const { page, bytes } = pageOf(durable, { format, bytesMax: draft.bytesMax - payloadBytes, skipsSaved });
  draft.bytes += payloadBytes + bytes;
  const { shown, late } = durable;
  if (isResident && page.next === undefined) {
    draft.residents.add(assignment);
    const { saved, messages, open } = page;
    return Object.assign(assignment, {
      durable: { at: attempt.assignedAt, now, shown, saved, messages, open, cached },
    });
  }
  const cancellation = cancellationOf(draft.state, task);
  const input = {
    at: attempt.assignedAt,
    now,
    shown,
    ...page,
    ...given({
      generation,
      cancellation,
      cached,
      failed: failedAt(task),
      retry: durable.retry === 'due' ? undefined : durable.retry,
      overdue: overdueRequestsOf(draft.state, task, now),
      isDiverged: isDiverged(task) || undefined,
    }),
  };
  return Object.assign(assignment, { durable: late === undefined ? input : { ...input, late: late.name } });
}

function assignedSourceOf({ sources }: FleetState, task: Task, name: string): AssignedSource {
  const source = sources.get(name);
  if (source?.task !== task.spec.id) return { name };
  const { stream, created, position, since, refusedInRow, origin, lastRead, group, fallback, departure } =
    source;
  const awaitedSubjects = departure?.wait?.subjects.slice();
  const isFallback = fallback?.attempt === task.attempt && ranVersion(task) < fallback.version;
  const departed = awaitedSubjects === undefined ? (isFallback ? fallback : undefined) : departure;
  const passed = source.passed
    ?.filter(({ isReady }) => isReady === true)
    .map(({ key, addresses, position: after }) => ({ key, addresses: [...addresses], after }));
  return {
    name,
    stored: {
      stream,
      created,
      position,
      since,
      refusedInRow,
      ...given({ origin, lastRead, group, departedVersion: departed?.version, awaitedSubjects, passed }),
    },
  };
}

function failedAt({ failures, usedTries, attempts }: Task): { step?: string } | undefined {
  if (failures === 0 && usedTries === undefined) return undefined;
  const last = attempts.findLast(({ end }) => end === 'failed' || end === 'timedOut' || end === 'lost');
  return given({ step: last?.blame?.step });
}

function previousOnSameAgent({ attempts }: Task, { incarnation }: Attempt): Attempt | undefined {
  const previous = attempts.at(-2);
  return previous?.incarnation === incarnation ? previous : undefined;
}

/** What the agent has kept from this attempt. */
function cachedAfter({ saved }: WorkflowState, { attempt, attemptToken, end }: Attempt): CachedValues {
  return { attempt, attemptToken, isSuspended: end === 'suspended', count: saved.size };
}

/** What an agent is told of a task that is cleaning up. */
export function cancellationOf(state: FleetState, task: Task): Cancellation | undefined {
  const { cleanup, predecessor } = task.durable ?? {};
  if (cleanup === undefined) return undefined;
  const cancellation = {
    at: cleanup.at,
    isExpiry: cleanup.expiry !== undefined,
    ...given({ finishes: cleanup.finishes }),
  };
  if (cleanup.isAnnounced !== true) return cancellation;
  const lastEnded = Math.min(cleanup.attempt, task.attempt - 1);
  const hasBegun = lastEnded > preliminaryAttemptsOf(task) || predecessor !== undefined || undefined;
  const wasCutOff = (cleanup.failed !== undefined && hasLostAttempt(task)) || undefined;
  const awaitedRequests = awaitedRequestsOf(state, task);
  return {
    ...cancellation,
    awaitsChildren: true,
    ...given({ hasBegun, failedStep: cleanup.failed?.step, wasCutOff }),
    ...(awaitedRequests.length > 0 && { awaitedRequests }),
  };
}

/**
 * Whether an earlier attempt may have been cut off in a step. A later one that has suspended or failed in a step has got past that place.
 * One that began after the cancellation records the beginnings that matter itself.
 */
function hasLostAttempt(task: Task): boolean {
  const { cleanup, divergence } = task.durable ?? {};
  for (let i = task.attempts.length - 2; i >= 0; i -= 1) {
    const { attempt, end, endedAt, blame } = task.attempts[i] as Attempt;
    if (attempt <= preliminaryAttemptsOf(task) || blame?.step !== undefined) return false;
    if (end === 'suspended' && (endedAt ?? 0) < (divergence?.since ?? Infinity)) return false;
    const isCutOff = end === 'lost' || end === 'returned' || end === 'timedOut';
    if (isCutOff && attempt <= (cleanup?.attempt ?? Infinity)) return true;
  }
  return false;
}
