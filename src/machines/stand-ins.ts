/** The logic that stands for a task or vote in an instance. It turns what XState does with the actor into effects. */
import type { AnyActorLogic, AnyEventObject, Snapshot } from 'xstate';
import { given } from '../domain/base/fields.ts';
import { FIRST_VERSION } from '../domain/versions/versions.ts';
import { untyped, versionFieldsOf } from '../sdk/tasks/task-type.ts';
import type { ActorPayload } from './actor-task.ts';
import { workOf, type ActorWork } from './actors.ts';
import { ACTOR_MESSAGE } from '../domain/base/actor-tasks.ts';
import { actorMessage, type StepEffect } from './effects.ts';
import { isReserved } from './events.ts';
import { taskSnapshot, type References } from './references.ts';
import type { TreeNode, TreeView } from './tree-model.ts';
import { advice, unsupported } from './unsupported.ts';
import { deliver, STOP } from './xstate-internals.ts';

interface Host extends TreeView {
  readonly references: References;
  readonly effects: StepEffect[];
  guarded<T>(run: () => T): T;
}

type AnySnapshot = Snapshot<unknown> & { readonly input?: unknown };

/** A symbol, so that no event from a machine or a client can have it. */
const changes = Symbol('changes');

/** Tells the stand-in that its task has changed these fields of its snapshot. */
export function update(node: TreeNode, fields: object): void {
  deliver(node.actor, { type: ACTOR_MESSAGE, [changes]: fields });
}

export function standIn(tree: Host, node: TreeNode, logic: AnyActorLogic): AnyActorLogic {
  const work = workOf(logic);
  let input: unknown;
  const shown = <T extends object>(snapshot: T): T =>
    work === null ? snapshot : taskSnapshot(tree, node.actor.id, snapshot);
  return {
    getInitialSnapshot: (scope, given: unknown) => {
      input = given;
      if (work !== null) return shown({ status: 'active' });
      return logic.getPersistedSnapshot(logic.getInitialSnapshot(scope, input)) as AnySnapshot;
    },
    start: () => {
      const effect = tree.guarded(() =>
        work === null ? actorTask(tree, node, input) : fleetWork(tree, node, work, input),
      );
      tree.effects.push(effect);
    },
    transition: (snapshot: AnySnapshot, event: AnyEventObject & { readonly [changes]?: object }) => {
      if (event[changes] !== undefined) return shown({ ...snapshot, ...event[changes] });
      if (event.type !== STOP) {
        tree.guarded(() => send(tree, node, work, event));
        return snapshot;
      }
      tree.effects.push(cancelOf(tree, node.key));
      return shown({ ...snapshot, status: 'stopped', ...(node.kind === 'promise' && { input: undefined }) });
    },
    getPersistedSnapshot: (snapshot: AnySnapshot) => snapshot,
  };
}

export function cancelOf({ site }: Host, key: string): StepEffect {
  return { kind: 'cancel', key, isGraceful: site.hasTreeFormat };
}

export function nameOf({ path, actor }: TreeNode): string {
  const name = path?.at(-1);
  return name === undefined || name.startsWith('xstate.') ? actor.id : name;
}

/** The runtime validates the task or proposal. */
function fleetWork(tree: Host, node: TreeNode, work: ActorWork, input: unknown): StepEffect {
  const { key } = node;
  const payload = tree.references.sent(input, `${nameOf(node)}.input`);
  if (work.kind === 'vote') return { kind: 'vote', child: { key, proposal: payload } } as StepEffect;
  const task = { ...untyped(work.type.task(input, work.optionsFor(input))), payload };
  const isMachine = 'machine' in work.type && tree.site.hasTreeFormat;
  return { kind: 'task', child: { key, task, ...(isMachine && { actor: 'machine' }) } } as StepEffect;
}

function actorTask(tree: Host, node: TreeNode, input: unknown): StepEffect {
  const { key, path, actor, kind } = node;
  if (path === undefined) throw unsupported(`the actor ${actor.id} ${advice.madeAtRunTime}`);
  const { actorType: type, actors, version } = tree.chart;
  const name = nameOf(node);
  const payload: ActorPayload = {
    path,
    id: actor.id,
    key,
    input: tree.references.pack(input, `${name}.input`),
  };
  const [byName, byId] = [name, actor.id].map((each) =>
    Object.hasOwn(actors, each) ? given(actors[each] ?? {}) : {},
  );
  const options = {
    maxRetries: 0,
    ...byName,
    ...byId,
    ...(version > FIRST_VERSION && { minVersion: version }),
  };
  return {
    kind: 'task',
    child: { key, actor: kind, task: { type, payload, target: name, ...options } },
  } as StepEffect;
}

/** As in XState, a promise takes no events. Nor does a vote. */
function send(tree: Host, node: TreeNode, work: ActorWork | null, event: AnyEventObject): void {
  const to = { child: node.key };
  if (node.kind === 'listener') {
    const content = actorMessage({ event: tree.references.pack(event, 'event') });
    tree.effects.push({ kind: 'send', send: { to, ...content } });
  } else if (work?.kind === 'task') {
    if (isReserved(event.type))
      throw unsupported(`sendTo cannot send ${event.type}: types that start with xstate. are reserved`);
    const message = tree.references.sent(event, 'event');
    tree.effects.push({ kind: 'send', send: { to, message, ...versionFieldsOf(work.type) } });
  }
}
