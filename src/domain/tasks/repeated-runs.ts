/** A submit that repeats the name and payload of a completed workflow or machine is refused, unless its `once` says what it wants. */
import { refused, type DecisionContext, type Refusal } from '../base/decision.ts';
import { savedCountOf, type FleetState, type Task } from '../base/state.ts';
import type { TaskKind } from '../base/statuses.ts';
import { isStub, type DecidedValue, type LargeValue, type UploadedValue } from '../base/stored-value.ts';
import { isMovable } from '../cold/core.ts';
import { kindOfType, knownKindOf } from '../types/announced-kinds.ts';
import { latestNamed } from '../workflows/names.ts';
import type { TaskRequest } from './task-spec.ts';
import { fixedDefaultsOf } from './type-defaults.ts';

const DIGEST_LENGTH = 16;
const protectedKinds: ReadonlySet<TaskKind> = new Set(['workflow', 'machine']);

export function refusalOfRepeat(context: DecisionContext, request: TaskRequest): Refusal | null {
  const { state } = context;
  const { type, options: { name, once, replaces } = {} } = request;
  if (name === undefined || (once ?? replaces) === true || request.mayRepeat === true) return null;
  const latest = latestNamed(state, type, name);
  if (latest?.status !== 'completed' || !refusesRepeats(state, latest)) return null;
  const digest = submittedDigestOf(context, latest);
  if (digest === undefined || digest !== digestOf(context, request.payload)) return null;
  if (fixedDefaultsOf(state, type)?.once === false) return null;
  return refused(
    'ALREADY_ENDED',
    `task ${latest.spec.id} has completed with this name and payload: pass once: true to get that run, or once: false to start another`,
  );
}

/** Of a bare handler, only saved values tell, or the digest that a reduced run has kept in their place. */
export function refusesRepeats(state: FleetState, task: Task): boolean {
  const kind = knownKindOf(state, task);
  if (kind !== undefined) return protectedKinds.has(kind);
  return task.reduced === undefined ? savedCountOf(task) > 0 : task.payloadDigest !== undefined;
}

/** The `payloadDigest` of a new task. It needs one only if its payload can leave memory. */
export function digestToStore(
  context: DecisionContext,
  request: TaskRequest<DecidedValue | null>,
): string | undefined {
  const { state } = context;
  const { type, options, payload } = request;
  if (options?.name === undefined || !isMovable(payload as string | null)) return undefined;
  return protectedKinds.has(kindOfType(state, type) ?? 'workflow')
    ? digestOf(context, payload as string)
    : undefined;
}

/** The digest of the payload with which the task, or its chain, was submitted. Undefined if an earlier format has not stored it. */
export function submittedDigestOf(context: DecisionContext, task: Task): string | undefined {
  const {
    payloadDigest,
    spec: { payload },
    durable,
  } = task;
  if (payloadDigest !== undefined) return payloadDigest;
  const isGone = payload === null || isStub(payload) || (durable?.predecessor ?? task.reduced) !== undefined;
  return isGone ? undefined : digestOf(context, payload);
}

function digestOf({ digestOfJson }: DecisionContext, payload: DecidedValue): string | undefined {
  const digest =
    typeof payload === 'string'
      ? digestOfJson?.(payload)
      : (payload satisfies LargeValue | UploadedValue).hash;
  return digest?.slice(0, DIGEST_LENGTH);
}
