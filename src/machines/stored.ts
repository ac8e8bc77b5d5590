/** What an instance keeps in the ledger: one saved value, which only the SDK, the command and the console read. */
import type { AnyEventObject, AnyStateNode, StateValue } from 'xstate';
import type { DroppedEvent, ReadableState } from '../wire/messages/instances.ts';

export { MACHINE } from '../wire/messages/instances.ts';

/** A pending `after` or delayed `raise`. */
export interface StoredTimer {
  /** `xstate.after.DELAY.STATE_ID`, or the id given to `raise`; empty if it was given none. */
  readonly id: string;
  /** When it fires, in ledger time. */
  readonly at: number;
  /** For display, such as `after patience`. */
  readonly label: string;
  /** The event of a `raise`. The event of an `after` has the timer's id as its type. */
  readonly event?: AnyEventObject;
  /** No state handled the event when it was raised, so this is no sign of changed code. */
  readonly isUnhandled?: true;
  /** Another timer took over the id. As in XState, this one still fires, and `cancel` does not reach it. */
  readonly isReplaced?: true;
}

/** An invoked or spawned actor that has not been stopped. */
export interface StoredActor {
  /** XState's id of the actor. */
  readonly id: string;
  /** Its name in `setup({ actors })`. */
  readonly src: string;
  /** Key of its child task or vote. Each visit to a state has a new one. */
  readonly key: string;
  readonly isInvoked?: true;
  /** Another actor took over the id. As in XState, this one runs on and its end is still an event. */
  readonly isReplaced?: true;
  /** Absent while it runs. */
  readonly end?: 'done' | 'error';
}

/** XState's persisted snapshot, without its children. */
export interface PersistedState {
  readonly status: 'active' | 'done';
  readonly value: StateValue;
  readonly context: unknown;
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
  /** The latest events, oldest first, for display. */
  readonly moves: readonly StoredMove[];
  /** XState's own list of the active states, by id, if the machine needs it (`DurableChart.keepsNodes`). */
  readonly nodes?: readonly string[];
}

/** Adds what clients cannot work out without the machine's code. An instance without tags or drops stores nothing for them. */
export function forReaders(
  chart: { readonly paths: ReadonlyMap<string, AnyStateNode> },
  stored: StoredMachine,
  dropped: readonly DroppedEvent[],
): StoredMachine {
  const tags = new Set<string>();
  for (const path of statePaths(stored.snapshot.value))
    for (let node = chart.paths.get(path); node !== undefined; node = node.parent)
      for (const tag of node.tags) tags.add(tag);
  if (tags.size + dropped.length === 0) return stored;
  return { ...stored, ...(tags.size > 0 && { tags: [...tags] }), ...(dropped.length > 0 && { dropped }) };
}

/** The leaf states of a state value, as dotted paths. */
export function statePaths(value: StateValue, prefix = ''): string[] {
  if (typeof value === 'string') return [prefix + value];
  const entries = Object.entries(value);
  if (entries.length === 0) return prefix === '' ? [] : [prefix.slice(0, -1)];
  return entries.flatMap(([key, inner = {}]) => statePaths(inner, `${prefix}${key}.`));
}
