/** What a pending task requires of an agent, and the order of pending tasks. `queues.ts` indexes them. */
import { type RunningRole, runningRoleOf } from '../../base/actor-tasks.ts';
import { isBase } from '../../values/segments.ts';
import { declinersOf, neededVersion, ranVersion, type Versioned } from '../../versions/task-versions.ts';
import { FIRST_VERSION } from '../../versions/versions.ts';
import type { WorkflowState } from '../../workflows/workflow-state.ts';
import type { TaskSpec } from '../../base/events.ts';
import { maxPayloadFor } from './message-size.ts';
import type { Attempt, FleetState, Pause, Task } from '../../base/state.ts';
import { featuresFor, featureForValue, type AgentFeature } from '../../formats/agent-features.ts';
import { seedsRequire, type SeededTask } from '../../step-keys/choice.ts';
import { pauseOfTask } from '../../pauses/pauses.ts';
import { isDaemon } from '../../base/daemon.ts';

/** What placement reads of a task's durable state. */
type Kept = Pick<
  WorkflowState,
  | 'journaled'
  | 'cleanupMs'
  | 'large'
  | 'hasMarks'
  | 'hasOnceStep'
  | 'hasTypeMarks'
  | 'hasExtendedMarks'
  | 'predecessor'
> &
  Versioned['durable'] &
  SeededTask['durable'];

/** The feature that an agent needs to continue from this state, if any. */
function workflowFeatureOf({ spec, durable, cold }: Changing): 'durable' | 'journal' | null {
  if (runningRoleOf(spec) !== undefined) return 'journal';
  if (durable === undefined) return null;
  const isJournaled = durable.journaled > 0 || cold?.isJournaled === true;
  return isJournaled || durable.cleanupMs !== undefined ? 'journal' : 'durable';
}

function needsExactValues({ spec, durable }: Changing): boolean {
  return spec.options?.values !== undefined || durable?.hasMarks === true;
}

export interface PendingTask extends Versioned, SeededTask, Pick<Task, 'cold' | 'segments' | 'addedTags'> {
  readonly spec: TaskSpec;
  readonly durable?: Kept | undefined;
  readonly ordinal: number;
  readonly status: string;
  readonly attempts: readonly (Pick<Attempt, 'loss' | 'startedAt'> & Partial<Attempt>)[];
}

export interface Requirement {
  readonly type: string;
  readonly capabilities: readonly string[];
  /** The `max_payload` that the agent's server needs. Absent if any will do. */
  readonly maxPayload?: number;
  /** The features that the agent must have announced. Absent if none. */
  readonly features?: readonly AgentFeature[];
  /** The agent's features must be known, whichever they are. */
  readonly needsHeartbeat?: true;
  /** The only agent that may take the task. Absent if any may. */
  readonly agent?: string;
  /** The version of the type that the agent needs. Absent if any will do. */
  readonly version?: number;
  /** Of a failure hook: the version of its payload, if that is higher. See `preferred-versions.ts`. */
  readonly preferredVersion?: number;
  /** A version above the first has run the task, so an agent that announces none cannot take it. */
  readonly needsAnnounced?: true;
  /** It needs a version above the first, and continues work that has begun. Only then may it need a retired agent. */
  readonly continuesVersion?: true;
  /** It has diverged, and is being offered. */
  readonly isOffer?: true;
  /** The incarnations that did not know its stored state: see `other-code.ts`. Absent if none. */
  readonly decliners?: readonly string[];
  /** The leader must read the value stream before the task can run. */
  readonly isCold?: true;
  /** The task is a failure hook, which the agent must have announced as one. */
  readonly isHook?: true;
  /** The task belongs to this source, which the agent must have announced. */
  readonly source?: string;
  /** The version of `source` that the agent needs. Only `preferred-versions.ts` sets it. */
  readonly sourceVersion?: number;
  /** The task runs such an actor of a statechart. */
  readonly role?: RunningRole;
}

/** The parts of a task from which its requirement can change. */
type Changing = Versioned &
  SeededTask &
  Pick<Task, 'cold' | 'segments' | 'addedTags'> & {
    readonly spec: Partial<Pick<TaskSpec, 'parent'>>;
    readonly durable?: Kept | undefined;
  };

/** Whether `a` is to be placed before `b`, leaving aside the turns of groups. */
export function goesFirst(a: PendingTask, b: PendingTask): boolean {
  return a.spec.priority === b.spec.priority ? a.ordinal < b.ordinal : a.spec.priority > b.spec.priority;
}

