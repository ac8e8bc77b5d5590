/** What a durable machine cannot do, and what to write instead. Some of it shows in the definition, the rest only at run time. */
import type { AnyStateMachine, AnyStateNode } from 'xstate';
import { ConclaveError, type FieldProblem } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import { workOf } from './actors.ts';

const AS_TASK = 'move its code into a task handler and use fromTask(type)';
const BY_NAME = 'add it to setup({ actors }) as fromTask(type) and refer to it by that name';

export const advice = {
  inline: `is an inline actor, which cannot be stored: ${BY_NAME}`,
  withoutId: "is spawned without an id: pass one, as in spawn(src, { id: 'a' })",
  sendParent:
    'sendParent cannot reach another task: pass `self` in the input of the child and use sendTo with it, or return an output',
  system:
    'system.get cannot find actors in a fleet: use sendTo with the id of a child, or with named(type, name)',
  delayedSend: 'sendTo cannot have a delay: use a delayed raise, and send when its event arrives',
  foreignTarget:
    'sendTo reaches only a child, `self`, or named(type, name), and not an actor of this process',
} as const;

export function unsupported(message: string): ConclaveError {
  return new ConclaveError('INVALID', message);
}

/** The unsupported actors of a machine, each with its place in the configuration. */
export function unsupportedActors(machine: AnyStateMachine, nodes: readonly AnyStateNode[]): FieldProblem[] {
  const actors: Readonly<Record<string, unknown>> = machine.implementations.actors;
  const problems: FieldProblem[] = [];
  const used = new Set<unknown>();
  const check = (field: string, src: unknown): void => {
    used.add(src);
    if (typeof src !== 'string' || src.startsWith('xstate.invoke.'))
      problems.push({ field, message: advice.inline });
    else if (!Object.hasOwn(actors, src))
      problems.push({
        field,
        message: `names the unknown actor ${src}: add it to setup({ actors }) as fromTask(type)`,
      });
    else if (workOf(actors[src]) === null)
      problems.push({ field, message: `names the actor ${src}, which ${foreign(actors[src])}` });
  };
  const checkSpawns = (field: string, actions: readonly unknown[]): void => {
    for (const action of actions)
      if (
        typeof action === 'function' &&
        'type' in action &&
        action.type === 'xstate.spawnChild' &&
        'src' in action
      )
        check(field, action.src);
  };
  for (const node of nodes) {
    const place = ['machine', ...node.path.flatMap((key) => ['states', key])].join('.');
    for (const { src, onSnapshot } of node.invoke) {
      check(`${place}.invoke`, src);
      if (onSnapshot !== undefined)
        problems.push({
          field: `${place}.invoke.onSnapshot`,
          message:
            'would never run, since a task has no snapshots: pass `self` in its input, and let it send events',
        });
    }
    checkSpawns(`${place}.entry`, node.entry);
    checkSpawns(`${place}.exit`, node.exit);
    for (const { actions } of node.always ?? []) checkSpawns(`${place}.always`, actions);
    for (const [type, transitions] of node.transitions)
      for (const { actions } of transitions) checkSpawns(`${place}.on.${type}`, actions);
  }
  for (const [name, action] of Object.entries(machine.implementations.actions))
    checkSpawns(`machine.actions.${name}`, [action]);
  for (const [name, logic] of Object.entries(actors))
    if (!used.has(name) && workOf(logic) === null)
      problems.push({ field: `machine.actors.${name}`, message: foreign(logic) });
  return problems;
}

/** Whether the machine's copy of XState hands its actions to the scope, which it does from 5.19 on. No code of the user's runs. */
export function reportsActions(machine: AnyStateMachine): boolean {
  let isReported = false;
  const ignore = (): void => undefined;
  const probe = new (machine.constructor as new (config: object) => AnyStateMachine)({ entry: ignore });
  const scope = {
    self: {},
    system: { _sendInspectionEvent: ignore },
    defer: ignore,
    actionExecutor: () => (isReported = true),
  };
  probe.getInitialSnapshot(scope as never, undefined);
  return isReported;
}

function foreign(logic: unknown): string {
  if (isRecord(logic) && 'root' in logic)
    return 'is a machine that would live in one process: use fromTask(defineMachine(type, machine))';
  return `would live in one process, as fromPromise and fromCallback do: ${AS_TASK}`;
}
