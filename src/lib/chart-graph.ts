/**
 * A statechart's shape as plain data, and its conversion from an XState machine, which is never run. Optional fields are
 * omitted when empty, because users' shapes are stored in the ledger.
 *
 * Labels for people come from `meta.label` of a state or transition, or from the machine's `meta.labels`.
 */
import type { AnyStateMachine, AnyStateNode, AnyTransitionDefinition } from 'xstate';

export interface ChartEdge {
  /** Name of the event, `after <delay>`, `always`, `done`, `done <actor>` or `error <actor>`. */
  readonly on: string;
  /** Guards are tried in order. Null means unconditional. */
  readonly guard: string | null;
  /** Id of the target state, or null if the state does not change. */
  readonly target: string | null;
  readonly actions: readonly string[];
  /** What takes the transition, unless it is an event that can be sent. */
  readonly trigger?: 'after' | 'always' | 'done' | 'error';
  /** Length of the delay, if it is a constant. */
  readonly delayMs?: number;
  readonly label?: string;
  readonly description?: string;
}

/** An actor that a state invokes. */
export interface ChartActor {
  readonly id: string;
  /** Its name in the machine's `actors`, or the name that XState gives to inline logic. */
  readonly src: string;
  /** What runs: a task of `type`, a vote, or the statechart `type`. */
  readonly kind?: 'task' | 'vote' | 'chart';
  readonly type?: string;
}

export interface ChartState {
  /** Unique in the chart: its keys from the root, joined by dots. */
  readonly id: string;
  readonly key: string;
  readonly kind: 'atomic' | 'compound' | 'parallel' | 'final' | 'history';
  readonly description: string | null;
  readonly initial: string | null;
  readonly entry: readonly string[];
  readonly exit: readonly string[];
  readonly edges: readonly ChartEdge[];
  readonly states: readonly ChartState[];
  readonly label?: string;
  /** Set for a deep history state. */
  readonly isDeep?: boolean;
  readonly actors?: readonly ChartActor[];
}

export interface ChartGraph {
  readonly chart: string;
  /** Null if the top-level states are parallel regions. */
  readonly initial: string | null;
  readonly states: readonly ChartState[];
  readonly description?: string;
  /** Transitions and actors of the machine itself, which apply in every state. */
  readonly edges?: readonly ChartEdge[];
  readonly actors?: readonly ChartActor[];
  /** Labels by a state's `id`, an edge's `on` and an edge's `guard`. */
  readonly labels?: { readonly [Part in 'states' | 'events' | 'guards']?: Readonly<Record<string, string>> };
  /** The machines that it can invoke or spawn as part of the same instance. */
  readonly children?: readonly ChildChart[];
}

export interface ChildChart {
  /** As in `ChartActor`. */
  readonly src: string;
  readonly chart: ChartGraph;
}

/** Says what an actor's logic runs, or returns undefined if that is unknown. */
export type ActorDescriber = (logic: unknown) => Pick<ChartActor, 'kind' | 'type'> | undefined;

interface Source {
  readonly machine: AnyStateMachine;
  readonly describe: ActorDescriber;
}

export function chartOf(machine: AnyStateMachine, describe: ActorDescriber = describeMachine): ChartGraph {
  const { root } = machine;
  const source = { machine, describe };
  return {
    chart: machine.id,
    initial: initialOf(root),
    states: childrenOf(root).map((node) => stateOf(node, source)),
    ...optional('description', root.description),
    ...optional('edges', edgesOf(root, source)),
    ...optional('actors', actorsOf(root, source)),
    ...optional('labels', labelsOf(fieldOf(root.meta, 'labels'))),
  };
}

/** Many machines can share children, so a tree may be far larger than its code. */
export const CHILD_CHARTS_MAX = 64;

/** The chart with those of its child machines, and theirs. A machine that runs itself is listed as its own child once. */
export function chartTreeOf(machine: AnyStateMachine, describe?: ActorDescriber): ChartGraph {
  let count = 0;
  const treeOf = (parent: AnyStateMachine, ancestors: readonly AnyStateMachine[]): ChartGraph => {
    const chart = chartOf(parent, describe);
    if (ancestors.includes(parent)) return chart;
    const invoked = [chart, ...statesIn(chart)].flatMap(({ actors = [] }) => actors.map(({ src }) => src));
    const children = [...new Set([...invoked, ...Object.keys(parent.implementations.actors)])].flatMap(
      (src) => {
        const logic = logicOf(parent, src);
        if (!isMachine(logic) || (count += 1) > CHILD_CHARTS_MAX) return [];
        return { src, chart: treeOf(logic, [...ancestors, parent]) };
      },
    );
    return { ...chart, ...optional('children', children) };
  };
  return treeOf(machine, []);
}

