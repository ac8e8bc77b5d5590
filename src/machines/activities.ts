/** The `after` timers and invoked actors of the active states, and what identifies each of them when the code changes. */
import { createHash } from 'node:crypto';
import type { AnyStateNode, StateValue } from 'xstate';
import { chartOf, statesIn, type ChartGraph, type ChartState } from '../lib/chart-graph.ts';
import type { MachineTables } from './sources.ts';
import { ROOT, type ActivityName, type StoredMachine } from './stored.ts';
import { ownerOf } from './timers.ts';

export interface Activity {
  readonly name: ActivityName;
  /** XState's id of the timer or actor. */
  readonly id: string;
}

/** The `src` in the name of an actor that has none of its own. */
export const INLINE = 'inline';
const SIGNATURE_LENGTH = 8;

/** The names in one state of a chart, whose `id` is its path. */
export function namesIn(state: Pick<ChartState, 'id' | 'edges' | 'actors'>): ActivityName[] {
  const transitions = new Map<string, unknown[]>();
  for (const { trigger, on, target, guard, actions } of state.edges)
    if (trigger === 'after')
      transitions.getOrInsert(on.slice('after '.length), []).push([target, guard, actions]);
  return [
    ...Array.from(transitions, ([delay, list]) => [state.id, 'after', delay, signatureOf(list)] as const),
    ...(state.actors ?? []).map(({ id, src }) => {
      // A generated id has the state's id after the position.
      const position = /^\d+(?=\.)/.exec(id)?.[0];
      return [state.id, 'invoke', actorNameOf(src), position ?? id] as const;
    }),
  ];
}

export function actorNameOf(src: string): string {
  return src.startsWith('xstate.') ? INLINE : src;
}

function signatureOf(transitions: unknown): string {
  const hash = createHash('sha256').update(JSON.stringify(transitions));
  return hash.digest('base64url').slice(0, SIGNATURE_LENGTH);
}

/** The states of a chart, with its root. */
export function allStatesOf(graph: ChartGraph): Pick<ChartState, 'id' | 'edges' | 'actors'>[] {
  return [{ id: '', edges: graph.edges ?? [], actors: graph.actors ?? [] }, ...statesIn(graph)];
}

export function timerIdOf(delay: string, stateId: string): string {
  return `xstate.after.${delay}.${stateId}`;
}

const known = new WeakMap<MachineTables['nodes'], ReadonlyMap<AnyStateNode, readonly Activity[]>>();

/** Only the states that have any. */
function byState({ machine, nodes, paths }: MachineTables): ReadonlyMap<AnyStateNode, readonly Activity[]> {
  return known.getOrInsertComputed(nodes, () => {
    const all = new Map<AnyStateNode, Activity[]>();
    for (const state of allStatesOf(chartOf(machine))) {
      const node = state.id === '' ? machine.root : paths.get(state.id);
      if (node === undefined) continue;
      const ids = node.invoke.map(({ id }) => id);
      const activities = namesIn(state).flatMap((name) => {
        const id = name[1] === 'after' ? timerIdOf(name[2], node.id) : ids.shift();
        return id === undefined ? [] : { name, id };
      });
      if (activities.length > 0) all.set(node, activities);
    }
    return all;
  });
}

/** The active states that the code has. Like XState, it adds the regions and initial states that the value lacks. */
export function statesAt(node: AnyStateNode, value: StateValue = {}): AnyStateNode[] {
  const inner = typeof value === 'string' ? { [value]: {} } : value;
  let keys = Object.keys(node.type === 'parallel' ? node.states : inner);
  if (keys.length === 0 && node.type === 'compound') keys = node.initial.target.map(({ key }) => key);
  const children = keys.flatMap((key) => {
    const child = Object.hasOwn(node.states, key) ? node.states[key] : undefined;
    return child === undefined ? [] : statesAt(child, inner[key]);
  });
  return [node, ...children];
}

/** The regions that the code has added to the parallel states of a stored value. */
export function newRegionsAt(node: AnyStateNode, value: StateValue = {}): AnyStateNode[] {
  if (typeof value === 'string' || Object.keys(value).length === 0) return [];
  return Object.values(node.states).flatMap((child) => {
    if (Object.hasOwn(value, child.key)) return newRegionsAt(child, value[child.key]);
    return node.type === 'parallel' && child.type !== 'history' ? child : [];
  });
}

export function activitiesAt(tables: MachineTables, value: StateValue): Activity[] {
  const all = byState(tables);
  return all.size === 0 ? [] : statesAt(tables.machine.root, value).flatMap((node) => all.get(node) ?? []);
}

/** `owner` is the key of the activity's machine. */
export function isUnderWay({ name, id }: Activity, owner: string, stored: StoredMachine): boolean {
  return name[1] === 'after'
    ? stored.timers.some((timer) => timer.id === id && ownerOf(timer) === owner)
    : stored.actors.some(
        (actor) => actor.id === id && (actor.parent ?? ROOT) === owner && actor.end === undefined,
      );
}

export function isSameName(a: ActivityName, b: ActivityName): boolean {
  return a.every((part, i) => part === b[i]);
}

export function activityText([path, kind, first, second]: ActivityName): string {
  const what = kind === 'after' ? `after ${first}` : `invoke ${first === INLINE ? second : first}`;
  return path === '' ? what : `${what} in ${path}`;
}
