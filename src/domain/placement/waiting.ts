/** What a pending task requires of an agent, and the order of pending tasks. `queues.ts` indexes them. */
import type { DurableData } from '../durable/durable.ts';
import type { TaskSpec } from '../model/events.ts';
import { maxPayloadFor } from './message-size.ts';
import type { Attempt } from '../model/state.ts';
import { featuresFor, type AgentFeature } from '../formats/agent-features.ts';
import { hasReservedKey } from '../../lib/reserved-keys.ts';

/** What placement reads of a task's durable state. */
type Kept = Pick<DurableData, 'journaled' | 'cleanupMs'>;

/** The feature that an agent needs to continue from this state, if any. */
export function durableFeatureOf(durable: Kept | undefined): 'durable' | 'journal' | null {
  if (durable === undefined) return null;
  return durable.journaled > 0 || durable.cleanupMs !== undefined ? 'journal' : 'durable';
}

export interface Waiting {
  readonly spec: TaskSpec;
  readonly durable?: Kept;
  readonly ordinal: number;
  readonly status: string;
  readonly attempts: readonly Pick<Attempt, 'loss' | 'startedAt'>[];
}

export interface Requirement {
  readonly type: string;
  readonly capabilities: readonly string[];
  /** The `max_payload` that the agent's server needs. Absent if any will do. */
  readonly maxPayload?: number;
  /** The features that the agent must have announced. Absent if none. */
  readonly features?: readonly AgentFeature[];
  /** The only agent that may take the task. Absent if any may. */
  readonly agent?: string;
}

/** Whether `a` is to be placed before `b`, leaving aside the turns of groups. */
export function goesFirst(a: Waiting, b: Waiting): boolean {
  return a.spec.priority === b.spec.priority ? a.ordinal < b.ordinal : a.spec.priority > b.spec.priority;
}

/** What a task asks of the agent that runs it. */
export function requirementOf({ spec, durable }: Pick<Waiting, 'spec' | 'durable'>): Requirement {
  const features = featuresFor(spec.type, spec.payload);
  const feature = durableFeatureOf(durable);
  if (feature !== null) features.push(feature);
  const requirement = {
    type: spec.type,
    capabilities: spec.requiredCapabilities,
    ...(features.length === 0 ? {} : { features }),
    ...(spec.options?.agent === undefined ? {} : { agent: spec.options.agent }),
  };
  const maxPayload = maxPayloadFor(spec);
  return maxPayload === 0 ? requirement : { ...requirement, maxPayload };
}

/** Equal for equal requirements. It changes when a pending task gets its first message. */
export function signatureOf({
  spec,
  durable,
}: {
  readonly spec: Pick<TaskSpec, 'type' | 'requiredCapabilities'> & Partial<TaskSpec>;
  readonly durable?: Kept;
}): string {
  const maxPayload = maxPayloadFor(spec);
  const sized = maxPayload === 0 ? spec.type : `${spec.type}>${maxPayload}`;
  const keyed = hasReservedKey(spec.payload) ? `${sized}>anyKeys` : sized;
  const agent = spec.options?.agent;
  const featured = durable === undefined ? keyed : `${keyed}>${durableFeatureOf(durable) ?? ''}`;
  const type = agent === undefined ? featured : `${featured}=${agent}`;
  return spec.requiredCapabilities.length === 0 ? type : `${type} ${spec.requiredCapabilities.join(' ')}`;
}
