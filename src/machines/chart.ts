/** A machine with the lookup tables that the driver needs, built once by `defineMachine`. */
import type { AnyEventObject, AnyStateMachine, AnyStateNode } from 'xstate';
import { invalidFields, PROBLEMS_MAX } from '../domain/base/errors.ts';
import { NAME_LENGTH_MAX, STATES_MAX } from '../domain/base/workflow-bounds.ts';
import { sumOf } from '../lib/sum.ts';
import type { StandardSchema } from '../values/standard-schema.ts';
import type { StoredActor, PersistedState, StoredTimer } from './stored.ts';
import { Cancelled } from '../values/errors/cancelled.ts';
import type { ErrorClass } from '../sdk/steps/steps.ts';
import type { TaskOptions } from '../sdk/tasks/task.ts';
import { ActorError } from './actors.ts';
import { Sources, tablesOf, type MachineTables } from './sources.ts';
import { givesAnswers } from './answers.ts';

/** An instance as an earlier version stored it. */
export interface OldInstance {
  /** The state value, as in XState: `'open'` or `{ open: 'urgent' }`. */
  readonly value: PersistedState['value'];
  /** The context, in the shape of that version. */
  readonly context: Readonly<Record<string, unknown>>;
  /** For each history state by id, the states that it restores. */
  readonly historyValue: NonNullable<PersistedState['historyValue']>;
  /** The pending timers. To keep the deadline of a renamed timer, change its `id`. To restart its `after`, remove the timer. */
  readonly timers: readonly StoredTimer[];
  /**
   * All XState actors of the instance, at any depth. A child machine includes its `state`. To keep a renamed actor running, change its
   * `id` or `src`. To cancel an actor and restart its `invoke`, remove it.
   */
  readonly actors: readonly StoredActor[];
}

/** Returns the fields that change. */
export type Migrate = (
  old: OldInstance,
  fromVersion: number,
) => Partial<MigratedFields> | Promise<Partial<MigratedFields>>;
type MigratedFields = Omit<OldInstance, 'context'> & { readonly context: object };

export interface CleanupSettings {
  readonly ms: number;
  readonly event: AnyEventObject;
}

export interface ChartSettings {
  readonly version: number;
  readonly migrate: Migrate | null;
  readonly input: StandardSchema | null;
  readonly events: StandardSchema<unknown, AnyEventObject> | null;
  readonly output: StandardSchema | null;
  /** The task type of its promises, callbacks and observables. */
  readonly actorType: string;
  readonly actors: Readonly<Record<string, ActorOptions>>;
  readonly inheritPlacement?: boolean | undefined;
  readonly acceptSnapshots?: boolean | undefined;
  readonly errors: readonly ErrorClass[];
  readonly systemId?: string | undefined;
  /** Absent if a cancellation ends an instance at once. */
  readonly cleanup?: CleanupSettings | undefined;
}

/** The options of the task in which a promise, callback or observable runs. */
export type ActorOptions = Pick<TaskOptions, (typeof actorOptionNames)[number]> & {
  /**
   * Whether the actor is cancelled when the instance begins to clean up. A `fromTask` or `fromVote` takes only this option. It defaults to
   * true for those two, and to false for other actors.
   */
  readonly cancellable?: boolean | undefined;
};

export const actorOptionNames = [
  'maxRetries',
  'backoff',
  'runTimeoutMs',
  'requiredCapabilities',
  'agent',
  'priority',
  'group',
  'cost',
] as const;

/** By the id of a recent instance: the fields to which the function of the initial context gives a value. Null if it throws. */
export type InitialFields = Map<string, readonly string[] | null>;

export interface CompiledChart extends ChartSettings, MachineTables {
  readonly sources: Sources;
  readonly initialFields: InitialFields;
  /** How many microsteps one event may take in one actor. */
  readonly microstepsMax: number;
  /** The paths of its active states always fit into a report. */
  readonly areStatesReported: boolean;
  /** Its actions include `reply` or `reject`. */
  readonly givesAnswers: boolean;
}

/** About a tenth of a second, for which the agent does nothing else. XState's own default is no limit. */
const MICROSTEPS_MAX = 10_000;

/** Throws `INVALID` for actors that the machine names and does not have. */
export function chartOf(machine: AnyStateMachine, settings: ChartSettings): CompiledChart {
  const sources = new Sources(machine);
  const problems = sources.problems(settings.actors);
  if (problems.length > 0) throw invalidFields(problems.slice(0, PROBLEMS_MAX));
  const { maxIterations = Infinity } =
    (machine.config as { options?: { maxIterations?: number } }).options ?? {};
  const tables = tablesOf(machine);
  return {
    ...settings,
    ...tables,
    areStatesReported:
      activeLeavesMax(machine.root) <= STATES_MAX &&
      [...tables.paths.keys()].every(({ length }) => length <= NAME_LENGTH_MAX),
    errors: [...settings.errors, ActorError, Cancelled],
    givesAnswers: givesAnswers(machine),
    sources,
    initialFields: new Map(),
    microstepsMax: Number.isFinite(maxIterations) ? maxIterations + 1 : MICROSTEPS_MAX,
  };
}

/** How many leaf states in this one can be active together. */
function activeLeavesMax({ type, states }: AnyStateNode): number {
  const counts = Object.values(states).map(activeLeavesMax);
  return type === 'parallel'
    ? Math.max(
        1,
        sumOf(counts, (count) => count),
      )
    : Math.max(1, ...counts);
}