/** What a task asks of the agent that runs it. */
export function requirementOf(task: Changing & Pick<PendingTask, 'spec'>): Requirement {
  const { spec } = task;
  const [version, decliners] = [neededVersion(task), declinersOf(task)];
  const features = featuresFor(spec.type, spec.payload);
  const feature = workflowFeatureOf(task);
  if (feature !== null) features.push(feature);
  if (task.durable?.large !== undefined && !features.includes('largeValues')) features.push('largeValues');
  if (spec.options?.fromSnapshot === true) features.push('snapshotStarts');
  if (isDaemon(spec)) features.push('daemons');
  if (needsExactValues(task)) features.push('exactValues');
  if (task.durable?.hasOnceStep === true) features.push('atMostOnce');
  if (task.durable?.hasTypeMarks === true) features.push('typeMarks');
  if (task.durable?.hasExtendedMarks === true) features.push('extendedMarks');
  const forSeeds = seedsRequire(task);
  if (forSeeds === 'feature') features.push('causalKeys');
  const role = runningRoleOf(spec);
  const preferredVersion = spec.failure?.payloadVersion ?? FIRST_VERSION;
  const requirement = {
    type: spec.type,
    capabilities: spec.requiredCapabilities,
    ...(features.length === 0 ? {} : { features }),
    ...(spec.options?.agent === undefined ? {} : { agent: spec.options.agent }),
    ...(version > FIRST_VERSION && { version }),
    ...(preferredVersion > version && { preferredVersion }),
    ...(ranVersion(task) > FIRST_VERSION && { needsAnnounced: true as const }),
    ...(version > FIRST_VERSION && continuesWork(task) && { continuesVersion: true as const }),
    ...(forSeeds === 'heartbeat' && { needsHeartbeat: true as const }),
    ...(role !== undefined && { role }),
    ...(spec.failure !== undefined && { isHook: true as const }),
    ...(spec.source !== undefined && { source: spec.source }),
    ...(decliners.length > 0 && { decliners }),
    ...(needsStream(task) && { isCold: true as const }),
  };
  const maxPayload = maxPayloadFor(spec, task.addedTags);
  return maxPayload === 0 ? requirement : { ...requirement, maxPayload };
}

/** Whether the task has begun, or comes from another task. */
function continuesWork({ spec, durable, versions, attempts = [] }: Changing): boolean {
  const hasBegun = versions === undefined ? attempts.length > 0 : versions.start !== null;
  return hasBegun || (spec.parent ?? durable?.predecessor ?? versions?.isFromTask) !== undefined;
}

function needsStream({ cold, segments }: Changing): boolean {
  return cold !== undefined || segments?.some(isBase) === true;
}

/** The part of the signature that can change while the task is pending. Empty for a plain task. */
export function variantOf(task: Changing): string {
  const { spec, durable, versions, cold } = task;
  if ((durable ?? versions ?? cold ?? task.keySeed ?? spec.options ?? spec.parent) === undefined) return '';
  const feature = workflowFeatureOf(task);
  const version = neededVersion(task);
  const decliners = declinersOf(task);
  const needs = feature === null ? '' : `>${feature}${durable?.large === undefined ? '' : '>large'}`;
  const forSeeds = seedsRequire(task);
  const seeded = forSeeds === null ? needs : `${needs}>${forSeeds}`;
  const once = task.durable?.hasOnceStep === true ? '>once' : '';
  const typed = durable?.hasTypeMarks === true ? '>typed' : '';
  const extended = durable?.hasExtendedMarks === true ? '>extended' : '';
  const featured = `${seeded}${once}${typed}${extended}${needsStream(task) ? '>cold' : ''}${needsExactValues(task) ? '>exact' : ''}`;
  const announced = ranVersion(task) > FIRST_VERSION ? '!' : '';
  const versioned =
    version === FIRST_VERSION
      ? featured
      : `${featured}>v${version}${announced}${continuesWork(task) ? '+' : ''}`;
  return decliners.length === 0 ? versioned : `${versioned}>not ${decliners.join()}`;
}

/** Equal for equal requirements. */
export function signatureOf(
  task: Changing & { readonly spec: Pick<TaskSpec, 'type' | 'requiredCapabilities'> & Partial<TaskSpec> },
): string {
  const { spec } = task;
  const maxPayload = maxPayloadFor(spec, task.addedTags);
  const feature = featureForValue(spec.payload);
  const size = feature === 'largeValues' ? 'large' : maxPayload;
  const plain = isDaemon(spec) ? `${spec.type}>daemon` : spec.type;
  const own = spec.source === undefined ? plain : `${spec.type}>source`;
  const handler = spec.failure === undefined ? own : `${spec.type}>hook${spec.failure.payloadVersion ?? ''}`;
  const sized = size === 0 ? handler : `${handler}>${size}`;
  const keyed = feature === 'anyKeys' ? `${sized}>anyKeys` : sized;
  const agent = spec.options?.agent;
  const kind = spec.options?.fromSnapshot === true ? 'snapshot' : runningRoleOf(spec);
  const featured = (kind === undefined ? keyed : `${keyed}>${kind}`) + variantOf(task);
  const type = agent === undefined ? featured : `${featured}=${agent}`;
  return spec.requiredCapabilities.length === 0 ? type : `${type} ${spec.requiredCapabilities.join(' ')}`;
}

/** The pause that applies to all tasks with this requirement, if any. */
export function pauseOf(
  state: Pick<FleetState, 'pauses' | 'hold'>,
  requirement: Requirement,
): Pause | undefined {
  if (state.pauses.size === 0) return undefined;
  return pauseOfTask(state, { ...requirement, requiredCapabilities: requirement.capabilities });
}
