/** Finds the logic of every actor that a machine can start, by names that are the same on every agent. */
import type { AnyActorLogic, AnyStateMachine, AnyStateNode, StateValue } from 'xstate';
import type { FieldProblem } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { fullDuration } from '../lib/duration.ts';
import { unknownText } from '../wire/validation/unknown-name.ts';
import { workOf } from './actors.ts';
import type { StoredActor } from './stored.ts';
import { ownCodeOf, isPromiseLogic, spawnedBy } from './xstate-internals.ts';
import type { TaskType } from '../sdk/definition/types.ts';

/** The lookup tables of one machine. */
export interface MachineTables {
  readonly machine: AnyStateMachine;
  /** Every state by id. */
  readonly nodes: ReadonlyMap<string, AnyStateNode>;
  /** Every state that can be active, by its dotted path. */
  readonly paths: ReadonlyMap<string, AnyStateNode>;
  /** Every `after` by the id of its timer. */
  readonly delays: ReadonlyMap<
    string,
    { readonly node: AnyStateNode; readonly label: string; readonly isConstant: boolean }
  >;
  /** The delays of `raise` and `sendTo` that the definition gives as numbers. XState does not tell how it came by a delay. */
  readonly constantDelays: ReadonlySet<number>;
  /** For the id of each `invoke`, the names of its actors. Several states may use one id. */
  readonly invokes: ReadonlyMap<string, ReadonlySet<string>>;
  /** The named actors, and the inline ones under names that follow from their places. */
  readonly logics: ReadonlyMap<string, AnyActorLogic>;
  readonly hasHistory: boolean;
  /**
   * Whether the state value says less than XState's list of active states. The order of that list decides between the `always` of
   * parallel regions, and a transition to a history state from inside its parent can leave states out of it, or too many in it.
   */
  readonly keepsNodes: boolean;
  /** Whether any state has a transition for events of this type. */
  handles(type: string): boolean;
}

const tables = new WeakMap<AnyStateMachine, MachineTables>();

export function tablesOf(machine: AnyStateMachine): MachineTables {
  const known = tables.get(machine);
  if (known !== undefined) return known;
  const all = descendants(machine.root);
  const invokes = new Map<string, Set<string>>();
  for (const { id, src } of all.flatMap((node) => node.invoke))
    invokes.getOrInsertComputed(id, () => new Set()).add(src as string);
  const descriptors = new Set(all.flatMap((node) => [...node.transitions.keys()]));
  const families = [...descriptors].filter((each) => each.endsWith('*'));
  const hasHistory = all.some(({ type }) => type === 'history');
  const named = Object.entries<unknown>(machine.implementations.actors);
  const inline = usesIn(machine).map(({ name, src }) => [name, src] as const);
  const { delays } = machine.implementations;
  const made: MachineTables = {
    machine,
    nodes: new Map(all.map((node) => [node.id, node])),
    paths: new Map(
      all.slice(1).flatMap((node) => (node.type === 'history' ? [] : [[node.path.join('.'), node]])),
    ),
    delays: new Map(
      all.flatMap((node) =>
        node.after.map(({ eventType, delay }) => [
          eventType,
          {
            node,
            label: labelOf(delay),
            isConstant: typeof (typeof delay === 'string' ? delays[delay] : delay) === 'number',
          },
        ]),
      ),
    ),
    constantDelays: constantDelaysOf(machine),
    invokes,
    logics: new Map(
      [...named, ...inline].flatMap(([name, logic]) => (isLogic(logic) ? [[name, logic]] : [])),
    ),
    hasHistory,
    keepsNodes:
      hasHistory ||
      (all.some(({ type }) => type === 'parallel') && all.some(({ always }) => always !== undefined)),
    handles: (type) => descriptors.has(type) || families.some((each) => matches(each, type)),
  };
  tables.set(machine, made);
  return made;
}

/** Whether a state that is active in this state value has a transition for events of this type. It runs no guard. */
export function hasTransition({ machine }: MachineTables, value: StateValue, type: string): boolean {
  const isIn = (node: AnyStateNode | undefined, inner: StateValue = {}): boolean => {
    if (node === undefined) return false;
    if ([...node.transitions.keys()].some((each) => matches(each, type))) return true;
    if (typeof inner === 'string') return isIn(node.states[inner]);
    return Object.entries(inner).some(([key, each]) => isIn(node.states[key], each));
  };
  return isIn(machine.root, value);
}

function matches(descriptor: string, type: string): boolean {
  return descriptor.endsWith('*') ? `${type}.`.startsWith(descriptor.slice(0, -1)) : descriptor === type;
}

function descendants(node: AnyStateNode): AnyStateNode[] {
  return [node, ...Object.values(node.states).flatMap(descendants)];
}

