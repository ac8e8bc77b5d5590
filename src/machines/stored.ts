/** What an instance keeps in the ledger: one saved value, which only the SDK, the command and the console read. */
import type { AnyEventObject, AnyStateNode, StateValue } from 'xstate';
import type { DroppedEvent, ReadableState } from '../wire/messages/instances.ts';
import { isRecord } from '../domain/base/fields.ts';
import { NAME_LENGTH_MAX, STATES_MAX } from '../domain/base/workflow-bounds.ts';
import { statePaths } from '../lib/state-paths.ts';
import type { Mark, Serialized } from '../values/codec.ts';

export { MACHINE } from '../wire/messages/instances.ts';

/** The key of the instance's own machine among its actors. */
export const ROOT = '';

/** Of an actor or timer that an agent started well after the event that asked for it. See `agenda.ts`. */
export interface Lateness {
  /** When a live actor would have started it. */
  readonly at: number;
  /** How much later than in a live actor its messages come, or it fires. */
  readonly lagMs: number;
  /** Ledger time until which other events wait for it. Absent if they do not. */
  readonly until?: number;
  /** The timers whose firing has led to it. One that is set again is a repeating timer. */
  readonly fired?: readonly string[];
}

/** Kept while an instance has late actors, to tell whether it is catching up. */
export interface CatchUp {
  /** When the lag was last measured, and what it was. */
  readonly since: number;
  readonly lagMs: number;
  /** Time of the latest attempt. */
  readonly seenAt: number;
}

/**
 * An `after` or `invoke` of the state with this path. Other code has the same one if either of the last two parts is the same. For an
 * `after`, they are its delay and a digest of its targets, guards and actions. For an `invoke`, they are its `src` and its id or position.
 */
export type ActivityName = readonly [path: string, kind: 'after' | 'invoke', string, string];

/** A pending `after`, or a delayed `raise` or `sendTo`. */
export interface StoredTimer {
  /** `xstate.after.DELAY.STATE_ID`, or the id given to `raise`; empty if it was given none. */
  readonly id: string;
  /** When it fires, in ledger time. */
  readonly at: number;
  /** For display, such as `after patience`. */
  readonly label: string;
  /** Of an `after`: a digest of its transitions, by which code with another delay knows it. */
  readonly signature?: string;
  /** The event of a `raise`. The event of an `after` has the timer's id as its type. */
  readonly event?: AnyEventObject;
  readonly marks?: readonly Mark[];
  /** Key of the child that set it. Absent for the instance's own machine. */
  readonly owner?: string;
  /** The target of a `sendTo`, unless that is the owner. */
  readonly to?: Serialized;
  /** No state handled the event when it was raised, so this is no sign of changed code. */
  readonly isUnhandled?: true;
  /** Another timer took over the id. As in XState, this one still fires, and `cancel` does not reach it. */
  readonly isReplaced?: true;
  readonly late?: Lateness;
  /** Of an `after` whose state's promise may have to wait: its key, and when the timer would fire without that wait. */
  readonly beginsWith?: { readonly key: string; readonly at: number };
}

/** An invoked or spawned actor that runs, or to which the instance still refers. */
export interface StoredActor {
  /** XState's id of the actor. */
  readonly id: string;
  /** Its name in `setup({ actors })`, or XState's name for an inline actor. */
  readonly src: string;
  /** Unique in the instance, and the key of its child task or vote. Each visit to a state has a new one. */
  readonly key: string;
  readonly isInvoked?: true;
  /** It is not among its parent's `children`. As in XState, one whose id was taken over runs on, and its end is still an event. */
  readonly isReplaced?: true;
  /** Absent while it runs. */
  readonly end?: 'done' | 'error' | 'stopped';
  /** Absent for `fromTask` and `fromVote`. `logic` runs in the instance, like `fromTransition`; a `listener` is a callback or an observable. */
  readonly kind?: 'machine' | 'logic' | 'promise' | 'listener';
  /** Key of its parent. Absent for the instance's own machine. */
  readonly parent?: string;
  /** The names that lead from the instance's machine to its logic, if its parent's machine does not have it. */
  readonly path?: readonly string[];
  /** Its name among its parent's `children`, if that is not its id. */
  readonly listedAs?: string;
  readonly systemId?: string;
  /** Its parent gets its snapshots as events. */
  readonly syncs?: true;
  /** The state of a child machine. */
  readonly state?: PersistedState;
  readonly nodes?: readonly string[];
  /** The snapshot of any other logic, and the output and error of a child machine. */
  readonly snapshot?: Serialized;
  /** The fields that were too large to keep in `snapshot`. */
  readonly omitted?: readonly string[];
  readonly late?: Lateness;
}

