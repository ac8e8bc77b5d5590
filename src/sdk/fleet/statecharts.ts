/** The calls that read users' statecharts. */
import type { StatechartView } from '../../wire/views/statecharts.ts';
import { checkNames } from '../../wire/validation/unknown-name.ts';
import type { Definition } from '../definition/definition.ts';
import type { FleetSession } from './session.ts';

export interface StatechartFilter {
  /** Returns only the machine of this task type. The result then includes its chart (`shape`), and counts its instances by state. */
  readonly type?: string | undefined;
  /** The shape of this version, if it is stored. Default: the highest. */
  readonly version?: number | undefined;
}

export async function listStatecharts(
  { caller }: FleetSession,
  filter: StatechartFilter,
): Promise<readonly StatechartView[]> {
  checkNames<StatechartFilter>(filter, { type: true, version: true });
  const { statecharts } = await caller.call('statecharts', filter);
  return statecharts as readonly StatechartView[];
}

export interface CheckOptions {
  /** Ends the check, which then throws the signal's reason. Default none. */
  readonly signal?: AbortSignal | undefined;
}

/** An instance that the checked code could not continue. */
export interface StuckInstance {
  /** Id of its task. */
  readonly id: string;
  readonly name: string | null;
  /** The `version` that stored it, or null if it has not started. */
  readonly version: number | null;
  readonly reason: string;
}

/** What `fleet.check` found. */
export interface CheckReport {
  /** Number of open instances. */
  readonly checked: number;
  /** Number of open instances that the code could not continue. */
  readonly stuck: number;
  /**
   * The stuck instances, grouped by type and state, with the largest group first. A group has up to five `examples`, each with `id`,
   * `name`, `version` and `reason`.
   */
  readonly states: readonly {
    readonly type: string;
    /** The active leaf states, as dotted paths. Empty for instances that have not started. */
    readonly states: readonly string[];
    readonly count: number;
    /** Up to five, with as many different reasons as possible. */
    readonly examples: readonly StuckInstance[];
  }[];
  /** Possible problems that the check could not decide, in instances that are not stuck. */
  readonly warnings?: readonly string[];
}

/** What `defineMachine` returns. */
export interface CheckedType {
  readonly type: string;
  readonly machine: object;
}

export interface InstanceCheckOptions extends CheckOptions {
  /** The types to leave out, to which the check adds its own. A module may list a machine that another one runs as a task. */
  readonly checkedTypes?: Set<string>;
  /** Ids of the instances to leave out. */
  readonly ignored?: ReadonlySet<string>;
  /** Called with the size of each batch of instances. */
  readonly onChecked?: (count: number) => void;
}

export type MachineCheck = (session: FleetSession, options: InstanceCheckOptions) => Promise<CheckReport>;

/** The definition of an actor or a machine can check the stored states of its instances. */
export function instanceCheckOf(definition: Definition | undefined): MachineCheck | undefined {
  return (definition as { readonly checkInstances?: MachineCheck } | undefined)?.checkInstances;
}