/** All states, each before its children. */
export function statesIn({ states }: Pick<ChartGraph, 'states'>): ChartState[] {
  return states.flatMap((state) => [state, ...statesIn(state)]);
}

/** Translates XState's internal names for delayed, eventless and done transitions into those that the charts use. */
export function eventNameOf(type: string): string {
  if (type === '') return 'always';
  return type
    .replace(/^xstate\.after\.([^.]+)\..*$/, 'after $1')
    .replace(/^xstate\.done\.state\..*$/, 'done');
}

const actorEnd = /^xstate\.(done|error)\.actor\.(.*)$/s;

/** The `on` of the edges that an event of this type takes. */
export function edgeNameOf(
  type: string,
  actors: readonly { readonly id: string; readonly src: unknown }[],
): string {
  const [, end, id = ''] = actorEnd.exec(type) ?? [];
  if (end === undefined) return eventNameOf(type);
  const src = actors.find((actor) => actor.id === id)?.src;
  return `${end} ${isGenerated(id) && typeof src === 'string' ? actorNameOf({ id, src }) : id}`;
}

const inlineSource = /^xstate\.invoke\.(\d+)\.(.*)$/s;

/** An actor's name for people: its `src`, or for inline logic the first of its id and its machine's id that the author chose. */
export function actorNameOf({ id, src, type }: Pick<ChartActor, 'id' | 'src' | 'type'>): string {
  if (!inlineSource.test(src)) return src;
  return isGenerated(id) ? (type ?? 'inline actor') : id;
}

/** XState's generated ids, such as `0.incident.scanning`, mean nothing to a reader. */
function isGenerated(id: string): boolean {
  return /^\d+\./.test(id);
}

function logicOf(machine: AnyStateMachine, src: string): unknown {
  const [, index, nodeId] = inlineSource.exec(src) ?? [];
  if (nodeId === undefined) return fieldOf(machine.implementations.actors, src);
  // `getStateNodeById` takes the dots of a generated id for a path.
  const find = (node: AnyStateNode): AnyStateNode[] =>
    node.id === nodeId ? [node] : childrenOf(node).flatMap(find);
  const invokes: unknown[] = [find(machine.root)[0]?.config.invoke].flat();
  return fieldOf(invokes[Number(index)], 'src');
}

function isMachine(logic: unknown): logic is AnyStateMachine {
  return fieldOf(logic, 'root') !== undefined && fieldOf(logic, 'implementations') !== undefined;
}

function labelsOf(given: unknown): ChartGraph['labels'] {
  const parts = ['states', 'events', 'guards'].flatMap((part) => {
    const texts = Object.entries(fieldOf(given, part) ?? {}).filter(([, text]) => typeof text === 'string');
    return texts.length === 0 ? [] : [[part, Object.fromEntries(texts)] as const];
  });
  return parts.length === 0 ? undefined : Object.fromEntries(parts);
}

function stateOf(node: AnyStateNode, source: Source): ChartState {
  return {
    id: idOf(node),
    key: node.key,
    kind: node.type,
    description: node.description ?? null,
    initial: initialOf(node),
    entry: node.entry.map(nameOf),
    exit: node.exit.map(nameOf),
    edges: edgesOf(node, source),
    states: childrenOf(node).map((child) => stateOf(child, source)),
    ...optional('label', textOf(node.meta, 'label')),
    ...optional('isDeep', node.history === 'deep' ? true : undefined),
    ...optional('actors', actorsOf(node, source)),
  };
}

function childrenOf(node: AnyStateNode): AnyStateNode[] {
  return Object.values(node.states) as AnyStateNode[];
}

function initialOf(node: AnyStateNode): string | null {
  const first = node.type === 'compound' ? node.initial.target[0] : undefined;
  return first === undefined ? null : idOf(first);
}

