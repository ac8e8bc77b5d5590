/** How an instance starts: with an input, or from the persisted snapshot of an actor that has run elsewhere. */
import type { AnyActor, AnyMachineSnapshot } from 'xstate';
import { invalidField } from '../domain/base/errors.ts';
import { isRecord } from '../domain/base/fields.ts';
import type { InstanceInput } from '../wire/messages/workflows.ts';
import type { CompiledChart } from './chart.ts';
import { keepingNone } from './events.ts';
import { unknownIn } from './known.ts';
import { historyIn } from './restore.ts';
import { tablesOfLogic, unknownActor, type MachineTables } from './sources.ts';
import { isStateValue, type PersistedState } from './stored.ts';
import type { ActorTree } from './tree.ts';
import { setTimers } from './versions.ts';
import { isRunning, newActor } from './xstate-internals.ts';
import { resolvePaths, withPaths, type PersistedActor } from './persisted-references.ts';
import { markRefusedPayload } from '../values/errors/refused-payload.ts';
import { codecFor, isMismatch } from '../values/codec.ts';

/** What `getPersistedSnapshot` of a machine's actor returns. */
interface PersistedSnapshot extends Pick<PersistedState, 'value' | 'historyValue'> {
  readonly children: Readonly<Record<string, { readonly snapshot: PersistedActor }>>;
}

/** Gets the checked input or snapshot, and resolves only if the instance may start. */
export type Approve = (value: unknown, isSnapshot: boolean) => Promise<void> | undefined;

/** A snapshot can name any state, such as the one after a vote. */
export function refusalOfSnapshot(): Error {
  return markRefusedPayload(
    invalidField('fromSnapshot', 'needs acceptSnapshots: true in the definition of the machine'),
  );
}

/** Checks the task's payload, and returns what begins its first step. Throws `INVALID`. */
export async function startOf(
  chart: CompiledChart,
  payload: unknown,
  {
    inputMarks: marks,
    fromSnapshot = false,
    checksSnapshot,
  }: Pick<InstanceInput, 'inputMarks' | 'fromSnapshot' | 'checksSnapshot'>,
  approve?: Approve,
  withDefaults = keepingNone,
): Promise<(tree: ActorTree) => void> {
  if (checksSnapshot === true && chart.acceptSnapshots !== true) throw refusalOfSnapshot();
  const [schema, field] = fromSnapshot ? [null, 'snapshot'] : [chart.input, 'input'];
  const value = await withDefaults(schema, payload, () =>
    codecFor('machine', 'payload').receive(schema, { json: payload, marks }, field, { errors: chart.errors }),
  ).catch((error: unknown) => {
    throw isMismatch(error) ? markRefusedPayload(error) : error;
  });
  const snapshot = fromSnapshot ? checkedSnapshot(chart, value) : null;
  await approve?.(value, fromSnapshot);
  if (snapshot === null) return (tree) => tree.start(tree.references.fromOutside(value) ?? undefined);
  return (tree) => resume(tree, tree.references.fromOutside(snapshot));
}

/** Returns a copy in which a history has only the ids of its states, and references are paths. Throws `INVALID` for what XState would drop silently. */
export function checkedSnapshot(
  tables: MachineTables,
  snapshot: unknown,
  rootId?: string,
): PersistedSnapshot {
  if (isRecord(snapshot) && typeof snapshot['status'] === 'string' && snapshot['status'] !== 'active')
    throw invalidField(
      'snapshot.status',
      `is ${snapshot['status']}: only an active actor can continue, so take its snapshot before you stop it`,
    );
  return withPaths(checkedMachine(tables, snapshot, 'snapshot'), rootId);
}

function checkedMachine(tables: MachineTables, snapshot: unknown, field: string): PersistedSnapshot {
  const { status, value, children, historyValue = {} } = isRecord(snapshot) ? snapshot : {};
  if (
    !isRecord(snapshot) ||
    'machine' in snapshot ||
    typeof status !== 'string' ||
    !isStateValue(value) ||
    !isRecord(children)
  )
    throw invalidField(field, "must be what getPersistedSnapshot() of the machine's actor returns");
  const state = { value, historyValue: checkedHistory(historyValue, `${field}.historyValue`) };
  const unknown = status === 'active' ? unknownIn(tables, state) : null;
  if (unknown !== null) throw invalidField(field, `does not fit the machine, which does not have ${unknown}`);
  const checked = Object.entries(children).map(([id, child]) => {
    const place = `${field}.children.${id}`;
    if (!isRecord(child) || !isRecord(child['snapshot']))
      throw invalidField(place, 'must have src and snapshot');
    const { src, snapshot: own } = child;
    const logic = typeof src === 'string' ? tables.logics.get(src) : undefined;
    if (logic === undefined) throw invalidField(place, unknownActor(typeof src === 'string' ? src : id));
    const inner = tablesOfLogic(logic);
    return [
      id,
      { ...child, snapshot: inner === undefined ? own : checkedMachine(inner, own, `${place}.snapshot`) },
    ] as const;
  });
  return { ...snapshot, ...state, children: Object.fromEntries(checked) };
}

/** Older versions of XState persist the whole states. */
function checkedHistory(history: unknown, field: string): NonNullable<PersistedState['historyValue']> {
  const isList = (states: unknown): boolean =>
    Array.isArray(states) && states.every((each) => isRecord(each) && typeof each['id'] === 'string');
  if (!isRecord(history) || !Object.values(history).every(isList))
    throw invalidField(field, 'must map ids of history states to lists of { id }');
  const lists = Object.entries(history as NonNullable<PersistedState['historyValue']>);
  return Object.fromEntries(lists.map(([key, states]) => [key, states.map(({ id }) => ({ id }))]));
}

/** As in XState, no entry action runs, and active promises and callbacks start again. A snapshot has no timers, so each `after` does too. */
function resume(tree: ActorTree, snapshot: PersistedSnapshot): void {
  const root = newActor(tree.chart.machine, { ...tree.rootSettings(), snapshot });
  restoreHistory(tree, root, snapshot);
  for (const { actor } of tree.nodes.values()) resolvePaths(actor, root);
  root.start();
  for (const node of tree.nodes.values())
    if (node.kind === 'machine' && isRunning(node.actor)) setTimers(tree, node);
}

function restoreHistory(
  tree: ActorTree,
  actor: AnyActor,
  { historyValue, children }: PersistedSnapshot,
): void {
  const tables = tablesOfLogic(tree.nodeOf(actor)?.logic);
  const snapshot = actor.getSnapshot() as AnyMachineSnapshot;
  if (tables === undefined || snapshot.status === 'error') return;
  snapshot.historyValue = historyIn(tables, historyValue);
  for (const [id, child] of Object.entries(snapshot.children as Record<string, AnyActor>))
    restoreHistory(tree, child, children[id]?.snapshot as PersistedSnapshot);
}
