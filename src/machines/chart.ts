/** A machine with the lookup tables that the driver needs, built once by `defineMachine`. */
import type { AnyEventObject, AnyStateMachine, AnyStateNode } from 'xstate';
import { invalidFields, PROBLEMS_MAX } from '../domain/base/errors.ts';
import { fullDuration } from '../lib/duration.ts';
import { getOrMake } from '../lib/get-or-make.ts';
import type { StandardSchema } from '../sdk/tasks/standard-schema.ts';
import type { StoredActor, PersistedState, StoredTimer } from './stored.ts';
import { unsupportedActors } from './unsupported.ts';

/** An instance as an earlier version stored it. */
export interface OldInstance {
  /** The state value, as in XState: `'open'` or `{ open: 'urgent' }`. */
  readonly value: PersistedState['value'];
  /** The context, in the shape of that version. */
  readonly context: Readonly<Record<string, unknown>>;
  /** For each history state by id, the states that it restores. */
  readonly historyValue: NonNullable<PersistedState['historyValue']>;
  /** The pending timers. Keep a deadline by changing the timer's `id`; remove the timer to start its `after` again. */
  readonly timers: readonly StoredTimer[];
  /** The actors. Keep one running by changing its `id` or `src`; remove it to cancel it and start its `invoke` again. */
  readonly actors: readonly StoredActor[];
}

/** Returns the fields that change. */
export type Migrate = (
  old: OldInstance,
  fromVersion: number,
) => Partial<MigratedFields> | Promise<Partial<MigratedFields>>;
type MigratedFields = Omit<OldInstance, 'context'> & { readonly context: object };

export interface ChartSettings {
  readonly version: number;
  readonly migrate: Migrate | null;
  readonly input: StandardSchema | null;
  readonly events: StandardSchema<unknown, AnyEventObject> | null;
  readonly output: StandardSchema | null;
}

export interface DurableChart extends ChartSettings {
  readonly machine: AnyStateMachine;
  /** Every state by id. */
  readonly nodes: ReadonlyMap<string, AnyStateNode>;
  /** Every state that can be active, by its dotted path. */
  readonly paths: ReadonlyMap<string, AnyStateNode>;
  /** Every `after` by the id of its timer. */
  readonly delays: ReadonlyMap<string, { readonly node: AnyStateNode; readonly label: string }>;
  /** For the id of each `invoke`, the names of its actors. Several states may use one id. */
  readonly invokes: ReadonlyMap<string, ReadonlySet<string>>;
  readonly hasHistory: boolean;
  /**
   * Whether the state value says less than XState's list of active states. The order of that list decides between the `always` of
   * parallel regions, and a transition to a history state from inside its parent can leave states out of it, or too many in it.
   */
  readonly keepsNodes: boolean;
  /** How many microsteps one event may take. */
  readonly microstepsMax: number;
  /** Whether any state has a transition for events of this type. */
  handles(type: string): boolean;
}

/** About a tenth of a second, for which the agent does nothing else. XState's own default is no limit. */
const MICROSTEPS_MAX = 10_000;

/** Throws `INVALID` for actors that cannot run in a fleet. */
export function chartOf(machine: AnyStateMachine, settings: ChartSettings): DurableChart {
  const all = descendants(machine.root);
  const problems = unsupportedActors(machine, all);
  if (problems.length > 0) throw invalidFields(problems.slice(0, PROBLEMS_MAX));
  const invokes = new Map<string, Set<string>>();
  for (const { id, src } of all.flatMap((node) => node.invoke))
    getOrMake(invokes, id, () => new Set()).add(src as string);
  const descriptors = new Set(all.flatMap((node) => [...node.transitions.keys()]));
  const families = [...descriptors].filter((each) => each.endsWith('*')).map((each) => each.slice(0, -1));
  const { maxIterations = Infinity } =
    (machine.config as { options?: { maxIterations?: number } }).options ?? {};
  const hasHistory = all.some(({ type }) => type === 'history');
  return {
    ...settings,
    machine,
    nodes: new Map(all.map((node) => [node.id, node])),
    paths: new Map(
      all.slice(1).flatMap((node) => (node.type === 'history' ? [] : [[node.path.join('.'), node]])),
    ),
    delays: new Map(
      all.flatMap((node) =>
        node.after.map(({ eventType, delay }) => [eventType, { node, label: labelOf(delay) }]),
      ),
    ),
    invokes,
    hasHistory,
    keepsNodes:
      hasHistory ||
      (all.some(({ type }) => type === 'parallel') && all.some(({ always }) => always !== undefined)),
    microstepsMax: Number.isFinite(maxIterations) ? maxIterations + 1 : MICROSTEPS_MAX,
    handles: (type) => descriptors.has(type) || families.some((prefix) => `${type}.`.startsWith(prefix)),
  };
}

function descendants(node: AnyStateNode): AnyStateNode[] {
  return [node, ...Object.values(node.states).flatMap(descendants)];
}

function labelOf(delay: unknown): string {
  return `after ${typeof delay === 'number' ? fullDuration(delay) : String(delay)}`;
}