function constantDelaysOf(machine: AnyStateMachine): Set<number> {
  // Inside `enqueueActions`, only the source shows them.
  const literals = [...codeOf(machine).matchAll(/\bdelay:\s*(\d[\d_.e*\s]*)[,}]/g)].map(([, text = '']) =>
    text.split('*').reduce((product, factor) => product * Number(factor.replaceAll('_', '')), 1),
  );
  const all = [
    ...literals,
    ...fieldsNamed('delay', machine),
    ...Object.values(machine.implementations.delays),
  ];
  return new Set(all.filter((each) => typeof each === 'number'));
}

function labelOf(delay: unknown): string {
  return `after ${typeof delay === 'number' ? fullDuration(delay) : String(delay)}`;
}

/** An `invoke` or a `spawnChild`. `name` is the one that its logic gets if it is inline. */
interface Use {
  readonly field: string;
  readonly name: string;
  readonly src: unknown;
  readonly hasOnSnapshot?: boolean;
}

function usesIn(machine: AnyStateMachine): Use[] {
  const spawns = (field: string, actions: readonly unknown[]): Use[] =>
    actions
      .map(spawnedBy)
      .filter((src) => src !== undefined)
      .map((src, i) => ({ field, name: `xstate.spawn.${i}.${field}`, src }));
  const inStates = descendants(machine.root).flatMap((node) => {
    const at = (...rest: string[]): string =>
      [...node.path.flatMap((key) => ['states', key]), ...rest].join('.');
    const configs = [node.config.invoke ?? []].flat() as readonly { readonly src: unknown }[];
    return [
      ...node.invoke.map(({ src, onSnapshot }, i) => ({
        field: at('invoke'),
        name: src as string,
        src: configs[i]?.src,
        hasOnSnapshot: onSnapshot !== undefined,
      })),
      ...spawns(at('entry'), node.entry),
      ...spawns(at('exit'), node.exit),
      ...spawns(at('initial'), node.initial.actions),
      ...spawns(
        at('always'),
        (node.always ?? []).flatMap(({ actions }) => actions),
      ),
      ...[...node.transitions].flatMap(([type, list]) =>
        spawns(
          at('on', type),
          list.flatMap(({ actions }) => actions),
        ),
      ),
    ];
  });
  const actions = Object.entries(machine.implementations.actions);
  return [...inStates, ...actions.flatMap(([name, action]) => spawns(`actions.${name}`, [action]))];
}

function isLogic(value: unknown): value is AnyActorLogic {
  return isRecord(value) && typeof value['transition'] === 'function';
}

/** `task` is `fromTask` or `fromVote`. */
export type ActorKind = NonNullable<StoredActor['kind']> | 'task';

const kinds = new WeakMap<AnyActorLogic, ActorKind>();

/** Logic without `start` only computes snapshots, so it can run inside the instance. */
export function kindOf(logic: AnyActorLogic): ActorKind {
  let kind = kinds.get(logic);
  if (kind !== undefined) return kind;
  if (workOf(logic) !== null) kind = 'task';
  else if ('root' in logic && 'implementations' in logic) kind = 'machine';
  else if (logic.start === undefined) kind = 'logic';
  else kind = isPromiseLogic(logic) ? 'promise' : 'listener';
  kinds.set(logic, kind);
  return kind;
}

/** The machine itself, also if the logic is a wrapper that has copied its fields. */
function machineIn(logic: AnyActorLogic): AnyStateMachine {
  return (logic as AnyActorLogic & { readonly root: AnyStateNode }).root.machine;
}

export function tablesOfLogic(logic: AnyActorLogic | undefined): MachineTables | undefined {
  return logic !== undefined && kindOf(logic) === 'machine' ? tablesOf(machineIn(logic)) : undefined;
}

/** A path is the list of names that leads from the instance's machine, through child machines, to an actor's logic. */
export class Sources {
  readonly #root: AnyStateMachine;
  /** The shortest path of each logic. */
  readonly #paths: Map<AnyActorLogic, readonly string[]>;
  #code: string | null = null;

