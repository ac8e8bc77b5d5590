/** Tries the private parts of XState on a small machine, so that a version in which they differ is refused before it can lose state. */
import type { AnyActor, AnyMachineSnapshot, AnyStateMachine } from 'xstate';
import { invalidField } from '../domain/base/errors.ts';
import * as xstate from './xstate-internals.ts';

type MachineClass = new (config: object, implementations?: object) => AnyStateMachine;

const checked = new WeakSet<MachineClass>();
const ignore = (): void => undefined;

/** Throws `INVALID`. The machine's copy of XState may be another than Conclave's, and both take part. No code of the user's runs. */
export function checkXState(machine: AnyStateMachine): void {
  const Machine = machine.constructor as MachineClass;
  if (checked.has(Machine)) return;
  let part = 'createActor';
  try {
    for (const [name, holds] of trials(Machine)) {
      part = name;
      if (!holds()) throw new Error('it behaves differently');
    }
  } catch (error) {
    throw invalidField(
      'machine',
      `comes from an XState whose internals differ from those that Conclave uses (${part}: ${(error as Error).message}): ` +
        'upgrade xstate if it is older than 5.19; otherwise upgrade Conclave, or pin an earlier xstate',
    );
  }
  checked.add(Machine);
}

/** The steps of one run, each named after the part that it needs. */
function trials(Machine: MachineClass): [part: string, holds: () => boolean][] {
  const seen = new Set<string>();
  const actors: AnyActor[] = [];
  const system = new xstate.System({
    nextSessionId: () => `x:${actors.length}`,
    created: (actor) => {
      actors.push(actor);
      xstate.watchActions(actor, {
        returned: (value) => seen.add(String(value)),
        spawnedUnknown: ignore,
        isGone: () => false,
      });
    },
    relay: (_, target, event) => xstate.deliver(target as AnyActor, event),
    microstep: () => seen.add('microstep'),
    schedule: ({ delay, id }) => seen.add(`schedule ${delay} ${id}`),
    cancel: (_, id) => seen.add(`cancel ${id}`),
    log: ignore,
    lacks: (method) => {
      throw new Error(`it calls system.${method}`);
    },
  });
  const machine = new Machine({
    id: 'trial',
    initial: 'first',
    states: {
      first: {
        entry: () => 'action',
        after: { 7: 'second' },
        on: { next: 'second' },
        invoke: { src: new Machine({}), systemId: 'child', onSnapshot: {} },
      },
      second: {},
    },
  });
  const [root, child] = [() => actors[0] as AnyActor, () => actors[1] as AnyActor];
  const snapshot = () => root().getSnapshot() as AnyMachineSnapshot;
  const timer = 'xstate.after.7.trial.first';
  const after = (act: () => unknown, holds: () => boolean) => () => {
    act();
    return holds();
  };
  const start = (): void => {
    const actor = xstate.newActor(machine, { id: 'trial', parent: { system } });
    xstate.setParent(actor, undefined);
    actor.subscribe({ error: ignore });
    actor.start();
    if (snapshot().status === 'error') throw snapshot().error;
  };
  const restore = (): void => {
    const stored = { status: 'active', value: 'first', context: {}, children: {} } as const;
    xstate.setSnapshot(root(), machine.restoreSnapshot(stored as never, xstate.scopeOf(root())));
  };
  return [
    ['the system of an actor', after(start, () => actors.length === 2 && system.get('child') === child())],
    ['actionExecutor', () => seen.has('action')],
    ['scheduler.schedule', () => seen.has(`schedule 7 ${timer}`)],
    ['_processingStatus', () => xstate.isRunning(root()) && xstate.isRunning(child())],
    ['_parent', () => xstate.parentOf(child()) === root()],
    ['_syncSnapshot', () => xstate.syncsSnapshots(child())],
    ['observers', () => xstate.subscriptionsOf(root()) === 1 && xstate.subscriptionsOf(child()) === 0],
    ['_nodes', () => xstate.activeNodes(snapshot()).includes(machine.root)],
    [
      '_send',
      after(
        () => xstate.deliver(root(), { type: 'next' }),
        () => snapshot().value === 'second',
      ),
    ],
    ['_sendInspectionEvent', () => seen.has('microstep')],
    ['scheduler.cancel', () => seen.has(`cancel ${timer}`)],
    ['_unregister', () => !xstate.isRunning(child()) && system.get('child') === undefined],
    ['_snapshot', after(restore, () => snapshot().value === 'first')],
    [
      '_stop',
      after(
        () => xstate.stop(root()),
        () => !xstate.isRunning(root()),
      ),
    ],
  ];
}
