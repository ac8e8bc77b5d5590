/** What an instance of a statechart needs from the leader to start and to order its events, and what a plain actor needs to resume. All of it follows from the state. */
import {
  ACTOR_WAIT_MS,
  LATE_ACTOR_MS,
  LONG_ACTOR_WAIT_MS,
  runningRoleOf,
} from '../../../domain/base/actor-tasks.ts';
import { given } from '../../../domain/base/fields.ts';
import type { TaskId } from '../../../domain/base/ids.ts';
import {
  currentAttempt,
  waitingSince,
  type Attempt,
  type FleetState,
  type Task,
} from '../../../domain/base/state.ts';
import type { AnnouncedVersions } from '../../../domain/versions/versions.ts';
import { MACHINE } from '../../../wire/messages/instances.ts';
import type { DelayedActor, InstanceInput } from '../../../wire/messages/workflows.ts';
import { waitOfFollower } from '../../../domain/workflows/following-promises.ts';
import { countsAsFailure } from '../../../domain/tasks/running-alone.ts';

/** Bounds the size of an assignment. */
const DELAYED_ACTORS_MAX = 50;

interface Facts {
  readonly state: FleetState;
  readonly versions: AnnouncedVersions | null;
}

/** Undefined if there is nothing to tell. */
export function instanceInputOf(task: Task, facts: Facts): InstanceInput | undefined {
  const ofMachine = machineInputOf(task, facts);
  // Until its first step, nothing tells a plain actor from another task that has messages.
  if (task.durable === undefined || task.durable.sent === 0) return ofMachine;
  const [isInCall, crashes] = [task.durable.call !== undefined || undefined, crashesOf(task)];
  const hasExpiry = task.spec.options?.expiresMs !== undefined || undefined;
  if ((isInCall ?? crashes ?? hasExpiry) === undefined) return ofMachine;
  return { ...ofMachine, ...given({ isInCall, droppedAt: task.durable.callDroppedAt, crashes, hasExpiry }) };
}

function crashesOf({ attempts, failures }: Task): number | undefined {
  let crashes: number | undefined;
  for (let i = attempts.length - 1; i >= 0 && attempts[i]?.end !== 'suspended'; i -= 1) {
    const attempt = attempts[i] as Attempt;
    if (attempt.end === 'timedOut' || countsAsFailure(attempt))
      crashes = Math.min((crashes ?? 0) + 1, failures);
    else if (attempt.end === 'lost') crashes ??= 0;
  }
  return crashes;
}

function machineInputOf(task: Task, { state, versions }: Facts): InstanceInput | undefined {
  const { spec, durable } = task;
  const { inputMarks, fromSnapshot } = spec.options ?? {};
  if (durable?.saved.get(MACHINE)?.kind === MACHINE) {
    const delayed = durable.children.size === 0 ? [] : delayedActorsOf(state, task);
    const delayedActors = delayed.length === 0 ? undefined : delayed;
    const placement = placementOf(task);
    const followers = durable.children.size === 0 ? undefined : followersOf(state, task);
    if ((delayedActors ?? followers ?? placement ?? inputMarks ?? fromSnapshot) === undefined)
      return undefined;
    return given({ delayedActors, followers, placement, inputMarks, fromSnapshot });
  }
  if (versions === 'none' || runningRoleOf(spec) !== undefined) return undefined;
  const mayBeMachine =
    versions?.some(({ type, digest }) => type === spec.type && digest !== undefined) ?? true;
  if (!mayBeMachine && (inputMarks ?? fromSnapshot) === undefined) return undefined;
  const { checksSnapshot } = spec;
  return given({
    dueAt: dueAtOf(state, task),
    inputMarks,
    fromSnapshot,
    checksSnapshot,
    placement: placementOf(task),
  });
}

function placementOf({ spec: { requiredCapabilities, options } }: Task): InstanceInput['placement'] {
  const agent = options?.agent;
  if (requiredCapabilities.length > 0) return given({ agent, requiredCapabilities });
  return agent === undefined ? undefined : { agent };
}

/** A task may have waited for its time, its name or its approval. One that was retried with `fresh` starts with its attempt. */
function dueAtOf({ proposals }: FleetState, task: Task): number | undefined {
  if (task.generation !== undefined) return undefined;
  const { notBefore, proposal } = task.spec;
  const approvedAt = proposal === null ? null : proposals.get(proposal)?.decidedAt;
  const since = waitingSince(task);
  const readyAt = since === task.submittedAt ? (task.routedAt ?? since) : since;
  return Math.max(readyAt, notBefore ?? 0, approvedAt ?? 0);
}

function followersOf({ tasks }: FleetState, instance: Task): InstanceInput['followers'] {
  const { assignedAt } = currentAttempt(instance) as Attempt;
  const followers: NonNullable<InstanceInput['followers']>[number][] = [];
  for (const { id, key, kind } of instance.durable?.children.values() ?? []) {
    const child = kind === 'child' ? tasks.peek(id as TaskId) : undefined;
    const wait = child === undefined ? null : waitOfFollower(child, assignedAt);
    if (wait !== null) followers.push({ key, ...wait });
    if (followers.length === DELAYED_ACTORS_MAX) break;
  }
  return followers.length === 0 ? undefined : followers;
}

function delayedActorsOf({ tasks, members }: FleetState, instance: Task): DelayedActor[] {
  const { agent, assignedAt } = currentAttempt(instance) as Attempt;
  const joinedAt = members.get(agent)?.joinedAt ?? 0;
  const delayed: DelayedActor[] = [];
  for (const { id, key, kind, status } of instance.durable?.children.values() ?? []) {
    const child = kind === 'child' ? tasks.peek(id as TaskId) : undefined;
    if (child === undefined || !isDelayedByFleet(child)) continue;
    const [{ submittedAt }, latest, isPending] = [child, currentAttempt(child), child.status === 'pending'];
    const since = isPending ? Math.max(latest?.endedAt ?? submittedAt, joinedAt) : (latest?.assignedAt ?? 0);
    const waitMs = runningRoleOf(child.spec) === 'listener' ? ACTOR_WAIT_MS : LONG_ACTOR_WAIT_MS;
    const isRecent = status !== 'open' || assignedAt - since < waitMs;
    if (isRecent && (isPending || since - submittedAt >= LATE_ACTOR_MS))
      delayed.push({ key, submittedAt, since, isPending });
    if (delayed.length === DELAYED_ACTORS_MAX) break;
  }
  return delayed;
}

/**
 * Whether the time before the child's latest attempt would not have passed in one process. A queue and retries are part of what an
 * ordinary task takes. An actor that has already run for long is not a new one when it moves to another agent.
 */
function isDelayedByFleet({ spec, status, attempts }: Task): boolean {
  const earlier = status === 'pending' ? attempts : attempts.slice(0, -1);
  const role = runningRoleOf(spec);
  if (earlier.length === 0) return role !== undefined;
  const wasCutShort = ({ end, assignedAt, startedAt, endedAt }: Attempt): boolean => {
    if (end === 'returned') return (endedAt ?? 0) - assignedAt < ACTOR_WAIT_MS;
    // How long a lost attempt ran is unknown, and most callbacks are old.
    return end === 'lost' && (role !== 'listener' || startedAt === null);
  };
  return earlier.every(wasCutShort);
}