  constructor(root: AnyStateMachine) {
    this.#root = root;
    this.#paths = new Map([[root, []]]);
    for (const [holder, path] of this.#paths)
      for (const [name, logic] of tablesOfLogic(holder)?.logics ?? [])
        if (!this.#paths.has(logic)) this.#paths.set(logic, [...path, name]);
  }

  /** Whether any actor is a promise, a callback or an observable. */
  get hasActorTasks(): boolean {
    return [...this.#paths.keys()].some(runsAsActorTask);
  }

  /** The types of all `fromTask` actors. */
  get taskTypes(): TaskType[] {
    return [...this.#paths.keys()].map(workOf).flatMap((work) => (work?.kind === 'task' ? [work.type] : []));
  }

  at(path: readonly string[]): AnyActorLogic | undefined {
    let logic: AnyActorLogic | undefined = this.#root;
    for (const name of path) logic = tablesOfLogic(logic)?.logics.get(name);
    return logic;
  }

  pathOf(logic: AnyActorLogic): readonly string[] | undefined {
    return this.#paths.get(logic);
  }

  /** Whether a function in the machines' definitions has `instanceof` with this class. It cannot see the functions that those call. */
  testsClass(name: string): boolean {
    return [...this.#source().matchAll(/instanceof\s+(?:[\w$]+\.)*([\w$]+)/g)].some(
      ([, each]) => each === name,
    );
  }

  /** False if no `invoke` or spawn in the machines' definitions gives an actor this `systemId`. */
  mayRegister(systemId: string): boolean {
    const declared = this.#machines().flatMap(({ machine }) => fieldsNamed('systemId', machine));
    return declared.includes(systemId) || this.#source().includes('systemId');
  }

  #source(): string {
    return (this.#code ??= this.#machines()
      .map(({ machine }) => codeOf(machine))
      .join('\n'));
  }

  /** What is wrong with the machines' actors, and with the names in the option `actors`. */
  problems(options: Readonly<Record<string, object>>): FieldProblem[] {
    const problems: FieldProblem[] = [];
    const [names, taskNames] = [new Set<string>(), new Set<string>()];
    for (const { machine, logics, invokes } of this.#machines()) {
      const place = ['machine', ...(this.pathOf(machine) ?? []).flatMap((name) => ['actors', name])].join(
        '.',
      );
      for (const { field, src, hasOnSnapshot } of usesIn(machine)) {
        const logic = typeof src === 'string' ? logics.get(src) : src;
        if (!isLogic(logic)) problems.push({ field: `${place}.${field}`, message: unknownActor(src) });
        else if (hasOnSnapshot === true && kindOf(logic) === 'task')
          problems.push({ field: `${place}.${field}.onSnapshot`, message: NO_SNAPSHOTS });
      }
      const note = (name: string, src: string): void => {
        if (runsAsActorTask(logics.get(src))) names.add(name);
        else if (workOf(logics.get(src)) !== null) taskNames.add(name);
      };
      for (const name of logics.keys()) if (!name.startsWith('xstate.')) note(name, name);
      for (const [id, srcs] of invokes) for (const src of srcs) note(id, src);
    }
    for (const [name, each] of Object.entries(options)) {
      if (names.has(name)) continue;
      const field = `actors.${name}`;
      if (!taskNames.has(name)) {
        const hint = unknownText(name, [...names, ...taskNames]);
        problems.push({
          field,
          message: `must be the name or id of a promise, callback or observable, and ${hint}`,
        });
      } else if (Object.keys(each).some((option) => option !== 'cancellable'))
        problems.push({ field, message: 'takes only cancellable: pass other options to its fromTask' });
    }
    return problems;
  }

  #machines(): MachineTables[] {
    return [...this.#paths.keys()].flatMap((logic) => tablesOfLogic(logic) ?? []);
  }
}

const NO_SNAPSHOTS =
  'would never run, since a task has no snapshots: invoke the machine itself, or let the task send events';

export function unknownActor(src: unknown): string {
  return `names the unknown actor ${String(src)}: add it to setup({ actors })`;
}

function runsAsActorTask(logic: AnyActorLogic | undefined): boolean {
  return logic !== undefined && (kindOf(logic) === 'promise' || kindOf(logic) === 'listener');
}

/** The objects and functions of a definition. XState's built-in actions and guards are functions that hold the user's values as fields. */
function partsOf({ config, implementations }: AnyStateMachine): object[] {
  const { context, ...rest } = config as { readonly context?: unknown };
  const parts = new Set<object>([
    rest,
    { ...implementations, actors: null },
    [typeof context === 'function' && context],
  ]);
  for (const part of parts)
    for (const { value } of Object.values<{ value?: unknown }>(Object.getOwnPropertyDescriptors(part)))
      if (Object(value) === value && !isLogic(value)) parts.add(value as object);
  return [...parts];
}

function fieldsNamed(name: string, machine: AnyStateMachine): unknown[] {
  return partsOf(machine).map((part): unknown => Object.getOwnPropertyDescriptor(part, name)?.value);
}

function codeOf(machine: AnyStateMachine): string {
  const functions = partsOf(machine).filter((part) => typeof part === 'function');
  const builtIn = new Set(functions.flatMap(ownCodeOf));
  return functions
    .flatMap((each) => (builtIn.has(each) ? [] : Function.prototype.toString.call(each)))
    .join('\n');
}