/** XState's persisted snapshot, without its children. */
export interface PersistedState {
  readonly status: 'active' | 'done';
  readonly value: StateValue;
  /** As JSON. */
  readonly context: unknown;
  readonly marks?: readonly Mark[];
  /** For each history state by id, the states that it restores. */
  readonly historyValue?: Readonly<Record<string, readonly { readonly id: string }[]>>;
}

/** An event, with the leaf states before and after it. */
export interface StoredMove {
  readonly at: number;
  readonly event: string;
  readonly from: readonly string[];
  readonly to: readonly string[];
}

export interface StoredMachine extends ReadableState {
  readonly version: number;
  readonly snapshot: PersistedState;
  /** In the order in which they were set. */
  readonly timers: readonly StoredTimer[];
  readonly actors: readonly StoredActor[];
  /** The latest events that are not in the history, oldest first: those that format 3 has stored. */
  readonly moves: readonly StoredMove[];
  /** XState's own list of the active states, by id, if the machine needs it (`CompiledChart.keepsNodes`). */
  readonly nodes?: readonly string[];
  /** By the key of each running machine: what has fired or ended since its state was entered. Absent if the code did not record that. */
  readonly ended?: Readonly<Record<string, readonly ActivityName[]>>;
  /** By the key of each running machine: the fields of its initial context that it has removed. */
  readonly removed?: Readonly<Record<string, readonly string[]>>;
  /** The machine has been given its `cancelEvent`. */
  readonly isCleaningUp?: true;
  /** No transition has taken that event yet. It is `due` again after each step that ends in a state with a transition for it. */
  readonly ignoredCancel?: 'waiting' | 'due' | undefined;
  /** Time of the start, while events that were stored before it are unread. */
  readonly startedAt?: number;
  readonly catchUp?: CatchUp;
}

/** Adds what clients cannot work out without the machine's code. An instance without tags or drops stores nothing for them. */
export function forReaders(
  chart: TaggedChart,
  stored: StoredMachine,
  dropped: readonly DroppedEvent[],
): StoredMachine {
  const tags = tagsOf(chart, stored.snapshot.value);
  if (tags.length + dropped.length === 0 && stored.tags === undefined) return stored;
  return { ...stored, tags, ...(dropped.length > 0 && { dropped }) };
}

interface TaggedChart {
  readonly machine: { readonly root: AnyStateNode };
  readonly paths: ReadonlyMap<string, AnyStateNode>;
}

/** The tags of the active states that the chart knows. */
export function tagsOf({ machine, paths }: TaggedChart, value: StateValue): string[] {
  const tags = new Set(machine.root.tags);
  for (const path of statePaths(value))
    for (let node = paths.get(path); node !== undefined; node = node.parent)
      for (const tag of node.tags) tags.add(tag);
  return [...tags];
}

/** The paths that fit into a report. */
export function reportable(paths: readonly string[]): string[] {
  return paths.filter((path) => path !== '' && path.length <= NAME_LENGTH_MAX).slice(0, STATES_MAX);
}

export function isStateValue(value: unknown): value is StateValue {
  return typeof value === 'string' || (isRecord(value) && Object.values(value).every(isStateValue));
}