/** Includes the chart that `meta.child` names: one that the runtime runs for the state without an XState actor. */
function actorsOf(node: AnyStateNode, { machine, describe }: Source): ChartActor[] {
  const child = textOf(node.meta, 'child');
  const invoked = node.invoke.map(({ id, src }): ChartActor => {
    const logic = typeof src === 'string' ? logicOf(machine, src) : src;
    return { id, src: typeof src === 'string' ? src : 'inline', ...describe(logic) };
  });
  return child === undefined ? invoked : [...invoked, { id: child, src: child, kind: 'chart', type: child }];
}

export function describeMachine(logic: unknown): ReturnType<ActorDescriber> {
  return isMachine(logic) ? { kind: 'chart', ...optional('type', logic.config.id) } : undefined;
}

function edgesOf(node: AnyStateNode, source: Source): ChartEdge[] {
  const onEvents = [...node.transitions.values()].flat();
  return [...onEvents, ...(node.always ?? [])].flatMap((transition) => {
    const targets = transition.target ?? [undefined];
    const { on, ...trigger } = triggerOf(transition, node, source);
    return targets.map((target) => ({
      on,
      guard: transition.guard === undefined ? null : guardNameOf(transition.guard),
      target: target === undefined ? null : idOf(target),
      // Hide XState's internal actions, which start and cancel the timer of an `after`.
      actions: transition.actions.map(nameOf).filter((action) => !action.startsWith('xstate.')),
      ...trigger,
      ...optional('label', textOf(transition.meta, 'label')),
      ...optional('description', transition.description),
    }));
  });
}

function triggerOf(
  transition: AnyTransitionDefinition,
  node: AnyStateNode,
  { machine }: Source,
): Pick<ChartEdge, 'on' | 'trigger' | 'delayMs'> {
  const type = String(transition.eventType);
  if (type === '') return { on: 'always', trigger: 'always' };
  if (type.startsWith('xstate.done.state.')) return { on: 'done', trigger: 'done' };
  const delay = fieldOf(transition, 'delay');
  if (typeof delay === 'number' || typeof delay === 'string') {
    const ms = typeof delay === 'number' ? delay : fieldOf(machine.implementations.delays, delay);
    // A named delay of 0 is a placeholder for one that is provided later.
    const isKnown = typeof ms === 'number' && Number.isFinite(ms) && (ms > 0 || typeof delay === 'number');
    return { on: `after ${delay}`, trigger: 'after', ...(isKnown ? { delayMs: ms } : {}) };
  }
  const [, end] = actorEnd.exec(type) ?? [];
  return end === 'done' || end === 'error'
    ? { on: edgeNameOf(type, node.invoke), trigger: end }
    : { on: type };
}

/** Spells out XState's `not`, `and` and `or`. */
function guardNameOf(guard: unknown, isInner = false): string {
  const name = nameOf(guard);
  const parts = fieldOf(guard, 'guards');
  if (typeof guard !== 'function' || !Array.isArray(parts)) return name;
  const names = parts.map((part) => guardNameOf(part, true));
  if (name === 'not') return `not ${names.join('')}`;
  return isInner ? `(${names.join(` ${name} `)})` : names.join(` ${name} `);
}

/** Name of a guard or an action, which is given as a name, an object with a name, or a function. */
function nameOf(part: unknown): string {
  if (typeof part === 'string') return part;
  const name = textOf(part, 'type') ?? (typeof part === 'function' ? part.name : '');
  // An anonymous function is named after the property that holds it.
  return typeof part === 'function' && /^(guard|actions|entry|exit)$/.test(name)
    ? 'inline'
    : name || 'inline';
}

function idOf(node: AnyStateNode): string {
  return node.path.join('.');
}

function fieldOf(holder: unknown, name: string): unknown {
  const hasFields = (typeof holder === 'object' || typeof holder === 'function') && holder !== null;
  return hasFields ? (holder as Readonly<Record<string, unknown>>)[name] : undefined;
}

function textOf(holder: unknown, name: string): string | undefined {
  const value = fieldOf(holder, name);
  return typeof value === 'string' ? value : undefined;
}

function optional<Name extends string, Value>(
  name: Name,
  value: Value | undefined,
): { [Key in Name]?: Value } {
  const isEmpty = value === undefined || (Array.isArray(value) && value.length === 0);
  return isEmpty ? {} : ({ [name]: value } as { [Key in Name]: Value });
}
